/** An uploaded folder exists only through its files. To a person, it is still there when the last one has left. */

import { ask, query } from './api.js';
import { parent } from './format.js';

/**
 * Marks the folders that would vanish with these names. It is called before they leave, so that the links to those folders do not sleep.
 * A folder that cannot be marked, such as in a full bucket, does not keep them from leaving.
 * @param {string[]} names of files and folders
 * @param {AbortSignal} signal
 */
export async function keepParents(names, signal) {
  const leaving = new Set(names);
  /** @type {(folder: string) => boolean} */
  const isLeaving = (folder) => folder !== '' && (leaving.has(folder) || isLeaving(parent(folder)));
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const name of names) counts.set(parent(name), (counts.get(parent(name)) ?? 0) + 1);
  for (const [folder, count] of counts) {
    if (folder === '' || isLeaving(folder)) continue;
    try {
      /** @type {Record<'folders' | 'files', {name: string}[]>} */
      const { folders, files } = await ask('GET', `/api/files${query({ prefix: folder, limit: count + 1 })}`, undefined, { signal });
      if ([...folders, ...files].every(({ name }) => leaving.has(name))) await ask('POST', '/api/folders', { name: folder, keep: true }, { signal });
    } catch {
      signal.throwIfAborted();
    }
  }
}
