/** Brings deleted files back: right after the deletion, or from the list of a folder's deleted files. */

import { ask, query } from './api.js';
import { open } from './dialog.js';
import { el, icon, say } from './elements.js';
import { bytes, counted, last, parent, span } from './format.js';
import { Lines } from './lines.js';
import { ending, look } from './versions.js';

/** Longest wait for a folder to come back, in ms. */
const UNDO_MS = 600_000;

/** Maximum number of names in one request. */
const NAMES_PER_REQUEST = 1000;

/**
 * @param {string[]} names
 * @returns {Promise<{ms: number, minMs: number}>} for how long all of them can be brought back after a deletion, and how long on filling disks
 */
export async function retainedFor(names) {
  const buckets = new Set(names.map((name) => name.slice(0, name.indexOf('/') + 1)));
  const all = await Promise.all([...buckets].map((name) => ask('GET', `/api/retained${query({ name })}`).catch(() => ({ keep_ms: 0, min_keep_ms: 0 }))));
  /** @param {'keep_ms' | 'min_keep_ms'} field */
  const shortest = (field) => Math.min(...all.map((bucket) => (bucket.versioning ? Infinity : bucket[field])));
  return { ms: shortest('keep_ms'), minMs: shortest('min_keep_ms') };
}

/**
 * @param {{ms: number, minMs: number}} retained as from `retainedFor`
 * @returns {string}
 */
export function prospect({ ms, minMs }) {
  if (!ms) return 'They are deleted on every machine, and this cannot be undone.';
  if (minMs < ms) return `They can be brought back for ${span(ms / 1000)}. When the disks near 80 %, that may shrink to ${span(minMs / 1000)}.`;
  return ms === Infinity ? 'They stay as old versions.' : `They can be brought back for ${span(ms / 1000)}, unless the disks get full.`;
}

/**
 * @param {string[]} names
 * @param {string} [since] the log index before the deletion
 * @returns {Promise<string>} what was done
 */
async function undo(names, since) {
  let restored = 0;
  let shortLived = 0;
  let leftOut = 0;
  for (let start = 0; start < names.length; start += NAMES_PER_REQUEST) {
    const some = names.slice(start, start + NAMES_PER_REQUEST);
    const answer = await ask('POST', '/api/undo', { names: some, since }, { timeout: UNDO_MS });
    restored += answer.restored;
    shortLived += answer.short_lived;
    leftOut += answer.left_out ?? 0;
  }
  const warning = shortLived ? ` ${counted(shortLived, 'of them was', 'of them were')} short-lived, like journals and lock files, which can damage a database.` : '';
  const rest = leftOut ? ` ${counted(leftOut, 'journal or lock file stays', 'journals and lock files stay')} deleted.` : '';
  return `${counted(restored, 'file is', 'files are')} back.${warning}${rest}`;
}

/**
 * Shows a notice with “Undo”.
 * @param {string[]} names what was deleted
 * @param {string} since
 * @param {() => void} changed
 */
export function offerUndo(names, since, changed) {
  const text = el('span', { role: 'status' }, `Deleted ${names.length === 1 ? last(names[0]) : counted(names.length, 'thing')}.`);
  const button = el('button', { type: 'button' }, 'Undo');
  button.addEventListener('click', async () => {
    button.disabled = true;
    say(text, await undo(names, since).then((done) => { button.remove(); return done; }, (problem) => problem.message));
    button.disabled = false;
    changed();
  });
  const dismiss = () => document.querySelector('.undo')?.remove();
  dismiss();
  const close = el('button.quiet.only-icon', { type: 'button', 'aria-label': 'Dismiss', onclick: dismiss }, icon('close'));
  document.querySelector('.files .bar')?.after(el('div.undo', {}, text, button, close));
}

/**
 * Shows the deleted files of a folder.
 * @param {string} top
 * @param {() => void} changed
 */
export function deleted(top, changed) {
  const lines = new Lines();
  open(`Deleted files${top && ` in ${last(top)}`}`, lines.element, { wide: true });
  /**
   * @param {string} prefix
   * @returns {Promise<void>}
   */
  const show = (prefix) => lines.show(async (cursor) => {
    /** @type {import('./versions.js').Versions} */
    const { entries, next } = await ask('GET', `/api/deleted${query({ prefix, ...cursor })}`);
    const found = entries.filter((entry) => entry.name !== prefix).map((entry) => line(entry, prefix));
    if (prefix !== top && !cursor.after) found.unshift({ title: prefix, actions: [['Leave', () => show(parent(prefix))]] });
    return { lines: found, next };
  }, 'There is nothing here that can be brought back.');
  /**
   * @param {import('./versions.js').Version} entry
   * @param {string} prefix
   * @returns {import('./lines.js').Line}
   */
  const line = (entry, prefix) => {
    const isFolder = entry.name.endsWith('/');
    const restore = async () => {
      say(lines.status, await undo([entry.name]).finally(changed));
      await show(prefix);
    };
    return {
      title: entry.name.slice(prefix.length),
      details: isFolder ? ['a folder with deleted files'] : [bytes(entry.size), ending(entry)],
      actions: [['Open', () => (isFolder ? show(entry.name) : look(entry, { version: entry.version }))], ['Restore', restore]],
    };
  };
  show(top);
}
