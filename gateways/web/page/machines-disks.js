/** The disks of one machine: their table, and adding, retiring and giving up one. The machine itself checks the paths. */

import { ask as request } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { ask, awaitUnlessLeft, field } from './dialog.js';
import { coded, el } from './elements.js';
import { bytes } from './format.js';
import { drawTable } from './table.js';

/**
 * @typedef {import('./machines.js').Machine} Machine
 * @typedef {{
 *   path: ?string, is_data_folder: boolean, state: string, why: ?string, large_bytes: number, free_bytes: number, total_bytes: number,
 * }} Disk
 * @typedef {'add' | 'retire' | 'give_up'} Change
 */

/**
 * The grade and the words for each state.
 * @type {Record<string, [string, string]>}
 */
const STATES = {
  working: ['good', 'Working'],
  'small-files': ['good', 'Small files only'],
  opening: ['warning', 'Opening'],
  leaving: ['warning', 'Being emptied'],
  full: ['bad', 'Full'],
  absent: ['bad', 'Not found'],
  locked: ['bad', 'Locked'],
  hanging: ['bad', 'Does not answer'],
  failed: ['bad', 'Failed'],
};

/** @param {Disk[]} disks */
export function hasBadDisk(disks) {
  return disks.some(({ state }) => STATES[state]?.[0] === 'bad');
}

/**
 * @param {Machine} machine
 * @param {?(() => unknown)} refresh null if the user cannot change the disks
 */
export function drawDisks(machine, refresh) {
  const headings = ['Disk', 'State', 'Space'];
  /** @param {Disk} disk */
  const describe = (disk) => [nameDisk(disk), drawState(disk), drawSpace(disk)];
  return drawTable({
    label: `Disks of ${machine.name}`,
    headings: refresh ? [...headings, ''] : headings,
    items: machine.disks,
    cells: (disk) => (refresh ? [...describe(disk), drawButtons(machine, disk, refresh)] : describe(disk)),
    empty: 'It has not reported its disks.',
  });
}

/** @param {Disk} disk */
function nameDisk({ path, is_data_folder: isDataFolder }) {
  if (path === null) return 'Data folder';
  return isDataFolder ? `${path} (data folder)` : path;
}

/** @param {Disk} disk */
function drawState({ state, why, large_bytes: left }) {
  const [grade, words] = STATES[state] ?? ['warning', state];
  return el('div', {},
    el(`span.state.${grade}`, {}, words),
    state === 'leaving' && el('p.soft', {}, `${bytes(left)} left to move`),
    why && el('p.soft', {}, coded(why)));
}

/** @param {Disk} disk */
function drawSpace(disk) {
  const { state, free_bytes: free, total_bytes: total } = disk;
  if (total === 0 || state === 'absent' || state === 'locked') return null;
  return el('div', {},
    el('meter', { 'aria-label': `Space used on ${nameDisk(disk)}`, max: total, value: total - free }),
    el('p.soft', {}, `${bytes(free)} free of ${bytes(total)}`));
}

/**
 * @param {Disk} disk
 * @returns {[string, Change][]} the label of each button, and what it does
 */
function listChanges({ state, is_data_folder: isDataFolder }) {
  if (state === 'leaving') return isDataFolder ? [['Keep', 'add']] : [['Keep', 'add'], ['Give up', 'give_up']];
  if (isDataFolder) return state === 'small-files' ? [['Use for large files', 'add']] : [['Move large files away', 'retire']];
  if (state === 'working') return [['Retire', 'retire']];
  if (state === 'failed') return [['Try again', 'add'], ['Give up', 'give_up']];
  return state === 'opening' ? [] : [['Give up', 'give_up']];
}

/**
 * @param {Machine} machine
 * @param {Disk} disk
 * @param {() => unknown} refresh
 */
function drawButtons(machine, disk, refresh) {
  const { path } = disk;
  const isAlone = machine.disks.every((other) => other === disk || other.state === 'leaving');
  if (path === null || (disk.is_data_folder && isAlone)) return null;
  const canMoveAway = machine.disks.some((other) => other !== disk && other.state === 'working');
  const changes = listChanges(disk).filter(([, change]) => change !== 'retire' || !disk.is_data_folder || canMoveAway);
  return el('div.buttons', {}, changes.map(([label, change]) => {
    const name = `${label}: ${path} on ${machine.name}`;
    const act = async () => {
      await changeDisk(machine, { title: name, button: label }, path, change);
      await refresh();
    };
    return actionButton(label, act, { name });
  }));
}

/**
 * @param {Machine} machine
 * @param {{title: string, button: string}} words of the confirmation
 * @param {string} path
 * @param {Change} change
 */
function changeDisk({ id }, words, path, change) {
  return confirmAndSend({ ...words, method: 'POST', path: `/api/machines/${id}/disks`, body: { path, change } });
}

/**
 * @param {Machine} machine
 * @param {() => unknown} refresh
 */
export function drawAddDiskButton(machine, refresh) {
  return actionButton('Add a disk', () => askForDisk(machine, refresh), { name: `Add a disk to ${machine.name}` });
}

/**
 * @param {Machine} machine
 * @param {() => unknown} refresh
 */
async function askForDisk(machine, refresh) {
  /** @type {{path: string, free_bytes: number, total_bytes: number}[] | null} */
  const unused = await awaitUnlessLeft(request('GET', `/api/machines/${machine.id}/unused-disks`));
  if (!unused) return;
  const path = el('input', { required: true, autofocus: true, autocapitalize: 'none', spellcheck: 'false', placeholder: '/mnt/disk2' });
  const choices = unused.map((disk) => el('label.check', {},
    el('input', { type: 'radio', name: 'unused', onchange: () => { path.value = disk.path; } }),
    `${disk.path}, ${bytes(disk.free_bytes)} free of ${bytes(disk.total_bytes)}`));
  const content = [
    choices.length
      ? el('fieldset', {}, el('legend', {}, 'Disks that are mounted and unused'), choices)
      : el('p', {}, `No unused disk was found. Format the new disk on ${machine.name} and mount it first.`),
    field('Where the disk is mounted', path, 'Gossamer makes a folder of its own there, and touches nothing else.'),
  ];
  const act = async () => {
    const typed = path.value.trim();
    const sent = await changeDisk(machine, { title: `Add ${typed} to ${machine.name}`, button: 'Add the disk' }, typed, 'add');
    if (!sent) return 'stay';
    return refresh();
  };
  ask({ title: `Add a disk to ${machine.name}`, content, button: 'Continue', act });
}
