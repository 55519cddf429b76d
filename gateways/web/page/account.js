/** The user's password, and the login sessions, invitations, S3 keys and passwords for programs that the user can end. */

import { ask as request } from './api.js';
import { NOUNS } from './credentials.js';
import { ask, open } from './dialog.js';
import { coded, copyable, el, showError } from './elements.js';
import { moment } from './format.js';
import { currentPassword, newPassword } from './password.js';
import { review } from './review.js';
import { session } from './session.js';

/** @typedef {import('./credentials.js').Child} Child */

/** @param {HTMLElement} main */
export function show(main) {
  const list = el('ul.lines', {}, el('li', {}, 'Reading …'));
  const draw = () => {
    request('GET', '/api/sessions').then(
      (/** @type {Child[]} */ all) => list.replaceChildren(...all.length ? all.map((child) => line(child, draw)) : [el('li', {}, 'There are none.')]),
      (problem) => list.replaceChildren(showError(el('li.error', { role: 'alert' }), problem)));
  };
  if (session.awaits_review) main.append(review());
  const bound = [
    el('p.soft', {}, 'You have none here, because you use single sign-on.'),
    el('div.buttons', {}, el('a.button', { href: '#/sign-in/command-line' }, 'Use the command line')),
  ];
  main.append(
    el('section', { 'aria-labelledby': 'password' }, el('div.heading', {}, el('h2', { id: 'password' }, 'Password')),
      session.is_bound ? bound : session.has_password
        ? el('div.buttons', {},
          el('button', { type: 'button', onclick: () => changePassword(draw) }, 'Change the password'),
          el('button', { type: 'button', onclick: () => commandLine(draw) }, 'Use the command line'))
        : el('p.soft', {}, 'You have signed in without one, for 12 hours. An invitation lets you choose a password, and stay signed in for 30 days.')),
    el('section', { 'aria-labelledby': 'sessions' }, el('div.heading', {}, el('h2', { id: 'sessions' }, 'Sessions, invitations, S3 keys and passwords for programs')), list));
  draw();
}

/**
 * @param {Child} child
 * @param {() => void} done
 * @returns {HTMLElement}
 */
function line({ id, name, kind, device, created, until, is_current }, done) {
  const what = `${name}’s ${NOUNS[kind]}`;
  const details = [device, kind === 's3' && id, `since ${moment(Date.parse(created))}`, until && `until ${moment(Date.parse(until))}`].filter(Boolean).join(' · ');
  const end = () => ask({
    title: `End ${what}?`, button: 'End it', danger: true, content: [el('p', {}, details)],
    act: () => request('DELETE', `/api/sessions/${id}`).then(done),
  });
  return el('li', {}, el('div', {}, el('b', {}, what), el('p.soft', {}, details)),
    is_current ? el('span.soft', {}, 'This browser') : el('button', { type: 'button', 'aria-label': `End ${what}: ${details}`, onclick: end }, 'End'));
}

/** @param {() => void} done */
function changePassword(done) {
  const current = currentPassword();
  const next = newPassword(session.name);
  const { dialog } = ask({
    title: 'Change the password', button: 'Save', content: [current.fields, next.fields],
    act: async () => {
      await request('PUT', '/api/password', { current: current.value(), new: next.value() });
      dialog.close();
      open('The password is changed', el('p', {}, 'Your other devices are signed out. Your S3 keys and your passwords for programs keep working until you end them.'));
      done();
    },
  });
}

/** @param {() => void} done */
function commandLine(done) {
  const { fields, value } = currentPassword();
  const { dialog } = ask({
    title: 'Use the command line', button: 'Get a key', content: fields,
    act: async () => {
      const { key } = await request('POST', '/api/sessions', { password: value() });
      dialog.close();
      const help = el('p', {}, coded('Run `gossamer login`, and paste this key. It works for 30 days, and is shown only once.'));
      open('Use the command line', [help, copyable(key, 'The key for the command line')], { secret: true });
      done();
    },
  });
}
