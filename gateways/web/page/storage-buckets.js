/** What each bucket holds, and the dialogs for its quota, its undo period and freeing what undo holds. */

import { ask } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { ask as askUser, awaitUnlessLeft, field } from './dialog.js';
import { el } from './elements.js';
import { bytes, counted, encoded } from './format.js';
import { drawQuota } from './quota.js';
import { drawTable } from './table.js';
import { showUnfinishedUploads } from './unfinished.js';

/** @typedef {{count: number, bytes: number}} Amount */
/** @typedef {'files' | 'undo' | 'snapshots' | 'versions' | 'uploads'} Part */
/**
 * @typedef {Record<Part, Amount> & {name: string, quota: import('./quota.js').Quota | null, max_size: string | null, keep: string | null}} Bucket
 * `max_size` and `keep` are as they are typed.
 */

/** @type {[Part, string][]} */
const PARTS = [['files', 'in files'], ['undo', 'for undo'], ['snapshots', 'for snapshots'], ['versions', 'in versions'], ['uploads', 'in unfinished uploads']];

/**
 * @param {{buckets: Bucket[], is_counted: boolean}} usage
 * @param {(name: string) => boolean} matches
 */
export function drawBuckets({ buckets, is_counted }, matches) {
  /** @param {Part} part */
  const sum = (part) => bytes(buckets.reduce((total, bucket) => total + bucket[part].bytes, 0));
  const hasUploads = buckets.some(({ uploads }) => uploads.count > 0);
  return [
    el('ul.totals', {}, PARTS.map(([part, label]) => el('li', {}, el('b', {}, sum(part)), ` ${label}`))),
    !is_counted && el('p.state.warning', {}, 'The cluster is still counting the files from before its upgrade, so more may be used.'),
    hasUploads && el('p', {}, actionButton('Show all unfinished uploads', () => showUnfinishedUploads(''))),
    drawTable({
      label: 'Buckets',
      headings: ['Bucket', 'Files', 'Undo', 'Also held', 'Quota', ''],
      items: buckets.filter(({ name }) => matches(name)),
      cells: drawCells,
      empty: buckets.length ? 'No bucket has such a name.' : 'Nothing is stored yet.',
    }),
    buckets.length > 0 && el('p.soft', {}, 'Each file and version counts once, with its full size. The disks store equal content only once, on each machine that has a copy.'),
  ];
}

/** @param {Bucket} bucket */
function drawCells(bucket) {
  const { name, files, undo, snapshots, versions, uploads, quota, keep } = bucket;
  return [
    el('a', { href: `#/files/${encoded(name)}/` }, name),
    [el('span.size', {}, bytes(files.bytes)), el('p.soft', {}, counted(files.count, 'file'))],
    [el('span.size', {}, bytes(undo.bytes)), keep !== null && el('p.soft', {}, keep === '0' ? 'turned off' : `kept for ${keep}`)],
    [
      snapshots.count > 0 && el('p', {}, `${bytes(snapshots.bytes)} for snapshots`),
      versions.count > 0 && el('p', {}, `${bytes(versions.bytes)} in ${counted(versions.count, 'version')}`),
      uploads.count > 0 && el('p', {}, `${bytes(uploads.bytes)} in ${counted(uploads.count, 'unfinished upload')}`),
    ],
    quota && el('p.quota', {}, drawQuota(quota)),
    el('div.buttons', {},
      uploads.count > 0 && actionButton('Uploads', () => showUnfinishedUploads(`${name}/`), { name: `Unfinished uploads of ${name}` }),
      undo.count > 0 && actionButton('Purge', () => purge(name), { name: `Purge ${name}` }),
      actionButton('Undo period', () => changeUndoPeriod(bucket), { name: `Undo period of ${name}` }),
      actionButton('Quota', () => changeQuota(bucket), { name: `Quota of ${name}` })),
  ];
}

/** @param {Bucket} bucket */
function changeQuota({ name, quota, max_size }) {
  const title = `Quota of ${name}`;
  const storedSize = max_size ?? '';
  const storedFiles = String(quota?.max_files ?? '');
  const size = el('input', { value: storedSize, placeholder: 'no limit', autocomplete: 'off', autofocus: true });
  const files = el('input', { value: storedFiles, placeholder: 'no limit', autocomplete: 'off', inputmode: 'numeric' });
  const act = async () => {
    const body = { bucket: name, size: readLimit(size.value, storedSize), files: readLimit(files.value, storedFiles) };
    if (body.size === null && body.files === null) return null;
    return await confirmAndSend({ title, button: 'Set the quota', method: 'PUT', path: '/api/storage/quota', body }) ?? 'stay';
  };
  const content = [
    el('p.soft', {}, 'Files, versions and unfinished uploads count. Undo and snapshots do not. Empty both fields to remove the quota.'),
    field('Largest size', size, 'Such as 500GiB.'),
    field('Largest number of files', files),
  ];
  askUser({ title, content, button: 'Save', act });
}

/**
 * Returns null for a limit that was left alone, so that it does not replace what somebody else has set meanwhile.
 * @param {string} typed
 * @param {string} stored
 */
function readLimit(typed, stored) {
  const limit = typed.trim();
  if (limit === stored) return null;
  return limit || 'off';
}

/** @param {Bucket} bucket */
function changeUndoPeriod({ name, keep }) {
  const title = `Undo period of ${name}`;
  const stored = keep === '0' ? 'off' : keep ?? '';
  const period = el('input', { value: stored, placeholder: 'as in the cluster', autocomplete: 'off', autofocus: true });
  const act = async () => {
    // Somebody else may have changed it meanwhile.
    if (period.value.trim() === stored) return null;
    const body = { bucket: name, keep: period.value };
    return await confirmAndSend({ title, button: 'Change', method: 'PUT', path: '/api/storage/keep', body }) ?? 'stay';
  };
  const content = field('Keep deleted and replaced files for', period, 'Such as 12h or 7d, up to 90d, or off. If this is empty, the period of the cluster applies.');
  askUser({ title, content, button: 'Save', act });
}

/**
 * Frees what undo holds now. What is deleted while the question is open stays.
 * @param {string} bucket
 */
async function purge(bucket) {
  const path = '/api/storage/purge';
  const present = await awaitUnlessLeft(ask('GET', path));
  if (!present) return;
  const { upto } = present;
  const sent = await confirmAndSend({ title: `Free what undo holds of ${bucket}`, button: 'Purge', method: 'POST', path, body: { bucket, upto } });
  if (sent && !sent.answer.is_done) throw new Error('There was too much to free at once. Choose “Purge” again to free the rest.');
}
