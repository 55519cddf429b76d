/** Makes groups, and changes their members. */

import { ask as request } from './api.js';
import { ask } from './dialog.js';
import { el } from './elements.js';
import { showRemaining } from './remaining.js';
import { spelledField } from './spelling.js';

/** @typedef {{name: string, holder: string, groups: string[]}} Key */

/**
 * A box for each name.
 * @param {string} legend
 * @param {string[]} names
 * @param {string[]} chosen
 * @returns {{element: HTMLElement | false, value: () => string[]}}
 */
export function choiceFields(legend, names, chosen) {
  /** @type {HTMLInputElement[]} */
  const boxes = names.map((name) => el('input', { type: 'checkbox', checked: chosen.includes(name) }));
  return {
    element: names.length > 0 && el('fieldset', {}, el('legend', {}, legend), boxes.map((box, at) => el('label.check', {}, box, names[at]))),
    value: () => names.filter((_, at) => boxes[at].checked),
  };
}

/**
 * @param {Key[]} keys
 * @param {string} group
 * @returns {string[]}
 */
export function listMembers(keys, group) {
  return keys.filter(({ groups }) => groups.includes(group)).map(({ name }) => name);
}

/** @param {Key[]} keys */
function listCandidates(keys) {
  return keys.filter(({ name, holder }) => holder !== 'link' && !name.startsWith('@')).map(({ name }) => name);
}

/**
 * @param {Key[]} keys
 * @param {() => void} done
 */
export function addGroup(keys, done) {
  const name = spelledField('key', { label: 'Name', help: 'A short name, such as family.' });
  const members = choiceFields('Members', listCandidates(keys), []);
  ask({
    title: 'New group', button: 'Make the group', content: [name.element, members.element],
    act: async () => {
      await request('POST', '/api/groups', { name: await name.value(), step: 'add', members: members.value() });
      done();
    },
  });
}

/**
 * @param {Key[]} keys
 * @param {string} name
 * @param {() => void} done
 */
export function changeMembers(keys, name, done) {
  let present = listMembers(keys, name);
  const choice = choiceFields('Members', listCandidates(keys), present);
  ask({
    title: `Who is in ${name}`, button: 'Save', content: choice.element || el('p', {}, 'There are no people or keys yet.'),
    act: async () => {
      const wanted = choice.value();
      const leaving = present.filter((member) => !wanted.includes(member));
      const joining = wanted.filter((member) => !present.includes(member));
      try {
        if (leaving.length) showRemaining('Some access remains', await request('POST', '/api/groups', { name, step: 'leave', members: leaving }));
        present = present.filter((member) => wanted.includes(member));
        if (joining.length) await request('POST', '/api/groups', { name, step: 'join', members: joining });
      } finally {
        done();
      }
    },
  });
}
