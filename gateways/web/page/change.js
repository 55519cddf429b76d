/** Renames, moves and deletes files and folders, after asking the user. */

import { ask as request, query } from './api.js';
import { offerUndo, prospect, retainedFor } from './deleted.js';
import { ask, field, open } from './dialog.js';
import { el } from './elements.js';
import { bytes, counted, encoded, last, number, parent } from './format.js';

/** Longest wait for a change, in ms: a folder with a million files takes a while to move or delete. */
const CHANGE_MS = 600_000;

/** Maximum number of names in one delete request. A machine accepts at most 8 MB per request, and a name can have a kilobyte. */
const DELETED = 1000;

/** The valid names of a bucket, which is the first folder of each file name. */
const BUCKET = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;

function checkPart(name, where) {
  if (!name || name === '.' || name === '..') throw new Error('Type a name.');
  if (name.includes('/')) throw new Error('A name cannot have a slash in it. “Move” puts things into other folders.');
  if (!where && !BUCKET.test(name)) throw new Error('Folders at the top have names of 3 to 63 small letters, digits, dots and hyphens, such as “photos”.');
}

/** Makes a folder and opens it. A folder at the top exists only while something is in it. */
export function newFolder(prefix) {
  const name = el('input', { required: true, autofocus: true, autocomplete: 'off' });
  ask({
    title: 'New folder', button: 'Make the folder', content: field('Name', name, !prefix && 'At the top, a folder is kept once something is in it.'),
    act: async () => {
      const part = name.value.trim();
      checkPart(part, prefix);
      const path = encoded(`${prefix}${part}/`);
      if (prefix) await request('PUT', `/files/${path}`);
      location.hash = `#/files/${path}`;
    },
  });
}

/**
 * Shows a dialog for a change that may take a while. `act` gets a function that sends its requests, and the dialog. If the dialog is
 * closed, such as with “Cancel”, the machine stops. Some files may be changed by then, so `done` is called whenever the dialog closes after
 * a request.
 */
function change({ act, ...question }, done) {
  let sent = false;
  const asked = ask({
    ...question,
    act: (form, dialog, signal) => act((path, body) => {
      sent = true;
      return request('POST', path, body, { timeout: CHANGE_MS, signal });
    }, dialog),
  });
  asked.dialog.addEventListener('close', () => { if (sent) done(); });
  return asked;
}

/**
 * Whether links and rights are to follow a move. If there are any, it first names them in the dialog, and fails until the user has seen that.
 * @param {string} from
 * @param {string} to
 * @param {HTMLDialogElement} dialog
 * @returns {Promise<boolean>}
 */
async function askAboutRights(from, to, dialog) {
  const move = JSON.stringify([from, to]);
  const asked = dialog.querySelector('.left-behind');
  if (asked?.dataset.move === move) return Boolean(asked.querySelector('input')?.checked);
  asked?.remove();
  const rights = await request('GET', `/api/left-behind${query({ from, to })}`);
  if (!rights.length) return false;
  const names = (some) => [...new Set(some.map((right) => (right.is_link ? `a link to ${last(right.name)}` : right.key)))].join(', ');
  const following = rights.filter((right) => right.can_follow);
  const staying = rights.filter((right) => !right.can_follow);
  const question = el('div.left-behind', {},
    following.length > 0 && el('label', {}, el('input', { type: 'checkbox', checked: true }), ` Keep the access of ${names(following)}`),
    staying.length > 0 && el('p', {}, `${to} exists already, so these get no access to it: ${names(staying)}.`));
  question.dataset.move = move;
  dialog.querySelector('.error').before(question);
  throw new Error(`${last(from)} is shared. Press the button again to go on.`);
}

/** Moves one file or folder, and asks before it replaces another. */
async function relocate(send, from, to, dialog) {
  if (from === to) return;
  const with_rights = await askAboutRights(from, to, dialog);
  try {
    await send('/api/move', { from, to, replace: dialog.dataset.replace === to, with_rights });
    // The user has agreed to one replacement. Among the results of a search, the next file may have the same name.
    delete dialog.dataset.replace;
  } catch (problem) {
    if (problem.kind !== 'exists') throw problem;
    dialog.dataset.replace = to;
    throw new Error(from.endsWith('/')
      ? `The folder ${to} is there already. Press the button again to put everything into it: only files of the same name are replaced.`
      : `${to} is there already, and would be lost. Press the button again to replace it.`);
  }
}

