/** What a person is asked after the provider has refused them: somebody who had their account may have left ways in. */

import { ask as request } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { ask } from './dialog.js';
import { el, showError } from './elements.js';
import { session } from './session.js';

/** @typedef {{name: string, maker: ?string, link: ?{name: string}}} Key */
/** @typedef {{id: number, kind: string, prefix: string, target: string}} Subscription */

/** @returns {HTMLElement} */
export function review() {
  const list = el('ul.lines', {});
  const error = el('p.error', { role: 'alert' });
  /** @param {Error} problem */
  const fail = (problem) => showError(error, problem);
  /**
   * @param {string} what
   * @param {(question: {title: string, button: string}) => unknown} end
   */
  const line = (what, end) => el('li', {}, el('b', {}, what),
    actionButton('End', () => end({ title: `End the ${what}?`, button: 'End it' }), { name: `End the ${what}` }));
  /** @param {Key} key */
  const keyLine = ({ name, link }) => line(link ? `link to ${link.name}` : `key ${name}`,
    (question) => confirmAndSend({ ...question, method: 'DELETE', path: `/api/keys/${encodeURIComponent(name)}` }).then((sent) => sent && draw()));
  /** @param {Subscription} subscription */
  const subscriptionLine = ({ id, kind, prefix, target }) => line(`${kind} from ${prefix || 'everything'} to ${target}`,
    (question) => ask({ ...question, danger: true, act: () => request('DELETE', `/api/subscriptions/${id}`).then(draw) }));
  const draw = () => {
    Promise.all([request('GET', '/api/keys'), request('GET', '/api/subscriptions')]).then(
      (/** @type {[Key[], Subscription[]]} */ [keys, subscriptions]) =>
        list.replaceChildren(...keys.filter(({ maker }) => maker === session.name).map(keyLine), ...subscriptions.map(subscriptionLine)),
      fail);
  };
  const resume = () => request('POST', '/api/resume').then(() => location.reload(), fail);
  draw();
  return el('section', { 'aria-labelledby': 'review' },
    el('div.heading', {}, el('h2', { id: 'review' }, 'Your access is suspended')),
    el('p', {}, 'The provider had ended your sign-in. Look at the keys, links, hooks, mirrors and passwords on this page, and end those that you do not know. The others work again when you resume.'),
    list, error,
    el('div.buttons', {}, el('button.primary', { type: 'button', onclick: resume }, 'Keep the rest, and resume')));
}
