/** Brings deleted files back: right after the deletion, or from the list of a folder's deleted files. */

import { ask, query } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { open } from './dialog.js';
import { el, icon, say } from './elements.js';
import { bytes, counted, last, parent, span } from './format.js';
import { Lines } from './lines.js';
import { purge } from './purge.js';
import { may } from './session.js';
import { ending, look } from './versions.js';

/** @typedef {{restored: number, short_lived: number, left_out?: number}} Undone */

/** Longest wait for a folder to come back, in ms. */
const UNDO_MS = 600_000;

/** Maximum number of names in one request. */
const NAMES_PER_REQUEST = 1000;

const NOTHING = 'There is nothing here that can be brought back.';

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
  return ms === Infinity ? 'They stay as old versions, so this makes no room. An owner can remove them under “Deleted files”.' : `They can be brought back for ${span(ms / 1000)}, unless the disks get full.`;
}

/**
 * @param {Undone} undone
 * @param {string[]} names what was asked for
 * @returns {string}
 */
function describe({ restored, short_lived: shortLived, left_out: leftOut }, names) {
  const warning = shortLived ? ` ${counted(shortLived, 'of them was', 'of them were')} short-lived, like journals and lock files, which can damage a database.` : '';
  const rest = leftOut ? ` ${counted(leftOut, 'journal or lock file stays', 'journals and lock files stay')} deleted.` : '';
  if (restored) return `${counted(restored, 'file is', 'files are')} back.${warning}${rest}`;
  if (leftOut || !names.every((name) => name.endsWith('/'))) return `No file had to be brought back.${rest}`;
  return names.length === 1 ? 'The folder is back.' : 'The folders are back.';
}

/**
 * @param {{names: string[], since: string, files: number}} deletion
 * @returns {Promise<string>} what was done
 */
async function undo({ names, since, files }) {
  const all = { restored: 0, short_lived: 0, left_out: 0 };
  for (let start = 0; start < names.length; start += NAMES_PER_REQUEST) {
    const some = names.slice(start, start + NAMES_PER_REQUEST);
    try {
      /** @type {Undone} */
      const answer = await ask('POST', '/api/undo', { names: some, since }, { timeout: UNDO_MS });
      all.restored += answer.restored;
      all.short_lived += answer.short_lived;
      all.left_out += answer.left_out ?? 0;
    } catch (problem) {
      if (files || /** @type {import('./api.js').Problem} */ (problem).kind !== 'missing') throw problem;
    }
  }
  // An empty folder at the top has no record that could come back.
  const buckets = files ? [] : names.filter((name) => parent(name) === '');
  for (const name of buckets) await ask('POST', '/api/folders', { name });
  return describe(all, names);
}

/**
 * Shows a notice with “Undo”.
 * @param {{names: string[], since: string, files: number}} deletion what was deleted, the log index before, and the number of files in it
 * @param {() => void} changed
 */
export function offerUndo(deletion, changed) {
  const { names } = deletion;
  const text = el('span', { role: 'status' }, `Deleted ${names.length === 1 ? last(names[0]) : counted(names.length, 'thing')}.`);
  const button = actionButton('Undo', async () => {
    say(text, await undo(deletion).finally(changed));
    button.remove();
  });
  const dismiss = () => document.querySelector('.undo')?.remove();
  dismiss();
  const close = el('button.quiet.only-icon', { type: 'button', 'aria-label': 'Dismiss', onclick: dismiss }, icon('close'));
  document.querySelector('.files .bar')?.after(el('div.undo', {}, text, button, close));
}

/**
 * Brings back a deleted file or, after a question, those of a folder.
 * @param {string} name
 * @returns {Promise<string | null>} what was done; null if the user has declined
 */
async function undelete(name) {
  const sent = await confirmAndSend({ title: `Restore ${last(name)}`, button: 'Restore', method: 'POST', path: '/api/deleted', body: { name }, timeout: UNDO_MS });
  return sent && describe(sent.answer, [name]);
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
    const mayPurge = prefix !== '' && may('own', prefix);
    if (!cursor.after && (prefix !== top || mayPurge)) {
      found.unshift({
        title: prefix,
        details: [!found.length && !next && NOTHING],
        actions: [prefix !== top && ['Leave', () => show(parent(prefix))], mayPurge && ['Remove old versions', () => report(purge(prefix), prefix)]],
      });
    }
    return { lines: found, next };
  }, NOTHING);
  /**
   * Shows the outcome of a change. One that has failed may be partly done.
   * @param {Promise<string | null>} change
   * @param {string} prefix
   */
  const report = async (change, prefix) => {
    const done = await change.finally(changed);
    if (done === null) return;
    say(lines.status, done);
    await show(prefix);
  };
  /**
   * @param {import('./versions.js').Version} entry
   * @param {string} prefix
   * @returns {import('./lines.js').Line}
   */
  const line = (entry, prefix) => {
    const isFolder = entry.name.endsWith('/');
    return {
      title: entry.name.slice(prefix.length),
      details: isFolder ? ['a folder with deleted files'] : [bytes(entry.size), ending(entry)],
      actions: [
        ['Open', () => (isFolder ? show(entry.name) : look(entry, { version: entry.version }))],
        ['Restore', () => report(undelete(entry.name), prefix)],
        may('own', entry.name) && ['Remove', () => report(purge(entry.name), prefix)],
      ],
    };
  };
  show(top);
}
