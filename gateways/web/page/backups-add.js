/** Adds a backup job. The machine checks the target and draws a key, and makes the job only after the user has saved that key. */

import { ask } from './api.js';
import { ask as askUser, awaitUnlessLeft, field } from './dialog.js';
import { copyable, el, makeInput } from './elements.js';

/**
 * @typedef {{id: number, name: string, address: string}} Machine
 * @typedef {{key: string, keeps: string, warning: string | null}} Prepared
 */

/** Longest wait for a machine that examines a target, in ms. */
const TARGET_MS = 60_000;

/** How long the address of the key's file lasts, in ms. */
const SAVING_MS = 60_000;

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** @type {[number, string][]} */
const INTERVALS = [[DAY_MS, 'Every day'], [HOUR_MS, 'Every hour'], [6 * HOUR_MS, 'Every 6 hours'], [7 * DAY_MS, 'Every week'], [0, 'Only when I ask']];

/** @param {() => Promise<void>} added */
export async function addJob(added) {
  /** @type {?{machines: Machine[], jobs: unknown[]}} */
  const backups = await awaitUnlessLeft(ask('GET', '/api/backups'));
  if (!backups) return;
  const { machines, jobs } = backups;
  const name = makeInput({ required: true, autofocus: true, maxlength: 32, value: jobs.length ? '' : 'main' });
  const machine = el('select', { required: true }, machines.map((one) => el('option', { value: one.id }, nameMachine(one, machines))));
  const target = makeTargetFields();
  const schedule = makeScheduleFields();
  /** The key stays the same if the form is corrected, because the user may have saved it already. */
  let key = '';
  const act = async () => {
    const job = { machine: Number(machine.value), name: name.value.trim(), target: target.read(), ...schedule.read() };
    /** @type {?Prepared} */
    const prepared = await awaitUnlessLeft(ask('POST', '/api/backups/prepare', job, { timeout: TARGET_MS }));
    if (!prepared) return null;
    key ||= prepared.key;
    confirmKey(job.name, { ...prepared, key }, async () => {
      await ask('POST', '/api/backups/add', { ...job, key }, { timeout: TARGET_MS });
      dialog.close();
      added();
    });
    return 'stay';
  };
  const content = [
    field('Name', name, 'Letters, digits, - and _'),
    field('Machine', machine, 'It makes the backups, so it has to be switched on for them.'),
    target.element,
    schedule.element,
  ];
  const { dialog } = askUser({ title: 'Add a backup', content, button: 'Continue', act });
}

/**
 * @param {Machine} machine
 * @param {Machine[]} all
 */
function nameMachine({ name, address }, all) {
  return all.filter((other) => other.name === name).length > 1 ? `${name} (${address})` : name;
}

function makeTargetFields() {
  const path = makeInput({ placeholder: '/mnt/usb/backups' });
  const url = makeInput({ placeholder: 'https://s3.example.com/bucket/folder' });
  const accessKey = makeInput();
  const secret = makeInput({ type: 'password', autocomplete: 'new-password' });
  const region = makeInput();
  const ca = el('textarea', { rows: 3, spellcheck: 'false' });
  const folder = el('div', {}, field('Folder', path, 'A new or empty folder on a disk that is mounted on that machine.'));
  const bucket = el('div', {},
    field('Address', url, 'Of an empty bucket, or of a new folder in a bucket.'),
    field('Access key', accessKey, 'It has to be allowed to put, get, list and delete.'),
    field('Secret', secret, 'Keep a copy of both: you need them to restore.'),
    el('details', {}, el('summary', {}, 'Region and certificate'),
      field('Region', region, 'Only if the address does not tell it.'),
      field('Certificate', ca, 'Only for a private certificate: that of its authority, as PEM.')));
  const adapt = () => {
    folder.hidden = kind.value !== 'folder';
    bucket.hidden = !folder.hidden;
    path.required = !folder.hidden;
    for (const input of [url, accessKey, secret]) input.required = !bucket.hidden;
  };
  const kind = el('select', { onchange: adapt },
    el('option', { value: 'folder' }, 'A disk of that machine'), el('option', { value: 's3' }, 'S3 storage'));
  adapt();
  const read = () => {
    if (kind.value === 'folder') return { folder: path.value.trim() };
    const s3 = { url: url.value.trim(), access_key: accessKey.value.trim(), secret: secret.value.trim(), region: region.value.trim(), ca: ca.value.trim() };
    return { s3 };
  };
  return { element: el('div', {}, field('Back up to', kind), folder, bucket), read };
}

function makeScheduleFields() {
  const time = el('input', { type: 'time', value: '03:00' });
  const timeField = el('div', {}, field('Time of day', time, 'A missed backup is made up for when the machine is on again.'));
  const adapt = () => {
    timeField.hidden = Number(interval.value) < DAY_MS;
  };
  const interval = el('select', { onchange: adapt }, INTERVALS.map(([value, label]) => el('option', { value }, label)));
  const read = () => ({
    every_ms: Number(interval.value),
    time: timeField.hidden ? '' : time.value,
    zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
  });
  return { element: el('div', {}, field('How often', interval), timeField), read };
}

/**
 * Shows the key. Closing this dialog loses nothing, because there is no job until `add` has run.
 * @param {string} name
 * @param {Prepared} prepared
 * @param {() => Promise<void>} add
 */
function confirmKey(name, { key, keeps, warning }, add) {
  const content = [
    warning && el('p.error', {}, `Warning: ${warning}. Cancel, and choose another disk if you can.`),
    el('p', {}, 'Without this key, nothing can be restored once the machines are lost. It is shown only now. Keep it away from them, for example in a password manager.'),
    copyable(key, 'Key of the backup'),
    el('p', {}, el('button', { type: 'button', onclick: () => saveKey(name, key) }, 'Download the key')),
    el('p.soft', {}, `The key and the backup together give access to all files and secrets of the cluster. The job keeps these backups: ${keeps}. The first one begins at once.`),
    el('label.check', {}, el('input', { type: 'checkbox', required: true }), 'I have saved the key'),
  ];
  askUser({ title: `Save the key of “${name}”`, content, button: 'Start backing up', act: add });
}

/**
 * Lets the browser save a file that `--key-file` reads.
 * @param {string} name
 * @param {string} key
 */
function saveKey(name, key) {
  const href = URL.createObjectURL(new Blob([`${key}\n`], { type: 'application/octet-stream' }));
  el('a', { href, download: `${name}.key` }).click();
  setTimeout(() => URL.revokeObjectURL(href), SAVING_MS);
}
