/** The upload queue: a few files are stored at a time, and the others wait. The results are shown in a corner of the page. */

import { ask, Problem, query } from './api.js';
import { last, parent } from './format.js';
import { abandon, store } from './send.js';
import { onSignOut } from './session.js';
import { draw, reveal } from './tray.js';

/** How many files are uploaded at a time. This speeds up small files; the parts of large ones share the same connections anyway. */
const FILES = 3;

/** Maximum number of names in one request for tickets. */
const TICKETS = 1000;

/** How many other names a file tries before the user is asked again. */
const OTHER_NAMES = 20;

const PARTS_GONE_MS = 1500;

const NO_TOTALS = { unit: 'file', into: '', renamed: '', stored: 0, storedBytes: 0, count: 0, bytes: 0 };

/**
 * `waiting`, `active`, `failed` and `there` (a file of that name exists) hold items; for stored items only totals are kept. `unit` is the
 * word for an item, which is not “file” if an empty folder is among them. `into` is the folder that all go into; empty if there are
 * several. `renamed` is the last name under which a file was stored beside another.
 */
export const uploads = { waiting: [], active: new Set(), failed: new Set(), there: new Set(), ...NO_TOTALS, began: 0 };

const listeners = new Set();
const idleListeners = new Set();
const fresh = new Set();
/** Is aborted, and replaced, when the user stops the uploads. That also reaches dropped folders that are still being read. */
let stopping = new AbortController();
let announced = null;
let hasTickets = true;

/** @type {Map<string, Promise<number>>} the last number that was given to each name: phones call all their pictures `image.jpg` */
const numbers = new Map();

