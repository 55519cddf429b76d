/** The form that changes the rights of a person, group or key. */

import { confirmAndSend } from './confirm.js';
import { ask, field } from './dialog.js';
import { el } from './elements.js';
import { showRemaining } from './remaining.js';
import { ALL_RIGHTS, grantFields, listGrants, namePlace, nameRights, showFields, TOPICS } from './rights.js';

/** @typedef {{place: string, before: string, after: string}} Choice `after` is empty for no access */

/**
 * @param {import('./keys-table.js').Key} key
 * @param {() => void} done
 */
export function changeRights(key, done) {
  const rows = listGrants(key).map(({ place, rights }) => {
    const offered = ALL_RIGHTS.filter((value) => value === rights || value !== 'own' || !place.startsWith(TOPICS));
    const options = offered.map((value) => el('option', { value, selected: value === rights }, nameRights(value, place)));
    /** @type {HTMLSelectElement} */
    const select = el('select', {}, options, el('option', { value: '' }, 'No access'));
    return { place, rights, select };
  });
  const added = grantFields();
  const more = el('fieldset', {}, added.fields);
  /** @type {HTMLInputElement} */
  const adds = el('input', { type: 'checkbox', checked: rows.length === 0, onchange: () => showFields(more, adds.checked) });
  showFields(more, adds.checked);
  ask({
    title: `Rights of ${key.name}`, button: 'Save',
    content: [rows.map(({ place, select }) => field(namePlace(place), select)), el('label.check', {}, adds, 'Allow something else'), more],
    act: async () => {
      const { revoke, keep } = planChange(rows.map(({ place, rights, select }) => ({ place, before: rights, after: select.value })));
      if (!revoke.length && !adds.checked) return;
      const path = `/api/keys/${encodeURIComponent(key.name)}`;
      const body = { revoke, keep, grant: adds.checked ? added.value() : {} };
      const sent = await confirmAndSend({ title: `Take rights from ${key.name}?`, button: 'Take them away', method: 'PATCH', path, body });
      if (!sent) return 'stay';
      showRemaining(`${key.name} still has access`, sent.answer);
      done();
    },
  });
}

/**
 * Revoking a place removes all rights to it and in it. So each changed place is revoked, and the same request grants what is to stay.
 * @param {Choice[]} choices
 */
function planChange(choices) {
  const revoke = choices.filter(({ before, after }) => before !== after).map(({ place }) => place);
  const touched = choices.filter(({ place }) => revoke.some((outer) => contains(outer, place)));
  /** @param {string} right */
  const listPlaces = (right) => touched.filter(({ after }) => after.split(' ').includes(right)).map(({ place }) => place);
  return { revoke, keep: { read: listPlaces('read'), write: listPlaces('write'), own: listPlaces('own') } };
}

/**
 * @param {string} outer
 * @param {string} place
 */
function contains(outer, place) {
  return outer === '/' || outer === place || (outer.endsWith('/') && place.startsWith(outer));
}
