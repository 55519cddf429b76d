/** Dialogs, including those whose action may take a while or fail. The browser keeps the focus inside, and restores it afterwards. */

import { el, icon, showError } from './elements.js';
import { rememberFocus } from './focus.js';

/** The number of ids given out so far. One dialog can open over another, so titles and fields need their own. */
let count = 0;

/** How often the user has left a screen or folder, or signed out. */
let departures = 0;

/**
 * Shows `children` under a title. Returns the dialog; `closed` is called when it is gone. With `secret`, only its button closes it, because
 * what it shows cannot be shown again.
 */
export function open(title, children, { wide = false, secret = false, closed } = {}) {
  count += 1;
  const id = `dialog-${count}`;
  const close = el('button.quiet.only-icon', { type: 'button', 'aria-label': 'Close', onclick: () => dialog.close() }, icon('close'));
  const dialog = el(wide ? 'dialog.wide' : 'dialog', { 'aria-labelledby': id, closedby: secret && 'none' },
    el('div.heading', {}, el('h2', { id }, title), close), children);
  const isHeld = () => dialog.hasAttribute('closedby');
  // A click beside the dialog closes it; one that began inside, to select a text, does not.
  let beganBeside = false;
  dialog.addEventListener('pointerdown', (event) => { beganBeside = isBeside(dialog, event); });
  dialog.addEventListener('click', (event) => { if (beganBeside && isBeside(dialog, event) && !isHeld()) dialog.close(); });
  // For browsers that do not know `closedby`.
  dialog.addEventListener('cancel', (event) => { if (isHeld()) event.preventDefault(); });
  // The browser cannot return to a button that was redrawn meanwhile.
  const restoreFocus = rememberFocus();
  dialog.addEventListener('close', () => {
    dialog.remove();
    restoreFocus();
    closed?.();
  });
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

function isBeside(dialog, { target, clientX, clientY }) {
  const { left, right, top, bottom } = dialog.getBoundingClientRect();
  return target === dialog && (clientX < left || clientX > right || clientY < top || clientY > bottom);
}

/** Closes all dialogs and menus, whatever they show or wait for. */
export function closeAll() {
  departures += 1;
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
}

/** Closes the dialogs and menus of a screen or folder that the user has left. Those that are at work or show a secret stay. */
export function closeIdle() {
  departures += 1;
  for (const dialog of document.querySelectorAll('dialog:not([closedby], [data-busy])')) dialog.close();
}

/**
 * Returns a function that tells whether the user has since left the screen or folder, or signed out. No question may open then.
 * @returns {() => boolean}
 */
export function watchDeparture() {
  const before = departures;
  return () => departures !== before;
}

/**
 * Waits for what a dialog is to show. Resolves to null if the user has left meanwhile, also after a failure.
 * @template Answer
 * @param {Promise<Answer>} request
 * @returns {Promise<Answer | null>}
 */
export async function awaitUnlessLeft(request) {
  const hasLeft = watchDeparture();
  await Promise.allSettled([request]);
  return hasLeft() ? null : request;
}

/**
 * Shows a form in a dialog. `act` carries it out; while it runs, the button is disabled, and an error is shown above the button. `act` gets
 * the form, the dialog, and a signal that fires when the dialog closes. With `danger`, the focus is on “Cancel”.
 *
 * A request that was sent cannot be taken back, so the user cannot close the dialog while `act` runs. `cancellable` allows that, for work
 * that stops at the signal.
 * @param {{title: string, content?: unknown, button: string, danger?: boolean, cancellable?: boolean, act: (form: HTMLFormElement, dialog: HTMLDialogElement, signal: AbortSignal) => unknown}} form
 */
export function ask({ title, content = [], button, danger = false, cancellable = false, act }) {
  const stop = new AbortController();
  const error = el('p.error', { role: 'alert' });
  const go = el(danger ? 'button.danger' : 'button.primary', {}, button);
  const cancel = el('button', { type: 'button', autofocus: danger, onclick: () => dialog.close() }, 'Cancel');
  const setBusy = (isBusy) => {
    go.disabled = isBusy;
    dialog.toggleAttribute('data-busy', isBusy);
    if (cancellable) return;
    cancel.disabled = isBusy;
    dialog.querySelector('.heading button').disabled = isBusy;
    if (isBusy) dialog.setAttribute('closedby', 'none');
    else dialog.removeAttribute('closedby');
  };
  const submit = async (event) => {
    event.preventDefault();
    const focused = document.activeElement;
    const { hash } = location;
    setBusy(true);
    error.textContent = '';
    try {
      const stays = await act(event.target, dialog, stop.signal);
      if (stays !== 'stay' || location.hash !== hash) dialog.close();
    } catch (problem) {
      showError(error, problem).scrollIntoView({ block: 'nearest' });
    }
    setBusy(false);
    // A button loses the focus while it is disabled.
    if (focused === go && document.activeElement === document.body) go.focus();
  };
  const dialog = open(title, el('form', { onsubmit: submit }, content, error, el('div.actions', {}, cancel, go)), { closed: () => stop.abort() });
  return { dialog, go };
}

/**
 * Asks a question that has several answers, each a label and a value. Resolves to null if the user gives none.
 * @template Value
 * @param {{title: string, content?: unknown, choices: [string, Value][]}} question
 * @returns {Promise<Value | null>}
 */
export function choose({ title, content = [], choices }) {
  return new Promise((resolve) => {
    let chosen = null;
    const answer = (value) => {
      chosen = value;
      dialog.close();
    };
    const cancel = el('button', { type: 'button', autofocus: true, onclick: () => answer(null) }, 'Cancel');
    const buttons = choices.map(([label, value]) => el('button', { type: 'button', onclick: () => answer(value) }, label));
    const dialog = open(title, [content, el('div.actions', {}, cancel, buttons)], { closed: () => resolve(chosen) });
  });
}

/** A labelled field with an explanation below it. */
export function field(label, input, help) {
  count += 1;
  const id = `field-${count}`;
  input.id = id;
  if (help) input.setAttribute('aria-describedby', `${id}-help`);
  return el('div.field', {}, el('label', { for: id }, label), input, help && el('p.soft', { id: `${id}-help` }, help));
}
