/**
 * Sends one file, in parts if it is large, and retries after failures: at the same machine or, with the file's ticket, at another one. A
 * file is never read as a whole: the browser streams slices of it from the disk.
 */

import { ask, Problem, problem, unreachable, ROOT, usualHeaders } from './api.js';
import { blake3 } from './blake3.js';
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

/** Sends a slice of a file, and returns the answer. Only XMLHttpRequest reports the progress of an upload. */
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
      if (request.status < 300) resolve(request.responseText);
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
    await pause(Math.min(PAUSE_MS, 300 * 2 ** failures), item.stop.signal);
    item.note = '';
  }
}

/** Waits this long, or until the upload is stopped. */
function pause(ms, signal) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', end);
  });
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

/** The address of a step of the item's upload. */
const makePath = ({ upload, name }, step = '') => `/api/uploads/${encodeURIComponent(upload.id)}${step}?name=${encodeURIComponent(name)}`;

const slicePart = ({ file, upload }, part) => file.slice((part - 1) * upload.partBytes, part * upload.partBytes);

/** The cluster accepts no modification time before 1970 from a browser. */
const findModified = ({ lastModified }) => (lastModified < 0 ? null : lastModified);

/**
 * `item.upload` is `{id, partBytes, hashes, isOwn}`. `hashes` has those of the stored parts by their numbers, and is null until these are
 * compared with the file. One that was found on the cluster is not the item's own before that.
 */
async function inParts(item) {
  item.upload ??= await begin(item);
  try {
    item.upload.hashes ??= await compareParts(item);
    if (!item.upload.hashes) {
      // It is the upload of another file, which somebody may still want to finish.
      Object.assign(item, { upload: null, beginsAnew: true, sent: 0 });
      item.upload = await begin(item);
    }
    item.upload.isOwn = true;
    const parts = Array.from({ length: Math.ceil(item.file.size / item.upload.partBytes) }, (_, index) => index + 1);
    await sendParts(item, parts.filter((part) => !item.upload.hashes.has(part)));
    // With the digest, the cluster refuses parts that another tab has put in place of these.
    const digest = await blake3(new Blob(parts.map((part) => item.upload.hashes.get(part))));
    await call(item, 'POST', makePath(item, '/complete'), { parts: parts.length, digest, modified_ms: findModified(item.file) });
  } catch (error) {
    // The cluster has lost the upload or some of its parts. First ask which parts it has; if that does not help, start over once.
    if (error.kind !== 'missing' || !item.upload || item.asked > 2) throw error;
    item.asked = (item.asked ?? 0) + 1;
    item.upload.hashes = null;
    if (item.asked === 2) Object.assign(item, { upload: null, beginsAnew: true });
    throw new Problem('Some parts have to be sent again.', 'busy');
  }
}

/** Returns the hashes of the stored parts, or null if one of them is not that of the file. */
async function compareParts(item) {
  const { parts, hashes = [] } = await call(item, 'GET', makePath(item));
  item.note = 'Checking what was sent before …';
  try {
    for (const [index, part] of parts.entries()) {
      item.stop.signal.throwIfAborted();
      if (await blake3(slicePart(item, part)) !== hashes[index]) return null;
    }
  } finally {
    item.note = '';
  }
  return new Map(parts.map((part, index) => [part, hashes[index]]));
}

async function sendParts(item, missing) {
  const moving = new Map();
  let stored = missing.reduce((rest, part) => rest - slicePart(item, part).size, item.file.size);
  const tally = () => { item.sent = [...moving.values()].reduce((sum, sent) => sum + sent, stored); };
  const lane = async () => {
    for (let part; (part = missing.shift()) !== undefined;) {
      const content = slicePart(item, part);
      try {
        const answer = await put(item, makePath(item, `/${part}`), content, {}, (loaded) => {
          moving.set(part, Math.min(loaded, content.size));
          tally();
        });
        // A machine of release 0.4.0 answers without the hash.
        item.upload.hashes.set(part, answer ? JSON.parse(answer).hash : await blake3(content));
        stored += content.size;
      } catch (error) {
        missing.length = 0;
        throw error;
      } finally {
        moving.delete(part);
        tally();
      }
    }
  };
  tally();
  const lanes = await Promise.allSettled(Array.from({ length: REQUESTS }, lane));
  const failed = lanes.find(({ status }) => status === 'rejected');
  if (failed) throw failed.reason;
}

/** Frees the parts of an upload that was stopped. */
export async function abandon(item) {
  const path = item.upload?.isOwn && makePath(item);
  item.upload = null;
  if (!path) return;
  try {
    await ask('DELETE', path, undefined, { base: uploadBase(item), ticket: item.ticket });
  } catch { /* it stays among the unfinished uploads */ }
}

/** Begins an upload, or finds an unfinished one of the same name and size. */
async function begin(item) {
  const { file, name } = item;
  const request = { name, size: file.size, modified_ms: findModified(file), replace: Boolean(item.replace), resume: !item.beginsAnew };
  const { upload, part_bytes, ticket, is_resumed } = await call(item, 'POST', '/api/uploads', request);
  item.ticket = ticket ?? item.ticket;
  item.beginsAnew = false;
  return { id: upload, partBytes: part_bytes, hashes: is_resumed ? null : new Map(), isOwn: !is_resumed };
}
