/**
 * Polls the state of the cluster each second. If the machine that served this page does not answer, the page asks the other machines that
 * the last answer named. It returns to the first machine as soon as that answers again.
 */

import { ask, ROOT } from './api.js';

const EVERY_MS = 1000;

/** A hidden tab needs the state only for its title and icon, and to move its uploads away from a dead machine. */
const HIDDEN_EVERY_MS = 15_000;

/** The usual wait for one machine, in ms: a dead one has to show within 3 s. */
const ANSWER_MS = 1500;

/** Longest wait for a machine that is slow, or whose answers queue behind uploads, in ms. */
const SLOW_ANSWER_MS = 8000;

/** The part of a longer wait that remains after each quick answer. */
const PATIENCE_DECAY = 0.8;

/** For how long rates are averaged, in ms: machines report about every second. */
const RATE_MS = 6000;

/** The latest state. `base` is the address of the machine that answers: '' for the one that served this page, null if none answers. */
export const now = { cluster: null, base: '', home: null };

const listeners = new Set();
const counters = new Map();
let homeIsBack = false;
let counted = '';
/** The present wait for one machine, in ms. It follows the time that the machine of this page has lately needed. */
let patienceMs = ANSWER_MS;
/** The one request to that machine that may outlast its poll. */
let lingering = null;

/** Calls `listener` after each poll, answered or not; returns a function that unsubscribes it. */
export function follow(listener) {
  listeners.add(listener);
  if (now.cluster) listener();
  return () => listeners.delete(listener);
}

/** Starts polling, and never ends. */
export async function start() {
  for (;;) {
    const began = performance.now();
    await look();
    for (const listener of listeners) {
      try {
        listener();
      } catch (error) {
        // A fault of one screen must not end the polling, on which the headline and the uploads depend.
        reportError(error);
      }
    }
    await pause(document.hidden ? HIDDEN_EVERY_MS : Math.max(100, began + EVERY_MS - performance.now()));
  }
}

/** Waits this long, or until the tab is shown or hidden. */
function pause(ms) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    document.addEventListener('visibilitychange', end);
  });
}

async function request(base, timeout) {
  const began = performance.now();
  const cluster = await ask('GET', '/api/cluster', undefined, { base, timeout });
  if (base === '') {
    const needed = 2 * (performance.now() - began);
    patienceMs = Math.min(SLOW_ANSWER_MS, Math.max(ANSWER_MS, needed, PATIENCE_DECAY * patienceMs));
  }
  return { base, cluster };
}

/** Asks one machine. Only a late answer tells a slow machine from a dead one, so that of this page gets the time for it. */
function question(base) {
  if (base !== '') return request(base, patienceMs);
  const answers = lingering ? [request('', patienceMs)] : [];
  lingering ??= request('', SLOW_ANSWER_MS).finally(() => { lingering = null; });
  const late = new Promise((_, reject) => { setTimeout(reject, patienceMs); });
  return Promise.race([Promise.any([lingering, ...answers]), late]);
}

async function look() {
  if (homeIsBack) now.base = '';
  homeIsBack = false;
  if (now.base !== '') question('').then(() => { homeIsBack = true; }, () => {});
  let found = await question(now.base ?? '').catch(() => null);
  if (!found) {
    const others = (now.cluster?.machines ?? []).filter((machine) => machine.http && machine.id !== now.home);
    // The page's own machine may only have been slow. It is then among the others under its address, and must not lose its name to that.
    const answers = ['', ...others.map((machine) => machine.http.replace(/\/$/, ''))].map(question);
    // Uploads can continue only at a machine that accepts them from this browser, so such a machine is preferred.
    const takers = answers.map((answer) => answer.then((one) => (one.base === '' || one.cluster.takes_uploads ? one : Promise.reject(new Error('takes no uploads')))));
    found = await Promise.any(takers).catch(() => Promise.any(answers)).catch(() => null);
  }
  now.base = found ? found.base : null;
  if (!found) return;
  if (found.base !== counted) counters.clear();
  counted = found.base;
  now.cluster = found.cluster;
  // A machine with an older program sends no labels.
  for (const machine of found.cluster.machines) machine.label ??= machine.name ?? machine.address ?? 'not heard yet';
  if (found.base === '') now.home = found.cluster.self ?? byAddress(found.cluster);
  for (const machine of found.cluster.machines) count(machine);
}

/**
 * Whether the page was opened by a name or the floating address of the cluster, which moves to another machine by itself.
 * @returns {boolean}
 */
export function isAtCluster() {
  return (now.cluster?.urls ?? []).some((url) => new URL(url).host === location.host);
}

function byAddress(cluster) {
  return cluster.machines.find((machine) => machine.http && new URL(machine.http).host === location.host)?.id ?? null;
}

function count({ id, load }) {
  if (!load) return;
  const samples = counters.get(id) ?? [];
  const at = performance.now();
  const before = samples.at(-1);
  if (before && before.load.reads > load.reads) samples.length = 0;
  samples.push({ at, load });
  while (samples.length > 2 && at - samples[0].at > RATE_MS) samples.shift();
  counters.set(id, samples);
}

/** A machine's rates per second: `requests`, `bytes`, and the `received` part of those bytes. Null until there are two samples. */
export function rate(id) {
  const samples = counters.get(id) ?? [];
  if (samples.length < 2) return null;
  const [first, latest] = [samples[0], samples.at(-1)];
  const seconds = (latest.at - first.at) / 1000;
  const grown = (...fields) => Math.max(0, fields.reduce((sum, field) => sum + ((latest.load[field] ?? 0) - (first.load[field] ?? 0)), 0) / seconds);
  return { requests: grown('reads', 'writes'), bytes: grown('bytes_in', 'bytes_out'), received: grown('bytes_in') };
}

/** The address of this page, as others in the network know it. */
export function homeAddress() {
  if (now.cluster?.public_url) return now.cluster.public_url.slice(0, -1);
  const local = /^(localhost|127\.|\[::1\])/.test(location.host);
  if (local && now.cluster?.urls?.length) return now.cluster.urls[0];
  const machines = now.cluster?.machines ?? [];
  const home = machines.find((machine) => machine.id === now.home && machine.http) ?? machines.find((machine) => machine.alive && machine.http);
  return local && home ? home.http.replace(/\/$/, '') : location.origin + ROOT;
}