/** Calls `listener` with the folders into which files were stored, at most each second. */
export function whenStored(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Calls `listener` whenever the last running upload has ended. */
export function whenIdle(listener) {
  idleListeners.add(listener);
}

function announce(name) {
  fresh.add(parent(name));
  announced ??= setTimeout(() => {
    announced = null;
    const folders = new Set(fresh);
    fresh.clear();
    for (const listener of listeners) listener(folders);
  }, 1000);
}

/**
 * Stores what was dropped or picked together below a folder. It comes in batches of files and empty folders: `{file, path}`, or
 * `{path, error}` for one that the browser cannot read.
 */
export async function add(batches, target) {
  const { signal } = stopping;
  // `open` counts its items that are waiting or active, and `answer` is what the user has decided for all its names that are taken.
  const drop = { target, open: 0, isRead: false, answer: null };
  reveal();
  for await (const batch of batches) {
    if (signal.aborted) break;
    addBatch(batch, drop);
  }
  drop.isRead = true;
  draw();
}

/** Continues the unfinished upload of `name` with this file. */
export function resume(file, name) {
  add([[{ file, path: last(name) }]], parent(name));
}

function addBatch(chosen, drop) {
  const { target } = drop;
  // The state of a paired folder belongs to one laptop.
  const files = chosen.filter(({ path }) => !/(^|\/)\.gossamer-pair[. ]*\//iu.test(path));
  if (!files.length) return;
  if (idle() && !uploads.failed.size && !uploads.there.size) Object.assign(uploads, NO_TOTALS, { into: target });
  if (uploads.into !== target) uploads.into = '';
  if (idle()) uploads.began = performance.now() - 1;
  const items = files.map(({ file, path, error }) => ({ file, drop, name: target + path, error, sent: 0, note: '', stop: new AbortController() }));
  for (const item of items) {
    uploads.count += 1;
    uploads.bytes += item.file?.size ?? 0;
    if (item.name.endsWith('/')) uploads.unit = 'thing';
    if (item.error) uploads.failed.add(item);
  }
  enqueue(items.filter((item) => !item.error));
}

export function idle() {
  return !uploads.waiting.length && !uploads.active.size;
}

/** Whether this tab is sending parts of the upload with this id. */
export function isSending(id) {
  return [...uploads.active].some((item) => item.upload?.id === id);
}

function enqueue(items) {
  for (const item of items) item.drop.open += 1;
  uploads.waiting = uploads.waiting.concat(items);
  tickets(items.filter((item) => !item.isTaken));
  while (uploads.active.size < FILES && uploads.waiting.length) next();
  draw();
}

async function next() {
  const item = uploads.waiting.shift();
  if (!item) return;
  uploads.active.add(item);
  const problem = await storeUnderFreeName(item).then(() => null, (failure) => failure);
  // The user has signed out meanwhile.
  if (!uploads.active.delete(item)) return;
  item.drop.open -= 1;
  if (problem) noteFailure(item, problem);
  else noteStored(item);
  if (uploads.active.size < FILES) next();
  draw();
  if (idle()) numbers.clear();
  announceIdle();
}

/** Waits a moment, because the parts of an upload are removed after its end. */
function announceIdle() {
  if (idle()) for (const listener of idleListeners) setTimeout(listener, PARTS_GONE_MS);
}

function noteStored(item) {
  if (item.wanted) uploads.renamed = item.name;
  uploads.stored += 1;
  uploads.storedBytes += item.file.size;
  announce(item.name);
}

function noteFailure(item, problem) {
  item.error = problem.message;
  item.sent = 0;
  if (problem.kind === 'stopped' || item.stop.signal.aborted) skip([item]);
  else if (problem.kind !== 'exists') uploads.failed.add(item);
  else if (item.drop.answer && !item.isDecided) decide([item], item.drop.answer);
  else uploads.there.add(item);
}

/** A file that is to be kept beside another has that one's name in `wanted`. Its commit replaces nothing, so it may have to try again. */
async function storeUnderFreeName(item) {
  for (let attempt = 1; ; attempt += 1) {
    if (item.isTaken) await takeOtherName(item);
    try {
      return await store(item);
    } catch (problem) {
      if (problem.kind !== 'exists' || !item.wanted || attempt === OTHER_NAMES) throw problem;
      item.isTaken = true;
    }
  }
}

async function takeOtherName(item) {
  await abandon(item);
  if (item.stop.signal.aborted) throw new Problem('stopped', 'stopped');
  const before = numbers.get(item.wanted) ?? Promise.resolve(0);
  const found = before.then((after) => ask('GET', `/api/other-name${query({ name: item.wanted, after: Math.max(after, item.number ?? 0) })}`));
  numbers.set(item.wanted, found.then(({ number }) => number, () => before));
  Object.assign(item, await found, { isTaken: false, ticket: undefined, operation: undefined, upload: null, asked: 0, sent: 0 });
  await tickets([item]);
}

/** Asks for the tickets with which other machines take these files, should this one fail before they were sent. */
async function tickets(items) {
  const { signal } = stopping;
  for (let start = 0; start < items.length && hasTickets && !signal.aborted; start += TICKETS) {
    const some = items.slice(start, start + TICKETS);
    try {
      const names = some.map(({ name }) => name);
      const { tickets: given } = await ask('POST', '/api/tickets', { names, replace: Boolean(some[0].replace) });
      some.forEach((item, index) => { if (item.name === names[index]) item.ticket ??= given[index]; });
    } catch (problem) {
      if (problem.kind === 'missing') hasTickets = false;
    }
  }
}

/** Retries failed uploads or, with `replace`, replaces the files that already exist. */
export function again(items, replace = false) {
  for (const item of items) {
    if (replace) {
      // An upload that was begun as a new file cannot replace one that exists.
      abandon(item);
      Object.assign(item, { name: item.wanted ?? item.name, wanted: undefined, isTaken: false, ticket: undefined, operation: undefined });
    }
    uploads.failed.delete(item);
    uploads.there.delete(item);
    Object.assign(item, { error: '', sent: 0, replace: replace || item.replace, asked: 0, stop: new AbortController() });
  }
  enqueue(items);
}

/** Carries out the user's answer for these items, whose names are taken. */
export function decide(items, answer) {
  for (const item of items) item.isDecided = true;
  if (answer === 'skip') skip(items);
  else if (answer === 'replace') again(items, true);
  else keepBoth(items);
}

/** Stores these uploads under other names, such as `image (2).jpg`. */
function keepBoth(items) {
  for (const item of items) {
    abandon(item);
    Object.assign(item, { wanted: item.wanted ?? item.name, isTaken: true, replace: false });
  }
  again(items);
}

/** Skips these uploads. Stored files of the same name stay as they are. */
export function skip(items) {
  for (const item of items) {
    abandon(item);
    uploads.failed.delete(item);
    uploads.there.delete(item);
    uploads.count -= 1;
    uploads.bytes -= item.file?.size ?? 0;
  }
  draw();
  if (items.length) announceIdle();
}

/** Stops everything that is not stored yet. */
export function stop() {
  stopping.abort();
  stopping = new AbortController();
  const waiting = uploads.waiting.splice(0);
  for (const item of waiting) item.drop.open -= 1;
  skip(waiting);
  for (const item of uploads.active) item.stop.abort();
}

/** Ends and forgets all uploads. Their parts stay, so that they can be resumed. */
export function clear() {
  uploads.waiting = [];
  stop();
  for (const items of [uploads.active, uploads.failed, uploads.there, numbers]) items.clear();
  Object.assign(uploads, NO_TOTALS);
  draw();
}

onSignOut(clear);

addEventListener('beforeunload', (event) => {
  if (idle()) return;
  event.preventDefault();
  event.returnValue = true;
});
