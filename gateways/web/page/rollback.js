/** Makes a folder as it was at a moment, after saying what that changes. */

import { query, ask as request } from './api.js';
import { ask, open } from './dialog.js';
import { el } from './elements.js';
import { counted, last, second } from './format.js';

/** @typedef {{missing: number, changed: number, added: number, folders: number}} Differences */

/** Longest wait for a count or a rollback, in ms. */
const ROLLBACK_MS = 600_000;

/**
 * @param {Differences} differences
 * @returns {string}
 */
function describe({ missing, changed, added }) {
  const parts = [
    missing && `${counted(missing, 'file comes', 'files come')} back`,
    changed && `${counted(changed, 'file gets its', 'files get their')} former content`,
    added && `${counted(added, 'newer file is', 'newer files are')} deleted`,
  ];
  return `${parts.filter(Boolean).join(', ') || 'Only folders change'}.`;
}

/**
 * Counts the differences, and asks.
 * @param {string} folder
 * @param {{at: string, unix_ms: number}} when
 * @param {() => void} changed
 * @returns {Promise<void>}
 */
export async function rollBack(folder, { at, unix_ms }, changed) {
  const name = last(folder) || 'everything';
  /** @type {Differences} */
  const differences = await request('GET', `/api/rollback${query({ folder, at })}`, undefined, { timeout: ROLLBACK_MS });
  if (!Object.values(differences).some(Boolean)) throw new Error(`Nothing has changed in ${name} since then.`);
  ask({
    title: `Roll ${name} back to ${second(unix_ms)}?`, button: 'Roll back', danger: true, cancellable: true,
    content: [
      el('p', {}, describe(differences)),
      el('p', {}, 'A snapshot keeps the current state for at least three days. Close the programs that use this folder first.'),
    ],
    act: async (_form, _dialog, signal) => {
      /** @type {{files: number, snapshot: string | null}} */
      const { files, snapshot } = await request('POST', '/api/rollback', { folder, at }, { timeout: ROLLBACK_MS, signal }).finally(changed);
      const way = snapshot ? ` To take that back, roll back to the snapshot ${snapshot}.` : '';
      open(`Rolled back ${name}`, el('p', { role: 'status' }, `${counted(files, 'file was', 'files were')} changed.${way}`));
    },
  });
}
