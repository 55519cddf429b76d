/** Remembers where folders were going when a quota stopped their move, so that the rest follows there, also after a reload. */

import { ROOT } from './api.js';
import { onSignOut } from './session.js';

/** The entry of the browser's storage. */
const ENTRY = `half moved${ROOT}`;

onSignOut(() => localStorage.removeItem(ENTRY));

/** @returns {Record<string, string>} the targets, by the names of the folders */
function read() {
  return JSON.parse(localStorage.getItem(ENTRY) ?? '{}');
}

/**
 * @param {string} from
 * @returns {string | undefined}
 */
export function findHalfMoved(from) {
  return read()[from];
}

/**
 * @param {string} from
 * @param {string} to
 */
export function rememberHalfMoved(from, to) {
  localStorage.setItem(ENTRY, JSON.stringify({ ...read(), [from]: to }));
}

/** @param {string} from */
export function forgetHalfMoved(from) {
  const targets = read();
  delete targets[from];
  localStorage.setItem(ENTRY, JSON.stringify(targets));
}
