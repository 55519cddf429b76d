/** The screen "Machines": each machine with its disks, and how far files have moved. Administrators see it, and the token changes it. */

import { drawProgress, el } from './elements.js';
import { bytes, span } from './format.js';
import { addMachine } from './join.js';
import { LiveSection } from './live.js';
import { drawAddDiskButton, drawDisks, hasBadDisk } from './machines-disks.js';
import { drawMembershipButtons } from './machines-membership.js';
import { session } from './session.js';

/**
 * @typedef {{
 *   id: number, name: string, address: ?string, version: ?string, is_here: boolean, is_running: boolean, silent_ms: ?number,
 *   problem: ?string, is_far: boolean, is_arbiter: boolean,
 *   rebuild: ?{stored_bytes: number, missing_bytes: number, idle_ms: number},
 *   drain: ?{is_done: boolean, left_bytes: ?number},
 *   disks: import('./machines-disks.js').Disk[],
 * }} Machine
 * @typedef {{
 *   machines: Machine[], is_spread: boolean, rebuild_ms: ?number,
 *   conversion: ?{done_bytes: number, total_bytes: number, left_ms: ?number},
 * }} Machines
 */

const EVERY_MS = 2000;

/** A rebuild that has received nothing for this long is stuck. */
const STUCK_MS = 60_000;

/**
 * @param {HTMLElement} main
 * @param {string} path
 */
export function show(main, path) {
  const refresh = () => live.refresh();
  /** @type {LiveSection} */
  const live = new LiveSection('/api/machines', (all) => drawAll(all, refresh), { everyMs: EVERY_MS });
  const mayAdd = hasToken();
  main.append(el('section', { 'aria-labelledby': 'machines' },
    el('div.heading', {},
      el('h2', { id: 'machines' }, 'Machines and their disks'),
      mayAdd && el('button.primary', { type: 'button', onclick: addMachine }, 'Add a machine')),
    !session.is_owner && el('p.soft', {}, 'To change machines and disks, sign in with the token.'),
    live.element));
  if (path === 'add') {
    history.replaceState(null, '', '#/machines');
    if (mayAdd) addMachine();
  }
  return () => live.stop();
}

/** Whether the user is signed in with the token. A cluster may have none. */
function hasToken() {
  return session.is_owner && !session.open;
}

/**
 * @param {Machines} all
 * @param {() => unknown} refresh
 */
function drawAll(all, refresh) {
  const machines = all.machines.toSorted((one, other) => one.name.localeCompare(other.name, undefined, { numeric: true }));
  const versions = new Set(all.machines.filter((machine) => machine.is_running).map((machine) => machine.version));
  return [
    versions.size > 1 && el('p.soft', {}, 'The machines run different versions. Upgrade the older ones, one at a time.'),
    all.rebuild_ms !== null && el('p', {}, `Missing copies are being rebuilt: about ${span(all.rebuild_ms / 1000)} left.`),
    all.conversion && drawConversion(all.conversion),
    machines.map((machine) => drawMachine(machine, all, refresh)),
  ];
}

/** @param {NonNullable<Machines['conversion']>} conversion */
function drawConversion({ done_bytes: done, total_bytes: total, left_ms: leftMs }) {
  const time = leftMs === null ? '' : ` and about ${span(leftMs / 1000)}`;
  return [
    el('p', {}, `Large files are being rearranged: ${bytes(total - done)}${time} left.`),
    drawProgress('Rearranging large files', done, total),
  ];
}

/**
 * @param {Machine} machine
 * @param {Machines} all
 * @param {() => unknown} refresh
 */
function drawMachine(machine, all, refresh) {
  const [grade, state] = judge(machine);
  const facts = [
    machine.address,
    machine.version && `version ${machine.version}`,
    machine.is_far && 'far replica',
    machine.is_arbiter && 'arbiter, without large files',
    machine.is_here && 'serves this web UI',
  ];
  const mayChangeDisks = hasToken() && machine.is_running;
  return el('section.card', { 'aria-label': machine.name },
    el('div.heading', {}, el('h3', {}, machine.name), el(`span.state.${grade}`, {}, state)),
    el('p.soft', {}, facts.filter(Boolean).join(' · ')),
    machine.problem && el('p.error', {}, machine.problem),
    drawRebuild(machine),
    drawDrain(machine),
    machine.is_running && drawDisks(machine, mayChangeDisks ? refresh : null),
    el('div.buttons', {},
      mayChangeDisks && drawAddDiskButton(machine, refresh),
      session.is_owner && drawMembershipButtons(machine, all, refresh)));
}

/**
 * @param {Machine} machine
 * @returns {['good' | 'warning' | 'bad', string]}
 */
function judge({ problem, is_running: isRunning, silent_ms: silentMs, drain, rebuild, disks }) {
  if (problem) return ['bad', 'Takes no part'];
  if (!isRunning) return ['bad', silentMs === null ? 'Does not answer' : `No answer for ${span(silentMs / 1000)}`];
  if (hasBadDisk(disks)) return ['bad', 'A disk needs attention'];
  if (drain) return ['warning', drain.is_done ? 'Drained' : 'Draining'];
  if (rebuild) return ['warning', 'Rebuilding'];
  return ['good', 'Running'];
}

/** @param {Machine} machine */
function drawRebuild({ name, rebuild }) {
  if (!rebuild) return null;
  const { stored_bytes: stored, missing_bytes: missing, idle_ms: idleMs } = rebuild;
  return [
    el('p', {}, `It has yet to fetch ${bytes(missing)} from the other machines.`),
    drawProgress(`Rebuild of ${name}`, stored, stored + missing),
    idleMs > STUCK_MS && el('p.error', {}, `Nothing has arrived for ${span(idleMs / 1000)}. `, el('a', { href: '#/' }, 'See why')),
  ];
}

/** @param {Machine} machine */
function drawDrain({ drain }) {
  if (!drain) return null;
  if (drain.is_done) return el('p', {}, 'The other machines have its files, so it can be removed.');
  if (drain.left_bytes === null) return el('p', {}, 'It counts what has to move.');
  if (drain.left_bytes === 0) return el('p', {}, 'It waits for one of its disks, which may have more files.');
  return el('p', {}, `${bytes(drain.left_bytes)} have yet to move to the other machines.`);
}
