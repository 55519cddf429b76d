/** What a person is asked after the provider has refused them: somebody who had their account may have left ways in. */

import { ask as request } from './api.js';
import { ask } from './dialog.js';
import { el } from './elements.js';
import { session } from './session.js';

/** @typedef {{name: string, maker: ?string, link: ?{name: string}}} Key */

/** @returns {HTMLElement} */
export function review() {
  const list = el('ul.lines', {});
  const error = el('p.error', { role: 'alert' });
  /** @param {Error} problem */
  const fail = (problem) => { error.textContent = problem.message; };
  /** @param {Key} key */
  const line = ({ name, link }) => {
    const what = link ? `link to ${link.name}` : `key ${name}`;
    const end = () => ask({
      title: `End the ${what}?`, button: 'End it', danger: true,
      act: () => request('DELETE', `/api/keys/${encodeURIComponent(name)}`).then(draw),
    });
    return el('li', {}, el('b', {}, what), el('button', { type: 'button', 'aria-label': `End the ${what}`, onclick: end }, 'End'));
  };
  const draw = () => {
    request('GET', '/api/keys').then((/** @type {Key[]} */ keys) => list.replaceChildren(...keys.filter(({ maker }) => maker === session.name).map(line)), fail);
  };
  const resume = () => request('POST', '/api/resume').then(() => location.reload(), fail);
  draw();
  return el('section', { 'aria-labelledby': 'review' },
    el('div.heading', {}, el('h2', { id: 'review' }, 'Your access is suspended')),
    el('p', {}, 'The provider had ended your sign-in. Look at the keys, links and passwords on this page, and end those that you do not know. The others work again when you resume.'),
    list, error,
    el('div.buttons', {}, el('button.primary', { type: 'button', onclick: resume }, 'Keep the rest, and resume')));
}
