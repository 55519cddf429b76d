/** Makes, adopts and ends keys, and makes administrators. */

import { ask as request } from './api.js';
import { confirmAndSend } from './confirm.js';
import { ask, field, open } from './dialog.js';
import { copyable, el } from './elements.js';
import { last } from './format.js';
import { showRemaining } from './remaining.js';
import { grantFields } from './rights.js';
import { spelledField } from './spelling.js';

/** @typedef {import('./keys-table.js').Key} Key */

/** @param {Key} key */
export function describeKey(key) {
  if (key.holder === 'group') return `group ${key.name}`;
  return key.link ? `link to ${last(key.link.name)}` : `key ${key.name}`;
}

/** @param {() => void} done */
export function addKey(done) {
  const holder = spelledField('key', { label: 'For whom', help: 'A short name, such as camera.' });
  /** @type {HTMLInputElement} */
  const until = el('input', { type: 'date', min: today() });
  const { fields, value } = grantFields();
  ask({
    title: 'New key', button: 'Make the key',
    content: [holder.element, fields, field('Until', until, 'The last day on which the key is valid. It cannot be changed later. Leave empty for no expiry.')],
    act: async (_form, dialog) => {
      const name = await holder.value();
      const { key } = await request('POST', '/api/keys', { name, ...value(), until: until.value ? endOf(until.value) : undefined });
      dialog.close();
      const result = copyable(key, 'The new key');
      open(`The key for ${name}`, [el('p', { role: 'status' }, `Give this to ${name}. It is shown only once: the cluster does not know it.`), result], { secret: true });
      result.querySelector('input').focus();
      done();
    },
  });
}

/** Today's date in the browser's time zone, such as `2027-03-31`. */
function today() {
  return new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

/**
 * The end of a day in the browser's time zone. The cluster would read a bare date as UTC.
 * @param {string} day such as `2027-03-31`
 */
function endOf(day) {
  const end = new Date(`${day}T00:00`);
  end.setDate(end.getDate() + 1);
  return end.toISOString();
}

/**
 * @param {Key} key
 * @param {() => void} done
 */
export function adoptKey(key, done) {
  ask({
    title: `Adopt the ${describeKey(key)}?`, button: 'Adopt',
    content: el('p', {}, `Its rights and its end then depend on yours, and no longer on those of ${key.maker}.`),
    act: () => request('POST', `/api/adoptions/${encodeURIComponent(key.name)}`).then(done),
  });
}

/**
 * @param {Key} key
 * @param {() => void} done
 */
export async function endKey(key, done) {
  const noun = key.holder === 'link' || key.holder === 'group' ? key.holder : 'key';
  const path = `/api/keys/${encodeURIComponent(key.name)}`;
  const sent = await confirmAndSend({ title: `End the ${describeKey(key)}`, button: `End the ${noun}`, method: 'DELETE', path });
  showRemaining(`What ${key.link ? 'the link' : key.name} has set up stays`, sent?.answer);
  done();
}

/**
 * Gives a person the opposite of the role that the screen has shown.
 * @param {Key} key
 * @param {() => void} done
 */
export async function toggleAdministrator({ name, is_administrator: was }, done) {
  const [title, button] = was ? [`Remove the administrator ${name}`, 'Remove'] : [`Make ${name} an administrator`, 'Make administrator'];
  const sent = await confirmAndSend({ title, button, method: 'POST', path: '/api/administrators', body: { name, is_administrator: !was } });
  showRemaining(`What ${name} has set up stays`, sent?.answer);
  done();
}
