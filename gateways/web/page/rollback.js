/** Makes a folder as it was at a moment, after the user has confirmed the consequences. */

import { confirmAndSend } from './confirm.js';
import { open } from './dialog.js';
import { el } from './elements.js';
import { counted, last, second } from './format.js';

/** Longest wait for a count or a rollback, in ms. */
const ROLLBACK_MS = 600_000;

/**
 * @param {string} folder
 * @param {{at: string, unix_ms: number}} when
 * @param {() => void} changed is also called after a failure, which may leave the folder partly rolled back
 * @returns {Promise<void>}
 */
export async function rollBack(folder, { at, unix_ms }, changed) {
  const name = last(folder) || 'everything';
  const title = `Roll ${name} back to ${second(unix_ms)}`;
  const request = { method: 'POST', path: '/api/rollback', body: { folder, at }, timeout: ROLLBACK_MS };
  const sent = await confirmAndSend({ title, button: 'Roll back', ...request }).finally(changed);
  if (!sent) return;
  /** @type {{files: number, snapshot: string | null}} */
  const { files, snapshot } = sent.answer;
  if (snapshot === null) throw new Error(`Nothing has changed in ${name} since then.`);
  const outcome = `${counted(files, 'file was', 'files were')} changed. To take that back, roll back to the snapshot ${snapshot}.`;
  open(`Rolled back ${name}`, el('p', { role: 'status' }, outcome));
}
