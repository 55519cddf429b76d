/** Addresses that the browser fetches by itself. It sends no second secret then, so each has a ticket. */

import { ask, query, ROOT } from './api.js';
import { choose, open } from './dialog.js';
import { el, showError } from './elements.js';
import { counted, encoded, last } from './format.js';
import { idle } from './upload.js';

/** Maximum number of names that one request looks up. */
const NAMES_PER_REQUEST = 1000;

/** How many of the names that are gone a notice lists. */
const SHOWN_NAMES = 5;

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
    if (!view) await leaveOutMissing([name]);
    el('a', { href: await addressOf(name, { save: 1, ...view }), download: '' }).click();
    return true;
  } catch (problem) {
    open('Nothing was downloaded', showError(el('p.error', { role: 'alert' }), problem));
    return false;
  }
}

/**
 * Lets the browser save several files and folders as one ZIP. Their names may not fit into an address, so a form posts them.
 * @param {string} prefix the folder that they are in or below
 * @param {string[]} selected
 */
export async function downloadSelection(prefix, selected) {
  if (selected.length === 1) return download(selected[0]);
  try {
    const names = await leaveOutMissing(selected);
    if (!names) return false;
    const { ticket } = await ask('POST', '/api/downloads', { name: prefix });
    const paths = el('input', { type: 'hidden', name: 'names', value: names.map((name) => name.slice(prefix.length)).join('\n') });
    // To the browser, a form leaves the page, which would end its uploads.
    const form = el('form', { method: 'post', action: `${ROOT}/api/archive${query({ prefix, ticket })}`, target: !idle() && '_blank', hidden: true }, paths);
    document.body.append(form);
    form.submit();
    form.remove();
    return true;
  } catch (problem) {
    open('Nothing was downloaded', showError(el('p.error', { role: 'alert' }), problem));
    return false;
  }
}

/**
 * A download cannot say what it lacks, so the user is told before. Fails if nothing is left.
 * @param {string[]} names
 * @returns {Promise<string[] | null>} those that still exist; null if the user does not want only those
 */
async function leaveOutMissing(names) {
  const missing = new Set();
  for (let start = 0; start < names.length; start += NAMES_PER_REQUEST) {
    for (const name of await ask('POST', '/api/missing', { names: names.slice(start, start + NAMES_PER_REQUEST) })) missing.add(name);
  }
  if (!missing.size) return names;
  const shown = [...missing].slice(0, SHOWN_NAMES).map(last).join(', ');
  const more = missing.size > SHOWN_NAMES ? ` and ${counted(missing.size - SHOWN_NAMES, 'other')}` : '';
  const notice = `${shown}${more} ${missing.size === 1 ? 'was' : 'were'} moved, renamed or deleted meanwhile.`;
  const rest = names.filter((name) => !missing.has(name));
  if (!rest.length) throw new Error(notice);
  return choose({ title: 'A part of the selection is gone', content: el('p', {}, notice), choices: [['Download the rest', rest]] });
}
