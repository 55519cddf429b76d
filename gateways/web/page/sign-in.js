/** Signs in at the provider: `#/sign-in/` and `#/sign-in/command-line` lead there, and it comes back to `#/sign-in/?code=…`. */

import { ask } from './api.js';
import { coded, copyable, el } from './elements.js';
import { leaveForProvider, TICKET } from './provider.js';
import { keepSession, session } from './session.js';

/**
 * @param {HTMLElement} main
 * @param {string} path
 */
export function show(main, path) {
  const door = el('section.door', {}, el('p', { role: 'status' }, 'Signing in …'));
  main.append(door);
  const step = path.startsWith('?') ? finish(door, new URLSearchParams(path)) : leaveForProvider(path === 'command-line' ? { target: 'command_line' } : {});
  step.catch((problem) => door.replaceChildren(
    el('h2', {}, 'You are not signed in'),
    el('p.error', { role: 'alert' }, coded(problem.message)),
    el('div', {}, el('a.button', { href: '#/files/' }, 'Back'))));
}

/**
 * @param {HTMLElement} door
 * @param {URLSearchParams} answer of the provider
 */
async function finish(door, answer) {
  const ticket = localStorage.getItem(TICKET);
  localStorage.removeItem(TICKET);
  // The code stays out of the history.
  history.replaceState(null, '', '#/sign-in/');
  // Anybody can make a link with an error, so its text is shown only during a sign-in.
  if (!ticket) throw new Error('This browser has not begun a sign-in here. Sign in again.');
  if (answer.has('error')) throw new Error(`The provider refuses: ${answer.get('error_description') ?? answer.get('error')}`);
  const finished = await ask('PUT', '/api/sign-in', { ticket, state: answer.get('state') ?? '', code: answer.get('code') ?? '' });
  if (finished.key) {
    door.replaceChildren(
      el('h2', {}, 'Use the command line'),
      el('p', {}, coded('Paste this key into `gossamer login`, and give it to nobody. It works for 30 days.')),
      copyable(finished.key, 'The key for the command line'));
    return;
  }
  await keepSession(finished);
  location.replace(session.awaits_review ? '#/account' : '#/files/');
}
