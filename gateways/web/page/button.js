/** Buttons that send requests. Each acts once at a time, and shows why it has failed. */

import { open } from './dialog.js';
import { el, showError } from './elements.js';

/**
 * A button that ignores clicks while `act` runs. It keeps the focus meanwhile, which a disabled one would lose.
 * @param {string} label
 * @param {() => unknown} act
 * @param {{kind?: 'primary' | 'danger' | 'quiet', name?: string}} [options] `name` tells screen readers what it acts on, too
 * @returns {HTMLElement}
 */
export function actionButton(label, act, { kind, name } = {}) {
  const run = async () => {
    if (button.hasAttribute('aria-disabled')) return;
    button.setAttribute('aria-disabled', 'true');
    try {
      await act();
    } catch (problem) {
      open(name ?? label, showError(el('p.error', { role: 'alert' }), problem));
    }
    button.removeAttribute('aria-disabled');
  };
  /** @type {HTMLElement} */
  const button = el(kind ? `button.${kind}` : 'button', { type: 'button', 'aria-label': name, onclick: run }, label);
  return button;
}
