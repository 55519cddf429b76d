/** Removes old versions, after the user has confirmed the consequences. */

import { ask } from './api.js';
import { confirmAndSend } from './confirm.js';
import { awaitUnlessLeft } from './dialog.js';
import { counted, last } from './format.js';

/** Longest wait for the versions of a folder to be counted or removed, in ms. */
const PURGE_MS = 600_000;

/**
 * What is deleted or replaced while the question is open stays.
 * @param {string} name of a file or folder
 * @param {string} [version] only this S3 version
 * @returns {Promise<string | null>} what was done; null if the user has declined
 */
export async function purge(name, version) {
  const title = version ? `Remove a version of ${last(name)}` : `Remove the old versions of ${last(name)}`;
  const path = '/api/purge';
  const present = await awaitUnlessLeft(ask('GET', path));
  if (!present) return null;
  const { upto } = present;
  const sent = await confirmAndSend({ title, button: 'Remove', method: 'POST', path, body: { name, version, upto }, timeout: PURGE_MS });
  if (!sent) return null;
  if (sent.answer.locked) return `${counted(sent.answer.locked, 'version is locked, and stays', 'versions are locked, and stay')}.`;
  return version ? 'The version is removed from versioning.' : 'The old versions are removed.';
}
