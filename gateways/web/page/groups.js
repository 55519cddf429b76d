/** Makes groups, and changes their members. */

import { ask as request } from './api.js';
import { confirmAndSend } from './confirm.js';
import { ask } from './dialog.js';
import { el } from './elements.js';
import { showRemaining } from './remaining.js';
import { spelledField } from './spelling.js';
import { makeFilter } from './table.js';

/** @typedef {{name: string, holder: string, groups: string[]}} Key */

/** Above so many names, there is a field that narrows them down. */
const UNFILTERED_NAMES = 12;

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
  /** @type {HTMLElement[]} */
  const labels = boxes.map((box, at) => el('label.check', {}, box, names[at]));
  const filter = makeFilter('Find a name', () => {
    for (const [at, label] of labels.entries()) label.hidden = !filter.matches(names[at]);
  });
  // Enter would send the form.
  filter.element.addEventListener('keydown', (event) => { if (event.key === 'Enter') event.preventDefault(); });
  return {
    element: names.length > 0 && el('fieldset', {}, el('legend', {}, legend), names.length > UNFILTERED_NAMES && filter.element, labels),
    value: () => names.filter((_, at) => boxes[at].checked),
  };
}

/**
 * @param {Key[]} keys
 * @param {string} group
 * @returns {string[]}
 */
function listMembers(keys, group) {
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
        if (leaving.length) {
          const body = { name, step: 'leave', members: leaving };
          const sent = await confirmAndSend({ title: `Remove members from ${name}?`, button: 'Remove', method: 'POST', path: '/api/groups', body });
          if (!sent) return 'stay';
          showRemaining('Some access remains', sent.answer);
        }
        present = present.filter((member) => wanted.includes(member));
        if (joining.length) await request('POST', '/api/groups', { name, step: 'join', members: joining });
      } finally {
        done();
      }
    },
  });
}
