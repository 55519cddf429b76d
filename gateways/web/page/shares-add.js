/** The dialog that adds an SMB share. */

import { ask as request } from './api.js';
import { placeField } from './chooser.js';
import { ask, field } from './dialog.js';
import { el } from './elements.js';
import { last } from './format.js';

const USES = [['write', 'Reading and writing'], ['read', 'Only reading'], ['time-machine', 'Time Machine backups of Macs']];

/** @param {() => unknown} added */
export function askForShare(added) {
  const { element, input: folder } = placeField('');
  folder.autofocus = true;
  /** @type {HTMLInputElement} */
  const name = el('input', { maxlength: '80', autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' });
  /** @type {HTMLSelectElement} */
  const use = el('select', {}, USES.map(([value, label]) => el('option', { value }, label)));
  ask({
    title: 'Add a share', button: 'Add the share',
    content: [
      element,
      field('Name', name, 'Letters, digits, dots, dashes and underscores. Without a name, the share is named after its folder.'),
      field('Use', use, 'A folder that does not exist is made. Time Machine fills the cluster unless its bucket has a quota.'),
    ],
    act: async () => {
      const place = folder.value.trim();
      const options = { read_only: use.value === 'read', time_machine: use.value === 'time-machine' };
      await request('POST', '/api/shares', { name: name.value.trim() || nameAfter(place), folder: place, ...options });
      await added();
    },
  });
}

/**
 * `photos/Summer 2026/` → `Summer-2026`.
 * @param {string} folder
 * @returns {string}
 */
function nameAfter(folder) {
  return last(folder).replace(/[^\p{L}\p{N}._-]+/gu, '-').replace(/^[.-]+/, '') || 'all';
}
