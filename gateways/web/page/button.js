/** Buttons that send requests. Each acts once at a time, and shows why it has failed. */

import { open } from './dialog.js';
import { el, showError } from './elements.js';

/**
 * The actions that are running, each with the name of its button, and all buttons of that name that were drawn since.
 * @type {Set<{title: string, buttons: HTMLElement[]}>}
 */
const running = new Set();

/**
 * A button that ignores clicks while `act` runs, and so does one that a redraw puts in its place. It keeps the focus meanwhile, which a
 * disabled one would lose.
 * @param {string} label
 * @param {() => unknown} act
 * @param {{kind?: 'primary' | 'danger' | 'quiet', name?: string}} [options] `name` tells screen readers what it acts on, too
 * @returns {HTMLElement}
 */
export function actionButton(label, act, { kind, name } = {}) {
  const title = name ?? label;
  const run = async () => {
    if (button.hasAttribute('aria-disabled')) return;
    button.setAttribute('aria-disabled', 'true');
    const action = { title, buttons: [button] };
    running.add(action);
    try {
      await act();
    } catch (problem) {
      open(title, showError(el('p.error', { role: 'alert' }), problem));
    }
    running.delete(action);
    for (const one of action.buttons) one.removeAttribute('aria-disabled');
  };
  /** @type {HTMLElement} */
  const button = el(kind ? `button.${kind}` : 'button', { type: 'button', 'aria-label': name, onclick: run }, label);
  const inherited = [...running].find((action) => action.title === title);
  if (inherited) {
    inherited.buttons.push(button);
    button.setAttribute('aria-disabled', 'true');
  }
  return button;
}
