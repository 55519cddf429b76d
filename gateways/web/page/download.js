/** Addresses that the browser fetches by itself. It sends no second secret then, so each has a ticket. */

import { ask, query, ROOT } from './api.js';
import { open } from './dialog.js';
import { el } from './elements.js';
import { encoded } from './format.js';

/**
 * The address of a file, or of a folder's ZIP. It works for an hour, in this browser only.
 * @param {string} name
 * @param {{save?: number, at?: string, version?: string}} [options] with `save: 1`, the browser does not show the file
 * @returns {Promise<string>}
 */
export async function addressOf(name, { save, ...view } = {}) {
  const { ticket } = await ask('POST', '/api/downloads', { name });
  return name.endsWith('/') ? `${ROOT}/api/archive${query({ prefix: name, ...view, ticket })}` : `${ROOT}/files/${encoded(name)}${query({ save, ...view, ticket })}`;
}

/**
 * Lets the browser save a file or folder, or says why it cannot.
 * @param {string} name
 * @param {import('./versions.js').View} [view]
 * @returns {Promise<boolean>} whether the download has begun
 */
export async function download(name, view) {
  try {
    el('a', { href: await addressOf(name, { save: 1, ...view }), download: '' }).click();
    return true;
  } catch (problem) {
    open('Nothing was downloaded', el('p.error', { role: 'alert' }, problem.message));
    return false;
  }
}
