/** Keys and settings for other programs, as `gossamer connect` makes them. */

import { ask as request } from './api.js';
import { ask, field, open } from './dialog.js';
import { coded, copyable, el } from './elements.js';
import { rightsFields } from './rights.js';
import { may, mayAnywhere, session, usualFolder } from './session.js';

/** @typedef {{program: string, title: string, help: string, usual: string}} Program `usual` is what the token allows it */
/** @typedef {{fields: [string, string][], script?: ?string, command?: ?string, bundle?: ?string, notes: string[]}} Setup */

/** @type {Program[]} */
const PROGRAMS = [
  { program: 'aws', title: 'aws and other S3 programs', help: 'An endpoint, an access key and its secret.', usual: 'everything' },
  { program: 'rclone', title: 'rclone', help: 'Copies, syncs and mounts folders.', usual: 'everything' },
  { program: 'restic', title: 'restic', help: 'Makes encrypted backups.', usual: 'the bucket restic/' },
  { program: 'home-assistant', title: 'Home Assistant', help: 'Uses the cluster as its MQTT broker.', usual: 'all topics' },
];

/** @param {HTMLElement} main */
export function show(main) {
  const offered = PROGRAMS.filter(({ program }) => program !== 'home-assistant' || mayAnywhere('own'));
  main.append(el('section', { 'aria-labelledby': 'connect' },
    el('div.heading', {}, el('h2', { id: 'connect' }, 'Connect a program')),
    el('p.soft', {}, 'Each program gets a key of its own, which can be revoked without affecting the others.'),
    el('ul.lines', {},
      line('Phones and apps (WebDAV)', 'A password for an app that backs up photos, or syncs notes and files.', connectApp),
      line('Network drive (SMB)', 'A password for the shares, in Explorer, Finder and on phones.', connectDrive),
      offered.map((one) => line(one.title, one.help, () => connect(one))))));
}

/**
 * @param {string} title
 * @param {string} help
 * @param {() => void} onclick
 * @returns {HTMLElement}
 */
function line(title, help, onclick) {
  return el('li', {}, el('div', {}, el('b', {}, title), el('p.soft', {}, help)),
    el('button', { type: 'button', 'aria-label': `Connect ${title}`, onclick }, 'Connect'));
}

/** @returns {HTMLInputElement} */
function personInput() {
  return el('input', { required: true, value: session.name, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' });
}

function connectApp() {
  const person = personInput();
  /** @type {HTMLInputElement} */
  const device = el('input', { maxlength: '100', autocomplete: 'off' });
  const { dialog } = ask({
    title: 'Connect a phone or an app', button: 'Make the password',
    content: [
      el('p', {}, 'Each device gets a password of its own. It opens WebDAV, with that person’s rights.'),
      may('own', '/') && field('Person', person, 'As under People.'),
      field('Device or app', device, 'Helps you to identify the password later.'),
    ],
    act: async () => {
      const setup = await request('POST', '/api/connect/webdav', { person: person.value.trim(), device: device.value.trim() });
      dialog.close();
      showSettings('WebDAV', { ...setup, fields: withAddress(setup.fields) });
    },
  });
}

/**
 * A cluster that serves no other machine knows no address of its own.
 * @param {[string, string][]} fields
 * @returns {[string, string][]}
 */
function withAddress(fields) {
  return fields.some(([label]) => label === 'Address') ? fields : [['Address', new URL('dav/', document.baseURI).href], ...fields];
}

function connectDrive() {
  const person = personInput();
  /** @type {HTMLInputElement} */
  const replace = el('input', { type: 'checkbox' });
  const { dialog } = ask({
    title: 'Connect a network drive', button: 'Make the password',
    content: [
      el('p', {}, 'A person has one password for all devices. It opens the shares, with that person’s rights.'),
      may('own', '/') && field('Person', person, 'As under People.'),
      el('label.check', {}, replace, 'Replace the current password. All its devices are disconnected, and need the new one'),
    ],
    act: async () => {
      const setup = await request('POST', '/api/connect/smb', { person: person.value.trim(), replace: replace.checked });
      dialog.close();
      showSettings('a network drive', setup);
    },
  });
}

/** @param {Program} chosen */
function connect({ program, title, usual }) {
  const usesFiles = program !== 'home-assistant';
  const { fields, value } = rightsFields(usualFolder());
  const limits = el('fieldset', { disabled: true, hidden: true }, fields);
  /** @type {HTMLInputElement} */
  const limited = el('input', { type: 'checkbox', onchange: () => Object.assign(limits, { disabled: !limited.checked, hidden: !limited.checked }) });
  const { dialog } = ask({
    title: `Connect ${title}`, button: 'Make the key',
    content: [
      el('p', {}, usesFiles && !session.is_owner ? 'The program gets the same rights as you.' : `The program gets a key for ${usual}.`),
      usesFiles && mayAnywhere('own') && [el('label.check', {}, limited, 'Choose its rights instead'), limits],
    ],
    act: async () => {
      const setup = await request('POST', '/api/connect', { program, rights: limited.checked ? value() : null });
      dialog.close();
      showSettings(title, setup);
    },
  });
}

/**
 * @param {string} program
 * @param {Setup} setup
 */
function showSettings(program, { fields, script, command, bundle, notes }) {
  const content = el('div.setup', {},
    el('p', {}, 'The secret is shown only once.'),
    fields.map(([label, text]) => el('div.field', {}, el('b', {}, label), copyable(text, label))),
    bundle && el('p', {}, el('a.button', { href: `data:application/x-pem-file,${encodeURIComponent(bundle)}`, download: 'gossamer.pem' }, 'Download the CA certificate file')),
    script && [el('p', {}, coded(`Or paste these lines into a shell, and then run \`${command}\`:`)), copyable(`${script}\n`, 'Lines for a shell')],
    notes.map((note) => el('p.soft', {}, coded(note))));
  open(`Settings for ${program}`, content, { secret: true });
}