export function rename(item, done) {
  const old = last(item.name);
  const name = el('input', { required: true, autocomplete: 'off', value: old });
  change({
    title: `Rename ${old}`, button: 'Rename', content: field('New name', name),
    act: async (send, dialog) => {
      const where = parent(item.name);
      checkPart(name.value, where);
      await relocate(send, item.name, `${where}${name.value}${item.folder ? '/' : ''}`, dialog);
    },
  }, done);
  name.focus();
  name.setSelectionRange(0, !item.folder && old.lastIndexOf('.') > 0 ? old.lastIndexOf('.') : old.length);
}

export function move(names, prefix, done) {
  const known = el('datalist', { id: 'folders' });
  let listed = null;
  const suggest = async () => {
    const where = parent(`${target.value}x`);
    if (where === listed) return;
    listed = where;
    const { folders } = await request('GET', `/api/files${query({ prefix: where, limit: 200 })}`).catch(() => ({ folders: [] }));
    known.replaceChildren(...folders.map((folder) => el('option', { value: folder.name })));
  };
  const target = el('input', { required: true, autocomplete: 'off', list: 'folders', value: prefix, oninput: suggest, spellcheck: 'false' });
  change({
    title: names.length === 1 ? `Move ${last(names[0])}` : `Move ${counted(names.length, 'thing')}`, button: 'Move',
    content: [field('To the folder', target, 'Such as photos/2026/. A folder that does not exist yet is made.'), known],
    act: async (send, dialog) => {
      const folder = target.value.trim().replace(/^\/+|\/*$/g, '');
      if (!folder) throw new Error('Files have to be in a folder. Type one, such as files/.');
      const left = dialog.left ??= [...names];
      while (left.length) {
        await relocate(send, left[0], `${folder}/${last(left[0])}${left[0].endsWith('/') ? '/' : ''}`, dialog);
        left.shift();
      }
    },
  }, done);
  suggest();
}

/** Deletes after a confirmation. The number of files in folders is filled in when it is known; the user need not wait for it. */
export function remove(items, done) {
  const single = items.length === 1 ? last(items[0].name) : null;
  const sum = el('p', { role: 'status' }, 'Counting the files …');
  const names = items.map((item) => item.name);
  const outlook = el('p.outlook', {});
  const retained = retainedFor(names);
  retained.then((ms) => { outlook.textContent = prospect(ms); });
  // What is written while the question is open stays.
  const asked = request('GET', `/api/retained${query({ name: names[0] })}`).catch(() => ({}));
  let since;
  const linked = [];
  const counting = new AbortController();
  const { dialog, go } = change({
    title: single ? `Delete ${single}?` : `Delete ${number(items.length)} things?`, button: 'Delete', danger: true,
    content: [sum, outlook],
    act: async (send) => {
      // Once deleting has begun, the count would be too low.
      counting.abort();
      for (let start = 0; start < names.length; start += DELETED) {
        const answer = await send('/api/delete', { names: names.slice(start, start + DELETED), counted_at: (await asked).index });
        since ??= answer.since;
        linked.push(...answer.linked_folders);
      }
      if (linked.length) {
        open('Links stay', el('p', {}, `The links to ${[...new Set(linked)].join(', ')} show whatever is stored there later, until they are ended.`));
      }
      if (since && await retained) offerUndo(names, since, done);
    },
  }, done);
  dialog.addEventListener('close', () => counting.abort());
  // The button must not grow over the position of “Cancel” when the number is added to its label.
  go.style.minWidth = '14em';
  count(items, counting.signal).then((total) => {
    sum.textContent = total ? `${counted(total.files, 'file')}, ${bytes(total.bytes)}` : 'All files in there, however many they are.';
    if (total) go.textContent = `Delete ${counted(total.files, 'file')}`;
  });
}

async function count(items, signal) {
  if (items.every((item) => !item.folder || item.files !== undefined)) {
    return items.reduce((sum, item) => ({ files: sum.files + (item.folder ? item.files : 1), bytes: sum.bytes + (item.size ?? item.bytes ?? 0) }), { files: 0, bytes: 0 });
  }
  const folders = items.filter((item) => item.folder);
  const files = items.filter((item) => !item.folder);
  try {
    const totals = await Promise.all(folders.map((folder) => request('GET', `/api/count${query({ name: folder.name })}`, undefined, { signal })));
    return totals.concat(files.map((file) => ({ files: 1, bytes: file.size }))).reduce((one, other) => ({ files: one.files + other.files, bytes: one.bytes + other.bytes }));
  } catch {
    return null;
  }
}
