/**
 * Sends one file, in parts if it is large, and goes on after failures: at the same machine, or with the ticket of the file
 * at another one. A file is never read as a whole: the browser streams slices of it from the disk.
 */

import { ask, Problem, problem, unreachable } from './api.js';
import { encoded } from './format.js';
import { follow, now } from './health.js';

/** Files up to this size are sent in one request. */
const WHOLE_BYTES = 8 * 1024 * 1024;

/** Requests at a time. Browsers open six connections to a machine, and the rest of the page needs some, too. */
const REQUESTS = 3;

/** A request is given up when nothing moves for this long, in ms. */
const STALLED_MS = 20_000;

/** Longest pause between two attempts, in ms. */
const PAUSE_MS = 8000;

const waiting = [];
const running = new Set();
let free = REQUESTS;

/** A machine that did not answer the page in time may only be busy: what has moved within this time, in ms, goes on there. */
const MOVING_MS = 2000;

/** Ends requests to a machine that no longer answers, if another one takes them: without it they would hang until they stall. */
follow(() => {
  if (now.base === null || !now.cluster.takes_uploads) return;
  const since = performance.now() - MOVING_MS;
  for (const request of running) if (request.base !== now.base && request.moved < since) request.abort();
});

async function slot(work) {
  if (free > 0) free -= 1;
  else await new Promise((resolve) => { waiting.push(resolve); });
  try {
    return await work();
  } finally {
    if (waiting.length) waiting.shift()();
    else free += 1;
  }
}

/** Sends a slice of a file. Only XMLHttpRequest says how much of it is on its way. */
function put(item, path, body, headers, moved) {
  return slot(() => new Promise((resolve, reject) => {
    if (item.stop.signal.aborted) return reject(new Problem('stopped', 'stopped'));
    const base = uploadBase(item);
    const request = new XMLHttpRequest();
    const entry = { base, moved: 0, abort: () => request.abort() };
    let timer;
    const alive = () => {
      entry.moved = performance.now();
      clearTimeout(timer);
      timer = setTimeout(entry.abort, STALLED_MS);
    };
    const end = () => {
      clearTimeout(timer);
      running.delete(entry);
      item.stop.signal.removeEventListener('abort', entry.abort);
    };
    request.upload.onprogress = (event) => {
      alive();
      moved(event.loaded);
    };
    request.onload = () => {
      end();
      if (request.status < 300) resolve();
      else reject(problem(request.status, request.responseText));
    };
    request.onerror = request.onabort = () => {
      end();
      reject(item.stop.signal.aborted ? new Problem('stopped', 'stopped') : unreachable(base));
    };
    request.open('PUT', base + path);
    request.setRequestHeader('X-Gossamer', '1');
    if (item.ticket) request.setRequestHeader('X-Gossamer-Ticket', item.ticket);
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    item.stop.signal.addEventListener('abort', entry.abort);
    running.add(entry);
    alive();
    request.send(body);
  }));
}

/**
 * The machine to send to. Another one than that of the page takes only files with a ticket. It gets them only if it takes uploads from
 * here: otherwise the network would see the ticket and the file, and the machine would refuse them.
 */
function uploadBase(item) {
  if (now.base === null || (now.base !== '' && !(item.ticket && now.cluster.takes_uploads))) throw unreachable('');
  return now.base;
}

const call = (item, method, path, body) => ask(method, path, body, { base: uploadBase(item), ticket: item.ticket, signal: item.stop.signal });

/** Stores `item`: `{file, name, replace, ticket, stop, sent, note}`. Tries again for as long as a failure may pass. */
export async function store(item) {
  for (let failures = 0; ; failures += 1) {
    const before = item.sent;
    try {
      if (item.file.size <= WHOLE_BYTES) await whole(item);
      else await inParts(item);
      item.sent = item.file.size;
      return;
    } catch (error) {
      if (item.stop.signal.aborted) throw new Problem('stopped', 'stopped');
      if (!(error instanceof Problem) || !error.passes) throw error;
      await readable(item.file);
      item.note = `${error.message} Trying again.`;
      if (item.sent > before) failures = 0;
    }
    await new Promise((resolve) => { setTimeout(resolve, Math.min(PAUSE_MS, 300 * 2 ** failures)); });
    item.note = '';
  }
}

