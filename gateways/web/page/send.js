/**
 * Sends one file, in parts if it is large, and retries after failures: at the same machine or, with the file's ticket, at another one. A
 * file is never read as a whole: the browser streams slices of it from the disk.
 */

import { ask, Problem, problem, unreachable, ROOT, usualHeaders } from './api.js';
import { encoded } from './format.js';
import { follow, isAtCluster, now } from './health.js';

/** Files up to this size are sent in one request. */
const WHOLE_BYTES = 8 * 1024 * 1024;

/** Maximum number of concurrent requests. Browsers open six connections to a machine, and the rest of the page needs some, too. */
const REQUESTS = 3;

/** A request is aborted when it makes no progress for this long, in ms. */
const STALLED_MS = 20_000;

/** Longest pause between two attempts, in ms. */
const PAUSE_MS = 8000;

const waiting = [];
const running = new Set();
let free = REQUESTS;

/** A machine that missed a poll may only be busy, so a request that has made progress within this time, in ms, is left running. */
const MOVING_MS = 2000;

/**
 * Aborts requests to a machine that no longer answers, if another one can take them. Otherwise they would hang until `STALLED_MS` is over.
 */
follow(() => {
  if (now.base === null ? !isAtCluster() : !now.cluster.takes_uploads) return;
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

/** Sends a slice of a file. Only XMLHttpRequest reports the progress of an upload. */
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
    request.open('PUT', (base || ROOT) + path);
    if (item.ticket) request.setRequestHeader('X-Gossamer-Ticket', item.ticket);
    for (const [name, value] of Object.entries({ ...usualHeaders(base), ...headers })) request.setRequestHeader(name, value);
    item.stop.signal.addEventListener('abort', entry.abort);
    running.add(entry);
    alive();
    request.send(body);
  }));
}

/**
 * The base URL of the machine to send to. A machine other than the page's own is used only if the file has a ticket and that machine
 * accepts uploads from this browser. Otherwise the network would see the ticket and the file, and the machine would refuse them.
 */
function uploadBase(item) {
  if (now.base === null || (now.base !== '' && !(item.ticket && now.cluster.takes_uploads))) throw unreachable('');
  return now.base;
}

const call = (item, method, path, body) => ask(method, path, body, { base: uploadBase(item), ticket: item.ticket, signal: item.stop.signal });

/** Stores `item`: `{file, name, replace, ticket, stop, sent, note}`. Retries for as long as the failures are temporary. */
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

/**
 * Throws if the file was changed or removed meanwhile. Sending such a file fails like a broken connection, and would be retried for ever.
 */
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
  // With an operation id, a retry gets the first attempt's answer. Without one, it would be refused because the file exists by then.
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
    // The cluster has lost the upload or some of its parts. First ask which parts it has; if that does not help, start over once.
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

/**
 * The storage key for an upload's id, so that the same file, chosen again after a reload, resumes where it stopped. An upload that replaces
 * a file resumes only if the user chooses to replace it again, because another file may be there by then.
 */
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
  // The cluster accepts no modification time before 1970 from a browser.
  const modified = file.lastModified < 0 ? null : file.lastModified;
  const { upload, part_bytes, ticket } = await call(item, 'POST', '/api/uploads', { name, size: file.size, modified_ms: modified, replace: Boolean(replace) });
  item.ticket = ticket ?? item.ticket;
  localStorage.setItem(memory(item), JSON.stringify({ id: upload, part_bytes }));
  return { id: upload, part_bytes, done: new Set() };
}
