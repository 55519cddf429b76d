/** The fields for passwords. */

import { field } from './dialog.js';
import { el } from './elements.js';

const MIN_CHARS = 8;

/** @typedef {{fields: HTMLElement[], value: () => string}} Password */

/** @returns {Password} */
export function currentPassword() {
  const input = el('input', { type: 'password', autocomplete: 'current-password', required: true, autofocus: true });
  return { fields: [field('Current password', input)], value: () => input.value };
}

/**
 * Asks twice. The form cannot be sent while the two differ.
 * @param {string} name under which password managers save it
 * @returns {Password}
 */
export function newPassword(name) {
  const compare = () => { again.setCustomValidity(again.value === first.value ? '' : 'The passwords differ.'); };
  const attributes = { type: 'password', autocomplete: 'new-password', required: true, minlength: MIN_CHARS, oninput: compare };
  const first = el('input', attributes);
  const again = el('input', attributes);
  const user = el('input', { autocomplete: 'username', value: name, hidden: true });
  return { fields: [user, field('New password', first, `At least ${MIN_CHARS} characters.`), field('The same again', again)], value: () => first.value };
}
