/** Makes folders, and renames and deletes files and folders, after asking the user. */

import { ask as request, query } from './api.js';
import { offerUndo, prospect, retainedFor } from './deleted.js';
import { ask, field, open } from './dialog.js';
import { el } from './elements.js';
import { bytes, counted, encoded, last, number, parent } from './format.js';
import { forgetHalfMoved } from './half-moved.js';
import { keepParents } from './keep-folders.js';
import { spelledField } from './spelling.js';

/** @typedef {import('./listing.js').Item} Item */
/** @typedef {import('./api.js').Problem} Problem */
/** @typedef {(path: string, body: unknown) => ReturnType<typeof request>} Send */
/** @typedef {{key: string, is_link: boolean, name: string, can_follow: boolean}} Right */

/** Longest wait for a change, in ms: a folder with a million files takes a while to move or delete. */
const CHANGE_MS = 600_000;

/** Maximum number of names in one delete request. A machine accepts at most 8 MB per request, and a name can have a kilobyte. */
const DELETED = 1000;

/** How many requests are sent at a time. Browsers open six connections to a machine. */
const LANES = 4;

/**
 * Runs `each` for all items, a few at a time. After a failure, it begins no more, and fails when the others have ended.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => Promise<unknown>} each
 */
export async function inLanes(items, each) {
  let next = 0;
  const lane = async () => {
    try {
      while (next < items.length) await each(items[next++]);
    } finally {
      next = items.length;
    }
  };
  for (const ended of await Promise.allSettled(Array.from({ length: LANES }, lane))) if (ended.status === 'rejected') throw ended.reason;
}

/**
 * The field for the name of something in the folder `where`.
 * @param {string} where
 * @param {string} label
 * @param {string} value
 * @returns {{element: HTMLElement, input: HTMLInputElement, value: () => Promise<string>}}
 */
function nameField(where, label, value) {
  if (!where) return spelledField('bucket', { label, value, help: 'Top-level folder names are lowercase, without spaces.' });
  const input = el('input', { required: true, autofocus: true, autocomplete: 'off', value });
  const check = async () => {
    const name = input.value === value ? value : input.value.trim();
    if (!name || name === '.' || name === '..') throw new Error('Type a name.');
    if (name.includes('/')) throw new Error('A name cannot have a slash in it. “Move” puts things into other folders.');
    return name;
  };
  return { element: field(label, input), input, value: check };
}

/**
 * Asks for a name, and makes that folder.
 * @param {string} where
 * @param {(folder: string) => void} made
 */
export function askForFolder(where, made) {
  const { element, value } = nameField(where, 'Name', '');
  ask({
    title: 'New folder', button: 'Make the folder', content: element,
    act: async () => {
      const name = `${where}${await value()}/`;
      await request('POST', '/api/folders', { name }).catch((/** @type {Problem} */ problem) => {
        if (where || problem.kind !== 'denied') throw problem;
        throw new Error(`You may not make ${name} at the top: only its owner can. Open one of your folders, and make it there.`);
      });
      made(name);
    },
  });
}

/**
 * Makes a folder and opens it.
 * @param {string} where
 */
export function newFolder(where) {
  askForFolder(where, (folder) => { location.hash = `#/files/${encoded(folder)}`; });
}

/**
 * Shows a dialog for a change that may take a while. `act` gets a function that sends its requests. If the dialog is closed, such as with
 * “Cancel”, the machine stops. Some files may be changed by then, so `done` is called whenever the dialog closes after a request.
 * @param {{title: string, button: string, content: unknown, danger?: boolean, act: (send: Send, dialog: HTMLDialogElement, signal: AbortSignal) => Promise<void>}} question
 * @param {() => void} done
 * @returns {{dialog: HTMLDialogElement, go: HTMLButtonElement}}
 */
export function change({ act, ...question }, done) {
  let sent = false;
  const asked = ask({
    ...question,
    cancellable: true,
    act: (_, dialog, signal) => act((path, body) => {
      sent = true;
      return request('POST', path, body, { timeout: CHANGE_MS, signal });
    }, dialog, signal),
  });
  asked.dialog.addEventListener('close', () => { if (sent) done(); });
  return asked;
}

/**
 * Whether links and rights are to follow these moves. If there are any, it first names them in the dialog, and fails until the user has
 * seen that.
 * @param {{from: string, to: string}[]} moves
 * @param {HTMLDialogElement} dialog
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>}
 */
