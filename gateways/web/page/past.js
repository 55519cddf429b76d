/** A folder as it was, at a time or in a snapshot. */

import { ask as request, query } from './api.js';
import { ask, field, open } from './dialog.js';
import { download } from './download.js';
import { el, say } from './elements.js';
import { bytes, last, moment, parent, second } from './format.js';
import { Lines } from './lines.js';
import { rollBack } from './rollback.js';
import { may } from './session.js';
import { look, restore } from './versions.js';

/** @typedef {{at: string, unix_ms: number}} Moment */
/** @typedef {Moment & {name: string, folder: string}} Snapshot */
/** @typedef {import('./lines.js').Line} Line */

const DAY_MS = 86_400_000;

const NOTHING = 'There was nothing here then.';

/**
 * The time in a field, in the browser's zone. One that the change to or from summer time skips or repeats is refused.
 * @param {HTMLInputElement} input
 * @returns {number} Unix time in ms
 */
function typedTime(input) {
  const wall = input.valueAsNumber;
  /** @param {number} ms */
  const offset = (ms) => new Date(ms).getTimezoneOffset() * 60_000;
  const times = [...new Set([wall + offset(wall - DAY_MS), wall + offset(wall + DAY_MS)])].filter((ms) => ms - offset(ms) === wall);
  if (times.length !== 1) throw new Error('This time is ambiguous, because the clocks were changed. Choose an earlier time.');
  return times[0];
}

/**
 * Lets the user choose a time or a snapshot, and take snapshots.
 * @param {string} prefix
 * @param {() => void} changed
 */
export function chooseMoment(prefix, changed) {
  const lines = new Lines();
  const time = el('input', { type: 'datetime-local', step: 1, required: true });
  time.valueAsNumber = (Math.floor(Date.now() / 60_000) - new Date().getTimezoneOffset()) * 60_000;
  // A rollback takes a snapshot.
  const changedPast = () => {
    changed();
    show();
  };
  /** @param {SubmitEvent} event */
  const onsubmit = (event) => {
    event.preventDefault();
    lines.attempt(async () => browse(prefix, await request('GET', `/api/moment${query({ unix_ms: typedTime(time) })}`), changedPast));
  };
  /** @returns {Promise<void>} */
  const show = () => lines.show(async () => {
    /** @type {Snapshot[]} */
    const all = await request('GET', '/api/snapshots');
    return {
      next: null,
      lines: all.filter(({ folder }) => prefix.startsWith(folder) || folder.startsWith(prefix)).map((snapshot) => ({
        title: snapshot.name,
        details: [moment(snapshot.unix_ms), `a snapshot of ${snapshot.folder || 'everything'}`],
        actions: [
          ['Open', () => browse(prefix.startsWith(snapshot.folder) ? prefix : snapshot.folder, snapshot, changedPast)],
          may('own', snapshot.folder) && ['Remove', () => removeSnapshot(snapshot, show)],
        ],
      })),
    };
  }, 'There is no snapshot of this folder.');
  const take = may('own', prefix) && el('button', { type: 'button', onclick: () => takeSnapshot(prefix, show) }, 'Take snapshot');
  open(`${last(prefix) || 'Everything'} as it was`, [el('form', { onsubmit }, field('Time', time), el('div.actions', {}, take, el('button.primary', {}, 'Show'))), lines.element]);
  show();
}

/**
 * @param {string} folder
 * @param {() => void} done
 */
function takeSnapshot(folder, done) {
  const name = el('input', { required: true, autofocus: true, autocomplete: 'off' });
  ask({
    title: `Snapshot of ${folder || 'everything'}`, button: 'Take the snapshot',
    content: field('Name', name, 'It keeps the files as they are now, until it is removed. Only what changes later takes space.'),
    act: () => request('POST', '/api/snapshots', { name: name.value.trim(), folder }).then(done),
  });
}

/**
 * @param {Snapshot} snapshot
 * @param {() => void} done
 */
function removeSnapshot({ name, at }, done) {
  ask({
    title: `Remove the snapshot ${name}?`, button: 'Remove the snapshot', danger: true,
    content: el('p', {}, 'Old files that only this snapshot has are lost. Current files stay.'),
    act: () => request('DELETE', `/api/snapshots/${encodeURIComponent(name)}${query({ at })}`).then(done),
  });
}

/**
 * @param {string} top
 * @param {Moment} when
 * @param {() => void} changed
 */
function browse(top, { at, unix_ms }, changed) {
  const lines = new Lines();
  open(`As of ${second(unix_ms)}`, lines.element, { wide: true });
  /** @param {string} name */
  const bringBack = (name) => restore(name, { at }, () => {
    say(lines.status, `${last(name)} is restored.`);
    changed();
  });
  /**
   * @param {string} prefix
   * @returns {Promise<void>}
   */
  const show = (prefix) => lines.show(async (cursor) => {
    /** @type {{folders: {name: string}[], files: {name: string, size: number, modified_ms: number}[], next: string | null}} */
    const { folders, files, next } = await request('GET', `/api/files${query({ prefix, at, ...cursor })}`);
    /** @type {Line[]} */
    const found = folders.map(({ name }) => ({ title: `${last(name)}/`, actions: [['Open', () => show(name)]] }));
    for (const file of files) {
      found.push({
        title: last(file.name),
        details: [bytes(file.size), moment(file.modified_ms)],
        actions: [['Open', () => look(file, { at })], may('write', file.name) && ['Restore', () => bringBack(file.name)]],
      });
    }
    if (prefix && !cursor.after) {
      const wasEmpty = !found.length && next === null;
      /** @type {false | [string, () => unknown]} */
      const rollback = may('own', prefix) && ['Roll back', () => rollBack(prefix, { at, unix_ms }, changed)];
      found.unshift({
        title: prefix,
        details: [wasEmpty && NOTHING],
        actions: [prefix !== top && ['Leave', () => show(parent(prefix))], !wasEmpty && ['Download', () => download(prefix, { at })], rollback],
      });
    }
    return { lines: found, next: next === null ? null : { after: next } };
  }, NOTHING);
  show(top);
}