/** A file that was changed or removed meanwhile fails like a broken connection, and would for ever. */
async function readable(file) {
  try {
    await file.slice(0, 1).arrayBuffer();
  } catch {
    throw new Problem('The file was changed, moved or deleted on this device meanwhile. Choose it again.', 'invalid');
  }
}

/** 16 random bytes in hexadecimal. */
function random() {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

async function whole(item) {
  // If the answer is lost, the next attempt gets it again. Without this, it would be refused because of the file that the first has stored.
  item.operation ??= random();
  const headers = { 'X-Gossamer-Modified': item.file.lastModified, 'X-Gossamer-Operation': item.operation };
  if (!item.replace) headers['If-None-Match'] = '*';
  await put(item, `/files/${encoded(item.name)}`, item.file, headers, (loaded) => { item.sent = Math.min(loaded, item.file.size); });
}

async function inParts(item) {
  const { file, name } = item;
  const upload = item.upload ??= await begin(item);
  const path = `/api/uploads/${encodeURIComponent(upload.id)}`;
  const question = `?name=${encodeURIComponent(name)}`;
  const count = Math.ceil(file.size / upload.part_bytes);
  const size = (part) => Math.min(file.size, part * upload.part_bytes) - (part - 1) * upload.part_bytes;
  const moving = new Map();
  const tally = () => { item.sent = [...upload.done].reduce((sum, part) => sum + size(part), 0) + [...moving.values()].reduce((sum, sent) => sum + sent, 0); };
  try {
    if (!upload.done) upload.done = new Set((await call(item, 'GET', path + question)).parts);
    const missing = Array.from({ length: count }, (_, index) => index + 1).filter((part) => !upload.done.has(part));
    const lane = async () => {
      for (let part; (part = missing.shift()) !== undefined;) {
        const start = (part - 1) * upload.part_bytes;
        try {
          await put(item, `${path}/${part}${question}`, file.slice(start, start + size(part)), {}, (loaded) => {
            moving.set(part, Math.min(loaded, size(part)));
            tally();
          });
          upload.done.add(part);
        } catch (error) {
          missing.length = 0;
          throw error;
        } finally {
          moving.delete(part);
          tally();
        }
      }
    };
    const lanes = await Promise.allSettled(Array.from({ length: REQUESTS }, lane));
    const failed = lanes.find(({ status }) => status === 'rejected');
    if (failed) throw failed.reason;
    await call(item, 'POST', `${path}/complete${question}`, { parts: count });
    forget(item);
  } catch (error) {
    // The cluster no longer knows the upload, or not all of its parts: ask what is there, and once begin anew.
    if (error.kind !== 'missing' || item.asked > 2) throw error;
    item.asked = (item.asked ?? 0) + 1;
    upload.done = null;
    if (item.asked === 2) {
      forget(item);
      item.upload = null;
    }
    throw new Problem('Some parts have to be sent again.', 'busy');
  }
}

/** Where the id of an upload is kept, so that the same file, chosen again after a reload, goes on where it was. An upload that
 * replaces a file goes on only if the user chooses to replace it again, because another file may be there by then. */
const memory = ({ file, name, replace }) => `upload${replace ? ' replacing' : ''} ${file.size} ${file.lastModified} ${name}`;

function forget(item) {
  localStorage.removeItem(memory(item));
}

/** Frees the parts of an upload that was stopped. */
export async function abandon(item) {
  if (!item.upload) return;
  forget(item);
  const path = `/api/uploads/${encodeURIComponent(item.upload.id)}?name=${encodeURIComponent(item.name)}`;
  try {
    await ask('DELETE', path, undefined, { base: uploadBase(item), ticket: item.ticket });
  } catch { /* the cluster drops them by itself */ }
}

async function begin(item) {
  const { file, name, replace } = item;
  const kept = JSON.parse(localStorage.getItem(memory(item)) ?? 'null');
  if (kept) return { ...kept, done: null };
  // The cluster takes no time before 1970 from a browser.
  const modified = file.lastModified < 0 ? null : file.lastModified;
  const { upload, part_bytes, ticket } = await call(item, 'POST', '/api/uploads', { name, size: file.size, modified_ms: modified, replace: Boolean(replace) });
  item.ticket = ticket ?? item.ticket;
  localStorage.setItem(memory(item), JSON.stringify({ id: upload, part_bytes }));
  return { id: upload, part_bytes, done: new Set() };
}
