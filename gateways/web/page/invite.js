/** Makes an invitation, and shows its link. */

import { ask as request } from './api.js';
import { ask, open } from './dialog.js';
import { coded, copyable, el } from './elements.js';
import { choiceFields } from './groups.js';
import { findProvider } from './provider.js';
import { qrCode } from './qr.js';
import { rightsFields, showFields } from './rights.js';
import { spelledField } from './spelling.js';

/** @typedef {{url: string, trust_url: ?string, fingerprints: string[], warning: ?string, notes: string[], svg: string, size: number}} Link */

/**
 * @param {?string} known the name of a key, or null for a new person
 * @param {string[]} groups those that a new person can join
 * @param {() => void} done
 */
export function invite(known, groups, done) {
  const name = spelledField('key', { label: 'For whom', help: 'The name with which they sign in, such as Anna.' });
  const { fields, value } = rightsFields('files/');
  const joined = choiceFields('Groups', groups, []);
  /** @type {HTMLFieldSetElement} */
  const own = el('fieldset', {}, fields);
  /** @type {HTMLInputElement} */
  const hasOwn = el('input', { type: 'checkbox', checked: groups.length === 0, onchange: () => showFields(own, hasOwn.checked) });
  showFields(own, hasOwn.checked);
  /** @type {HTMLInputElement} */
  const home = el('input', { type: 'checkbox' });
  const choices = [joined.element, el('label.check', {}, home, 'A private space in home/'), el('label.check', {}, hasOwn, 'Rights of their own'), own];
  const readChoices = () => ({ groups: joined.value(), home: home.checked, ...(hasOwn.checked ? value() : {}) });
  /** @type {HTMLInputElement} */
  const usesProvider = el('input', { type: 'checkbox' });
  const method = el('div', {});
  const asking = findProvider().then((provider) => {
    if (!provider) return;
    usesProvider.checked = true;
    method.append(el('label.check', {}, usesProvider, `They sign in at ${provider.host}, without a password here`));
  });
  // The failure is shown when the form is sent.
  asking.catch(() => {});
  const { dialog } = ask({
    title: `Invite ${known ?? 'a person'}`, button: 'Make the link',
    content: known
      ? [el('p', {}, `The person who opens the link chooses a new password for ${known}. That ends the former password and its sessions.`), method]
      : [name.element, choices, method],
    act: async () => {
      const hasSeenMethod = method.hasChildNodes();
      const hasRights = joined.value().length > 0 || home.checked || hasOwn.checked;
      if (!known && !hasRights) throw new Error('Choose what they may use: a group, a private space, or rights of their own.');
      const asked = known ? { name: known, reset: true } : { name: await name.value(), ...readChoices() };
      await asking;
      if (method.hasChildNodes() && !hasSeenMethod) throw new Error('This cluster has single sign-on. Choose how they sign in, and press the button again.');
      const link = await request('POST', '/api/invitations', { ...asked, provider: usesProvider.checked });
      dialog.close();
      show(asked.name, link);
      done();
    },
  });
}

/**
 * @param {string} name
 * @param {Link} link
 */
function show(name, link) {
  open(`The invitation for ${name}`, [
    el('p', {}, 'It works once, within 7 days, and is shown only once.'),
    copyable(link.url, 'The link of the invitation'),
    qrCode(link, 'The same as a QR code'),
    link.notes.map((note) => el('p', { role: 'note' }, coded(note))),
    link.warning && el('p.error', {}, coded(link.warning)),
    link.trust_url && el('p.soft', {}, `A new device first gets the cluster’s certificate at ${link.trust_url}. It has to show this fingerprint:`),
    link.fingerprints.map((fingerprint) => el('p.fingerprint', {}, el('code', {}, fingerprint))),
  ], { secret: true });
}
