/** What the link of an invitation opens. Only sending its form spends the invitation. */

import { ask } from './api.js';
import { el, showError } from './elements.js';
import { newPassword } from './password.js';
import { leaveForProvider } from './provider.js';
import { signIn } from './session.js';

/**
 * @param {HTMLElement} main
 * @param {string} path the invitation
 */
export function show(main, path) {
  // Some messengers encode the sign.
  const invitation = path.replace('%40', '@');
  const door = el('section.door', {}, el('p', { role: 'status' }, 'Checking the invitation …'));
  main.append(door);
  ask('POST', '/api/invitations/check', { invitation }).then(
    (answer) => door.replaceWith(answer?.provider ? toProvider(invitation) : form(invitation)),
    (problem) => door.replaceChildren(
      el('h2', {}, problem.passes ? 'The invitation cannot be checked now' : 'This invitation does not work'),
      showError(el('p.error', { role: 'alert' }), problem),
      el('div', {}, problem.passes
        ? el('button', { type: 'button', onclick: () => location.reload() }, 'Try again')
        : el('a.button', { href: '#/files/' }, 'Sign in'))));
}

/**
 * @param {string} invitation
 * @returns {HTMLElement}
 */
function toProvider(invitation) {
  const [name] = invitation.split('@');
  const error = el('p.error', { role: 'alert' });
  const leave = () => leaveForProvider({ invitation }).catch((problem) => showError(error, problem));
  return el('section.door', { 'aria-labelledby': 'door-title' },
    el('h2', { id: 'door-title' }, `Welcome, ${name}`),
    el('p', {}, `The account with which you sign in next becomes ${name} here.`),
    error, el('div', {}, el('button.primary', { type: 'button', onclick: leave }, 'Continue with single sign-on')));
}

/**
 * @param {string} invitation
 * @returns {HTMLElement}
 */
function form(invitation) {
  const [name] = invitation.split('@');
  const { fields, value } = newPassword(name);
  const error = el('p.error', { role: 'alert' });
  const button = el('button.primary', {}, 'Save and sign in');
  /** @param {SubmitEvent} event */
  const submit = (event) => {
    event.preventDefault();
    button.disabled = true;
    signIn({ invitation, password: value() }).then(() => location.replace('#/files/'), (problem) => {
      showError(error, problem);
      button.disabled = false;
    });
  };
  return el('form.door', { onsubmit: submit, 'aria-labelledby': 'door-title' },
    el('h2', { id: 'door-title' }, `Welcome, ${name}`),
    el('p', {}, `Choose a password. With it and the name ${name}, you can sign in on all your devices.`),
    fields, error, el('div', {}, button));
}
