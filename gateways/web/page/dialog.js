/** Dialogs, including those whose action may take a while or fail. The browser keeps the focus inside, and restores it afterwards. */

import { el, icon } from './elements.js';

/** The number of dialogs opened so far. One can open over another, so each title needs its own id. */
let count = 0;

/** Shows `children` under a title. Returns the dialog; `closed` is called when it is gone. */
export function open(title, children, { wide = false, closed } = {}) {
  count += 1;
  const id = `dialog-${count}`;
  const close = el('button.quiet.only-icon', { type: 'button', 'aria-label': 'Close', onclick: () => dialog.close() }, icon('close'));
  const dialog = el(wide ? 'dialog.wide' : 'dialog', { 'aria-labelledby': id },
    el('div.heading', {}, el('h2', { id }, title), close), children);
  // A click beside the dialog closes it; one that began inside, to select a text, does not.
  let outside = false;
  dialog.addEventListener('pointerdown', (event) => { outside = event.target === dialog; });
  dialog.addEventListener('click', (event) => { if (outside && event.target === dialog) dialog.close(); });
  dialog.addEventListener('close', () => {
    dialog.remove();
    closed?.();
  });
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * Shows a form in a dialog. `act` carries it out; while it runs, the button is disabled, and an error is shown above the button. `act` gets
 * the form, the dialog, and a signal that fires when the dialog closes. With `danger`, the focus is on “Cancel”.
 * @param {{title: string, content?: unknown, button: string, danger?: boolean, act: (form: HTMLFormElement, dialog: HTMLDialogElement, signal: AbortSignal) => unknown}} form
 */
export function ask({ title, content = [], button, danger = false, act }) {
  const stop = new AbortController();
  const error = el('p.error', { role: 'alert' });
  const go = el(danger ? 'button.danger' : 'button.primary', {}, button);
  const cancel = el('button', { type: 'button', autofocus: danger, onclick: () => dialog.close() }, 'Cancel');
  const submit = async (event) => {
    event.preventDefault();
    const focused = document.activeElement;
    go.disabled = true;
    error.textContent = '';
    try {
      const stays = await act(event.target, dialog, stop.signal);
      if (stays !== 'stay') dialog.close();
    } catch (problem) {
      error.textContent = problem.message;
    }
    go.disabled = false;
    // A button loses the focus while it is disabled.
    if (focused === go && document.activeElement === document.body) go.focus();
  };
  const dialog = open(title, el('form', { onsubmit: submit }, content, error, el('div.actions', {}, cancel, go)), { closed: () => stop.abort() });
  return { dialog, go };
}

/** A labelled field with an explanation below it. */
export function field(label, input, help) {
  const id = `field-${label.toLowerCase().replace(/\W+/g, '-')}`;
  input.id = id;
  if (help) input.setAttribute('aria-describedby', `${id}-help`);
  return el('div.field', {}, el('label', { for: id }, label), input, help && el('p.soft', { id: `${id}-help` }, help));
}
