/** The versions of a file: to look at, restore, lock and remove. Those under its former names are among them. */

import { ask as request, Problem, query } from './api.js';
import { ask, field, open } from './dialog.js';
import { el, say } from './elements.js';
import { bytes, last, moment, parent, second } from './format.js';
import { Lines } from './lines.js';
import { preview } from './preview.js';
import { purge } from './purge.js';
import { may } from './session.js';

/**
 * @typedef {object} Version
 * @property {string} name
 * @property {string} version
 * @property {number} size
 * @property {number} modified_ms
 * @property {string} by
 * @property {{how: string, unix_ms: number, by: string} | null} ending
 * @property {string} snapshot
 * @property {string | null} version_id
 * @property {number | null} locked_until_ms
 * @property {boolean} legal_hold
 */
/** @typedef {{entries: Version[], next: import('./lines.js').Cursor | null}} Versions */
/** @typedef {{at: string} | {version: string}} View selects an old state of a file */

const DAY_MS = 86_400_000;

const MODES = [['governance', 'Governance: an owner of everything can end it'], ['compliance', 'Compliance: nobody can end it']];

/**
 * @param {Version} version
 * @returns {string} when and how it stopped being the current one
 */
export function ending({ ending: end }) {
  return end ? `${end.how} ${moment(end.unix_ms)}${end.by && ` by ${end.by}`}` : 'the current version';
}

/**
 * Opens the preview of an old file.
 * @param {{name: string}} file
 * @param {View} view
 */
export function look(file, view) {
  preview({ ...file, view }, [], () => {});
}

/**
 * Makes an old file the current one, and asks before it replaces another.
 * @param {string} name
 * @param {View} view
 * @param {() => void} done
 * @param {string} [to] its present name, if it was renamed since
 */
export async function restore(name, view, done, to = name) {
  const path = `/api/restore${query(view)}`;
  try {
    await request('POST', path, { name, to });
    done();
  } catch (problem) {
    if (!(problem instanceof Problem) || problem.kind !== 'exists') throw problem;
    const { keep_ms: keep, versioning } = await request('GET', `/api/retained${query({ name: to })}`);
    const content = el('p', {}, keep || versioning ? 'The current content stays among the versions.' : 'Undo is off here, so the current content is lost.');
    ask({ title: `Replace ${last(to)}?`, button: 'Replace', content, act: () => request('POST', path, { name, to, replace: true }).then(done) });
  }
}

/**
 * @param {Version} version
 * @param {() => void} done
 */
function lock({ name, version_id }, done) {
  const days = el('input', { type: 'number', min: 1, max: 36_500, required: true, value: 30 });
  const mode = el('select', {}, MODES.map(([value, label]) => el('option', { value }, label)));
  ask({
    title: `Lock this version of ${last(name)}`, button: 'Lock', danger: true,
    content: [field('Days', days, 'During this time, the version cannot be deleted, and uses space.'), field('Mode', mode)],
    act: () => request('POST', '/api/lock', { name, version_id, mode: mode.value, until_ms: Date.now() + days.valueAsNumber * DAY_MS }).then(done),
  });
}

/**
 * Shows the versions of a file.
 * @param {string} name
 * @param {() => void} changed
 */
export function versions(name, changed) {
  const lines = new Lines();
  open(`Versions of ${last(name)}`, lines.element, { wide: true });
  const restored = () => {
    say(lines.status, 'The version is restored.');
    changed();
    show();
  };
  /** @param {Parameters<typeof purge>} target */
  const remove = async (...target) => {
    const done = await purge(...target);
    if (done === null) return;
    say(lines.status, done);
    changed();
    await show();
  };
  /**
   * @param {Version} entry
   * @param {boolean} locking
   * @returns {import('./lines.js').Line}
   */
  const toLine = (entry, locking) => {
    const isOld = entry.ending !== null;
    const isS3Version = entry.version_id !== null;
    return {
      title: second(entry.modified_ms),
      details: describe(entry, name),
      actions: [
        ['Open', () => look(entry, { version: entry.version })],
        isOld && may('write', name) && ['Restore', () => restore(entry.name, { version: entry.version }, restored, name)],
        locking && isS3Version && may('write', entry.name) && ['Lock', () => lock(entry, show)],
        isOld && isS3Version && may('own', entry.name) && ['Remove', () => remove(entry.name, entry.version)],
      ],
    };
  };
  /** @returns {Promise<void>} */
  const show = () => lines.show(async (cursor) => {
    const { locking } = await request('GET', `/api/retained${query({ name })}`);
    /** @type {Versions} */
    const { entries, next } = await request('GET', `/api/versions${query({ name, ...cursor })}`);
    const found = entries.map((entry) => toLine(entry, locking));
    const isRemovable = entries.some((entry) => entry.ending && !entry.snapshot && (entry.name === name || entry.version_id !== null));
    if (!cursor.after && isRemovable && may('own', name)) found.unshift({ title: name, actions: [['Remove old versions', () => remove(name)]] });
    return { next, lines: found };
  }, 'There is no version of this file.');
  show();
}

/**
 * @param {Version} entry
 * @param {string} name the present name of its file
 * @returns {(string | false)[]}
 */
function describe(entry, name) {
  const formerName = parent(entry.name) === parent(name) ? last(entry.name) : entry.name;
  return [
    entry.name !== name && `as ${formerName}`,
    bytes(entry.size),
    entry.by && `stored by ${entry.by}`,
    ending(entry),
    entry.snapshot && `in the snapshot ${entry.snapshot}`,
    entry.version_id === null && !entry.snapshot && 'kept for undo',
    (entry.locked_until_ms ?? 0) > Date.now() && `locked until ${moment(entry.locked_until_ms)}`,
    entry.legal_hold && 'under a legal hold',
  ];
}
