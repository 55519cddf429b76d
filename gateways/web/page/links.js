/** Links with which somebody without a key opens a file or folder, or uploads into a folder, until a date. */

import { ask as request } from './api.js';
import { actionButton } from './button.js';
import { ask, field, open } from './dialog.js';
import { copyable, el } from './elements.js';
import { bytes, counted, last, moment, second } from './format.js';
import { homeAddress } from './health.js';
import { LiveSection } from './live.js';
import { qrCode } from './qr.js';
import { may, mayAnywhere, session } from './session.js';

const DAY_MS = 86_400_000;

const SPANS = [[1, 'a day'], [7, 'a week'], [30, 'a month'], [365, 'a year']];

const GIB = 2 ** 30;

/** Pause between two requests for the list, in ms. The cluster reads all keys for it. */
const EVERY_MS = 15_000;

/**
 * Whether the user can make a link to a file or folder. A person has to read and write there, and any other key to own it.
 * @param {string} name
 */
export function mayLink(name) {
  return may('own', name) || (session.has_password && may('read', name) && may('write', name));
}

/** Whether the user can have links. A person keeps those whose place they can no longer write. */
export function mayListLinks() {
  return mayAnywhere('own') || session.has_password;
}

/** Makes a link to a file or folder, and shows it. */
export function linkTo(name) {
  const isFolder = name.endsWith('/');
  const days = el('select', { autofocus: true }, SPANS.map(([value, label]) => el('option', { value, selected: value === 7 }, label)));
  const purpose = el('select', { onchange: () => explain() }, el('option', { value: 'read' }, 'See and download'), el('option', { value: 'upload' }, 'Only upload'));
  const password = el('input', { type: 'password', autocomplete: 'new-password', minlength: 8 });
  const size = el('input', { type: 'number', min: 0.001, step: 'any', value: 10, required: true });
  const files = el('input', { type: 'number', min: 1, value: 10_000, required: true });
  const limit = el('fieldset.limit', {}, field('At most, in GiB', size), field('At most, in files', files));
  const meaning = el('p');
  const explain = () => {
    const what = isFolder ? 'everything in this folder, also what is added later,' : 'this one file';
    limit.hidden = purpose.value !== 'upload';
    limit.disabled = limit.hidden;
    meaning.textContent = limit.hidden
      ? `Anyone with the link can open ${what} without a key, from a device in this network.`
      : 'Anyone with the link can add files to this folder, from a device in this network. They cannot see or replace existing files.';
  };
  explain();
  ask({
    title: `Link to ${last(name)}`, button: 'Make the link',
    content: [meaning, isFolder && field('Guests may', purpose), limit, field('It works for', days),
      field('Password', password, 'Optional, and at least 8 characters. Send the password separately.')],
    act: async (_form, dialog) => {
      const until = Date.now() + Number(days.value) * DAY_MS;
      const upload = limit.hidden ? null : { bytes: Math.round(Number(size.value) * GIB), files: Number(files.value) };
      const terms = { name, until_ms: until, password: password.value || null, upload };
      const made = await request('POST', '/api/links', { ...terms, base: homeAddress() });
      dialog.close();
      showLink(made, until);
    },
  });
}

/**
 * @param {{url: string, qr: any, until_ms: number}} link
 * @param {number} wanted the end that was asked for
 */
function showLink({ url, qr, until_ms: until }, wanted) {
  const address = copyable(homeAddress() + url, 'Link');
  open('The link is ready', el('div', {},
    el('p', {}, `Send this to whoever needs it. It works until ${moment(until)}${until < wanted ? ', when your own access ends' : ''}.`),
    address,
    el('p', {}, 'Copy it now: the address is shown only once.'),
    qr && qrCode(qr, 'The link as a QR code'),
    el('p.soft', {}, 'To end it earlier, choose “Links” above the files.')), { secret: true });
  address.querySelector('input').focus();
}

/**
 * Where a link leads, and on which terms. Its key is the beginning of the secret part of its address.
 * @param {Record<string, any>} link as `/api/links` lists it
 * @returns {HTMLElement}
 */
export function describeLink(link) {
  const { key, name, created_ms: created, until_ms: until, asleep, gone, suspended, maker, limit, used } = link;
  const terms = [name, !limit && 'for reading', until && `until ${moment(until)}`, link.has_password && 'with a password'];
  const origin = [created && `on ${second(created)}`, maker && `by ${maker}`].filter(Boolean).join(' ');
  return el('div', {}, el('b', {}, last(name)),
    el('p.soft', {}, terms.filter(Boolean).join(' · ')),
    limit && el('p.soft', {}, `For uploads: ${bytes(used.bytes)} of ${bytes(limit.bytes)}, ${used.files} of ${counted(limit.files, 'file')}.`),
    el('p.soft', {}, origin && `Made ${origin}. `, 'Its address contains ', el('code', {}, key), '.'),
    suspended && el('p.soft', {}, `Suspended: ${maker ?? 'its maker'} no longer has the rights for this.`),
    asleep && el('p.soft', {}, 'Asleep: its file was deleted or moved. It works again if that file comes back.'),
    gone && el('p.soft', {}, name.endsWith('/') ? 'This folder is gone. The link will open the next one of this name.' : 'This file is gone.'));
}

/** Shows the links that have not ended. */
export function links() {
  const ended = async () => {
    await list.refresh();
    dialog.querySelector('button').focus();
  };
  const line = (link) => el('li', {}, describeLink(link),
    actionButton('End', async () => (await askToEnd(link)) && ended(), { name: `End the link to ${last(link.name)}, ${link.key}` }));
  const none = 'There are none. “Get a link” in the menu of a file or folder makes one.';
  const draw = (all) => el('ul.lines', {}, all.length ? all.map(line) : el('li', {}, none));
  const list = new LiveSection('/api/links', draw, { everyMs: EVERY_MS });
  const dialog = open('Links to files', list.element, { closed: () => list.stop() });
}

/**
 * @param {Record<string, any>} link
 * @returns {Promise<boolean>} whether the user has agreed
 */
async function askToEnd(link) {
  let isAgreed = false;
  const { dialog } = ask({
    title: 'End this link?', button: 'End the link', danger: true,
    content: [describeLink(link), el('p', {}, 'Its address stops working for good. The files stay.')],
    act: async () => {
      isAgreed = true;
      await request('DELETE', `/api/links/${encodeURIComponent(link.key)}`);
    },
  });
  await new Promise((resolve) => dialog.addEventListener('close', resolve));
  return isAgreed;
}
