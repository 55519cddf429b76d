/**
 * Signs in at the provider: `#/sign-in/` and `#/sign-in/command-line` lead there, and it comes back to `#/sign-in/?code=…`.
 * `#/sign-in/to/files/office/` ends at `#/files/office/`.
 */

import { ask } from './api.js';
import { coded, copyable, el, showError } from './elements.js';
import { leaveForProvider, takeSignIn } from './provider.js';
import { keepSession, session } from './session.js';

/**
 * @param {HTMLElement} main
 * @param {string} path
 */
export function show(main, path) {
  const door = el('section.door', {}, el('p', { role: 'status' }, 'Signing in …'));
  main.append(door);
  const next = /^to\/./.test(path) ? `#${path.slice('to'.length)}` : undefined;
  const step = path.startsWith('?') ? finish(door, new URLSearchParams(path)) : leaveForProvider(path === 'command-line' ? { target: 'command_line' } : {}, next);
  step.catch((problem) => door.replaceChildren(
    el('h2', {}, session.signed_in ? 'This sign-in has failed' : 'You are not signed in'),
    showError(el('p.error', { role: 'alert' }), problem),
    el('div', {}, el('a.button', { href: '#/files/' }, 'Back'))));
}

/**
 * @param {HTMLElement} door
 * @param {URLSearchParams} answer of the provider
 */
async function finish(door, answer) {
  const begun = takeSignIn(answer.get('state'));
  // The code stays out of the history.
  history.replaceState(null, '', '#/sign-in/');
  // After Back, the provider answers a finished sign-in once more.
  if (!begun && session.signed_in) {
    location.replace('#/files/');
    return;
  }
  // Anybody can make a link with an error, so its text is shown only during a sign-in.
  if (!begun) throw new Error('This browser has not begun this sign-in. Sign in again.');
  if (answer.has('error')) {
    const hint = answer.get('error') === 'invalid_request' ? '. Its administrator should check that the client may use PKCE, and has the redirect URL from `gossamer provider show`.' : '';
    throw new Error(`The provider refuses: ${answer.get('error_description') ?? answer.get('error')}${hint}`);
  }
  const finished = await ask('PUT', '/api/sign-in', { ticket: begun.ticket, state: answer.get('state') ?? '', code: answer.get('code') ?? '' });
  if (finished.key) {
    door.replaceChildren(
      el('h2', {}, 'Use the command line'),
      el('p', {}, coded('Paste this key into `gossamer login`, and give it to nobody. It works for 30 days.')),
      copyable(finished.key, 'The key for the command line'));
    return;
  }
  await keepSession(finished);
  location.replace(session.awaits_review ? '#/account' : begun.next);
}
