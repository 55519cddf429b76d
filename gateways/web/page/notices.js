/** What is said below the list of a folder: how far it was read, that it is empty, or why it cannot be shown. */

import { query } from './api.js';
import { el, showError } from './elements.js';
import { counted, encoded, number, parent } from './format.js';
import { MAX_SORTED_NAMES } from './listing.js';
import { session } from './session.js';
import { idle } from './upload.js';

/** @typedef {import('./listing.js').Listing} Listing */

/** The names in a shorter list are counted at a glance. */
const COUNTED_NAMES = 15;

/**
 * @param {Listing} listing
 * @returns {string}
 */
export function describeProgress({ read, error, loading, search, full, whole }) {
  const count = counted(read.length, 'name');
  if (error) return '';
  if (loading && search) return `Searching … ${count} so far`;
  if (loading) return read.length ? `Reading … ${count} so far` : 'Reading …';
  if (full) return `The first ${count} are shown. Search for the others.`;
  return whole && read.length > COUNTED_NAMES ? count : '';
}

/**
 * @param {Listing} listing
 * @returns {string}
 */
export function describeLimit({ tooLong }) {
  return tooLong ? `Lists of more than ${number(MAX_SORTED_NAMES)} names are not sorted. A search narrows this one down.` : '';
}

/**
 * @param {Listing} listing
 * @param {{mayWrite: boolean, read: (search: string) => void}} folder
 * @returns {HTMLElement[]}
 */
export function explainAbsence({ error, whole, items, search, prefix, isMissing }, folder) {
  if (error?.kind === 'denied' && folder.mayWrite) return [el('p.empty', {}, 'Your key may store files here, but not see them. Drop them anywhere on this page.')];
  if (error) return [el('div.empty', { role: 'alert' }, showError(el('p'), error), el('button', { type: 'button', onclick: () => folder.read(search) }, 'Try again'))];
  if (!whole || items.length) return [];
  if (search) {
    return [el('p.empty', {}, `No name below ${prefix || 'here'} matches “${search}”. `, prefix && el('a', { href: `#/files/${query({ search })}` }, 'Search all files'))];
  }
  if (isMissing && !isExpected(prefix)) {
    return [el('div.empty', {}, el('h2', {}, 'No such folder'),
      el('p', {}, `There is no folder ${prefix}. It may have been moved or deleted.`, folder.mayWrite && ' Uploading files here makes it.'),
      el('a', { href: `#/files/${encoded(parent(prefix))}` }, 'Go to the folder above'))];
  }
  if (!folder.mayWrite) return [el('p.empty', {}, 'There is nothing here that your key may read.')];
  return [el('div.empty.drop', {}, el('h2', {}, prefix ? 'Nothing in here yet' : 'No files yet'),
    el('p', {}, el('span.roomy', {}, 'Drop files or folders anywhere on this page.'), el('span.narrow', {}, 'Add files with the button below.'), ' Every machine of the cluster then keeps them.'))];
}

/**
 * Whether a folder is the user's place, or is being uploaded to. It then comes with its first file.
 * @param {string} prefix
 */
function isExpected(prefix) {
  return !idle() || /** @type {{place: string}[]} */ (session.rights ?? []).some(({ place }) => place.startsWith(prefix));
}