export async function askAboutRights(moves, dialog, signal) {
  const all = JSON.stringify(moves);
  /** @type {HTMLElement | null} */
  const asked = dialog.querySelector('.left-behind');
  if (asked?.dataset.moves === all) return Boolean(asked.querySelector('input')?.checked);
  asked?.remove();
  /** @type {Right[]} */
  const rights = [];
  await inLanes(moves, async ({ from, to }) => rights.push(...await request('GET', `/api/left-behind${query({ from, to })}`, undefined, { signal })));
  if (!rights.length) return false;
  /** @param {Right[]} some */
  const names = (some) => [...new Set(some.map((right) => (right.is_link ? `a link to ${last(right.name)}` : right.key)))].join(', ');
  const following = rights.filter((right) => right.can_follow);
  const staying = rights.filter((right) => !right.can_follow);
  const question = el('div.left-behind', {},
    following.length > 0 && el('label.check', {}, el('input', { type: 'checkbox', checked: true }), `Keep the access of ${names(following)}`),
    staying.length > 0 && el('p', {}, `A folder of that name exists already, so these get no access to it: ${names(staying)}.`));
  question.dataset.moves = all;
  dialog.querySelector('.error')?.before(question);
  throw new Error(`${moves.length === 1 ? last(moves[0].from) : 'Some of this'} is shared. Press the button again to continue.`);
}

/**
 * Asks before it replaces another file.
 * @param {Item} item
 * @param {() => void} done
 */
export function rename({ name: from, folder }, done) {
  const old = last(from);
  const { element, input, value } = nameField(parent(from), 'New name', old);
  /** The name that is taken. Replacing needs a tick, so that a second press of the button does no harm. */
  let taken = '';
  const replace = el('input', { type: 'checkbox' });
  const question = el('div', {});
  input.addEventListener('input', () => {
    replace.checked = false;
    question.replaceChildren();
  });
  change({
    title: `Rename ${old}`, button: 'Rename', content: [element, question],
    act: async (send, dialog, signal) => {
      const to = `${parent(from)}${await value()}${folder ? '/' : ''}`;
      if (from === to) return;
      const with_rights = await askAboutRights([{ from, to }], dialog, signal);
      await send('/api/move', { from, to, replace: taken === to && replace.checked, with_rights }).catch((/** @type {Problem} */ problem) => {
        if (problem.kind !== 'exists') throw problem;
        taken = to;
        question.replaceChildren(el('label.check', {}, replace, folder ? 'Put everything into that folder' : 'Replace that file'));
        throw new Error(folder ? `The folder ${to} is there already. Its files of the same names would be replaced.` : `${to} is there already, and would be lost.`);
      });
      forgetHalfMoved([from]);
    },
  }, done);
  input.focus();
  input.setSelectionRange(0, !folder && old.lastIndexOf('.') > 0 ? old.lastIndexOf('.') : old.length);
}

/**
 * Deletes after a confirmation. The number of files in folders is filled in when it is known; the user need not wait for it.
 * @param {Item[]} items
 * @param {() => void} done
 */
export function remove(items, done) {
  const single = items.length === 1 ? last(items[0].name) : null;
  const sum = el('p', { role: 'status' }, 'Counting the files …');
  const names = items.map((item) => item.name);
  const outlook = el('p.outlook', {});
  const retained = retainedFor(names);
  retained.then((period) => { outlook.textContent = prospect(period); });
  // What is written while the question is open stays.
  const asked = request('GET', `/api/retained${query({ name: names[0] })}`).catch(() => ({}));
  /** @type {string | undefined} */
  let since;
  /** @type {string[]} */
  const linked = [];
  let files = 0;
  const counting = new AbortController();
  const { dialog, go } = change({
    title: single ? `Delete ${single}?` : `Delete ${number(items.length)} things?`, button: 'Delete', danger: true,
    content: [sum, outlook],
    act: async (send, _, signal) => {
      // Once deleting has begun, the count would be too low.
      counting.abort();
      await keepParents(names, signal);
      forgetHalfMoved(names);
      for (let start = 0; start < names.length; start += DELETED) {
        const answer = await send('/api/delete', { names: names.slice(start, start + DELETED), counted_at: (await asked).index });
        since ??= answer.since;
        files += answer.removed;
        linked.push(...answer.linked_folders);
      }
      if (linked.length) {
        open('Links stay', el('p', {}, `The links to ${[...new Set(linked)].join(', ')} work for whatever is stored there later, until they are ended.`));
      }
      if (since && (await retained).ms) offerUndo({ names, since, files }, done);
    },
  }, done);
  dialog.addEventListener('close', () => counting.abort());
  // The button must not grow over the position of “Cancel” when the number is added to its label.
  go.style.minWidth = '14em';
  count(items, counting.signal).then((total) => {
    sum.textContent = `${counted(total.files, 'file')}, ${bytes(total.bytes)}`;
    if (total.files) go.textContent = `Delete ${counted(total.files, 'file')}`;
  }, () => { sum.textContent = 'This includes all files inside.'; });
}

/**
 * @param {Item[]} items
 * @param {AbortSignal} signal
 */
async function count(items, signal) {
  const total = { files: 0, bytes: 0 };
  await inLanes(items, async ({ name, folder, size }) => {
    const one = folder ? await request('GET', `/api/count${query({ name })}`, undefined, { signal }) : { files: 1, bytes: size };
    total.files += one.files;
    total.bytes += one.bytes;
  });
  return total;
}
