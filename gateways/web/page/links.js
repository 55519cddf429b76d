/** Links with which somebody without a key opens a file or folder, until a date. */

import { ask as request } from './api.js';
import { ask, field, open } from './dialog.js';
import { copyable, el } from './elements.js';
import { last, moment } from './format.js';
import { homeAddress } from './health.js';
import { qrCode } from './qr.js';

const DAY_MS = 86_400_000;

const SPANS = [[1, 'a day'], [7, 'a week'], [30, 'a month'], [365, 'a year']];

/** Makes a link to a file or folder, and shows it. */
export function linkTo(name) {
  const days = el('select', { autofocus: true }, SPANS.map(([value, label]) => el('option', { value, selected: value === 7 }, label)));
  const what = name.endsWith('/') ? 'everything in this folder, also what is added later,' : 'this one file';
  ask({
    title: `Link to ${last(name)}`, button: 'Make the link',
    content: [el('p', {}, `Whoever has the link can open ${what} without a key, from a device in this network.`), field('It works for', days)],
    act: async (form, dialog) => {
      const until = Date.now() + Number(days.value) * DAY_MS;
      const { url, qr } = await request('POST', '/api/links', { name, until_ms: until, base: homeAddress() });
      const result = copyable(homeAddress() + url, 'Link');
      form.replaceWith(el('div', {}, el('p', { role: 'status' }, `Send this to whoever needs it. It works until ${moment(until)}.`), result,
        qr && qrCode(qr, 'The link as a QR code'),
        el('p.soft', {}, 'The button “Links” above the files ends it earlier.')));
      result.querySelector('input').focus();
      dialog.querySelector('h2').textContent = 'The link is ready';
      return 'stay';
    },
  });
}

/** Shows the links that have not ended. */
export async function links() {
  const list = el('ul.lines', {}, el('li', {}, 'Reading …'));
  const error = el('p.error', { role: 'alert' });
  const dialog = open('Links to files', [list, error]);
  const draw = async () => {
    const all = await request('GET', '/api/links');
    list.replaceChildren(...all.length ? all.map(line) : [el('li', {}, 'There are none. “Get a link” in the menu of a file or folder makes one.')]);
  };
  const line = ({ key, name, until_ms: until, asleep, gone }) => el('li', {}, el('div', {}, el('b', {}, last(name)), el('p.soft', {}, `${name} · until ${moment(until)}`),
    asleep && el('p.soft', {}, 'Asleep: its file was deleted or moved. It works again if that file comes back.'),
    gone && el('p.soft', {}, name.endsWith('/') ? 'This folder is gone. The link will open the next one of this name.' : 'This file is gone.')),
    el('button', { type: 'button', 'aria-label': `End the link to ${last(name)}`, onclick: () => attempt(async () => {
      await request('DELETE', `/api/links/${encodeURIComponent(key)}`);
      await draw();
      dialog.querySelector('button').focus();
    }) }, 'End'));
  const attempt = (work) => work().then(() => { error.textContent = ''; }, (problem) => { error.textContent = problem.message; });
  await attempt(draw);
}
