/** Adds, edits and removes a receiver of alerts. No answer has its secrets, so the fields of an edit begin empty. */

import { ask as request } from './api.js';
import { ask, field } from './dialog.js';
import { el, makeInput } from './elements.js';

/** @typedef {{name: string, kind: string, host: string, problem: ?string}} Receiver */

/** @type {Record<string, {label: string, example: string}>} */
export const KINDS = {
  text: { label: 'Plain text, as for ntfy', example: 'https://ntfy.sh/a-long-secret-topic' },
  json: { label: 'JSON', example: 'https://chat.example/hooks/abc' },
  mail: { label: 'Mail', example: 'smtp://mail.example' },
  heartbeat: { label: 'Heartbeat, every minute while all is healthy', example: 'https://hc-ping.com/abc' },
};

/** @param {object} action */
export function changeAlerts(action) {
  return request('POST', '/api/alerts', action);
}

/** @param {() => unknown} done */
export function addReceiver(done) {
  const name = makeInput({ required: true, autofocus: true });
  const { fields, value } = receiverFields(null);
  ask({
    title: 'New receiver', button: 'Add', content: [field('Name', name), fields],
    act: () => changeAlerts({ add: { name: name.value.trim(), ...value() } }).then(done),
  });
}

/**
 * @param {Receiver} receiver
 * @param {() => unknown} done
 */
export function editReceiver(receiver, done) {
  const { fields, value } = receiverFields(receiver);
  const help = `What you leave empty stays as it is. If the new URL is not at ${receiver.host}, or differs in its encryption, fill in everything again.`;
  ask({
    title: `Edit the receiver ${receiver.name}`, button: 'Save', content: [el('p', {}, help), fields],
    act: () => changeAlerts({ edit: { name: receiver.name, ...value() } }).then(done),
  });
}

/**
 * @param {Receiver} receiver
 * @param {Receiver[]} all
 * @param {() => unknown} done
 */
export function removeReceiver({ name, kind, host }, all, done) {
  const effect = kind === 'heartbeat' ? `${host} gets no more heartbeats, and may report the cluster as down.` : 'It gets no further message.';
  ask({
    title: `Remove the receiver ${name}?`, button: 'Remove', danger: true,
    content: el('ul.consequences', {},
      el('li', {}, effect), el('li', {}, 'Its URL and login are forgotten.'),
      all.length === 1 && el('li', {}, 'It is the last receiver, so nobody will learn of a failed disk.')),
    act: () => changeAlerts({ remove: name }).then(done),
  });
}

/**
 * @param {?Receiver} stored the receiver that is edited
 * @returns {{fields: HTMLElement[], value: () => object}}
 */
function receiverFields(stored) {
  const placeholder = stored && 'unchanged';
  const url = makeInput({ required: !stored, placeholder });
  const to = makeInput({ placeholder });
  const from = makeInput({ placeholder });
  const user = makeInput({ placeholder });
  const password = makeInput({ placeholder, type: 'password', autocomplete: 'new-password' });
  const mail = el('div', {}, field('To', to, 'Separate multiple addresses with commas.'), field('From', from, 'Defaults to the user, or to the first address above.'));
  const adapt = () => {
    mail.hidden = kind.value !== 'mail';
    if (stored) return;
    url.placeholder = KINDS[kind.value].example;
    to.required = !mail.hidden;
  };
  const options = Object.entries(KINDS).map(([value, { label }]) => el('option', { value, selected: value === stored?.kind }, label));
  /** @type {HTMLSelectElement} */
  const kind = el('select', { onchange: adapt }, options);
  adapt();
  const readAddresses = () => (mail.hidden ? {} : { to: to.value.split(/[\s,]+/).filter(Boolean), from: from.value });
  return {
    fields: [field('Kind', kind), field('URL', url, 'Only the host is displayed later.'), mail,
      field('User', user, 'Only if the server needs a login.'), field('Password', password, 'Or, without a user, an access token of ntfy.')],
    value: () => ({ kind: kind.value, url: url.value, user: user.value.trim(), password: password.value, ...readAddresses() }),
  };
}
