/** The schedules of snapshots, and the dialogs that add, change and remove one. */

import { ask } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { ask as askUser, field } from './dialog.js';
import { el } from './elements.js';
import { counted, moment } from './format.js';
import { drawTable } from './table.js';

const PATH = '/api/storage/schedules';

/** @typedef {'last' | 'hourly' | 'daily' | 'weekly' | 'monthly' | 'yearly'} Rule */
/** @typedef {{hour: number, minute: number, zone: string | null}} TimeOfDay */
/** @typedef {{every: string, time_of_day: TimeOfDay | null, keep: Record<Rule, number>}} Options */
/**
 * @typedef {Options & {name: string, folder: string, time: string | null, snapshots: number, last_ms: number | null, next_ms: number | null,
 *   revision: number}} Schedule
 */

/** @type {[Rule, string][]} */
const RULES = [['last', 'Newest'], ['hourly', 'Hourly'], ['daily', 'Daily'], ['weekly', 'Weekly'], ['monthly', 'Monthly'], ['yearly', 'Yearly']];

/**
 * What the form proposes for a new schedule.
 * @type {Options}
 */
const PROPOSED = { every: '1d', time_of_day: null, keep: { last: 24, hourly: 0, daily: 7, weekly: 4, monthly: 12, yearly: 0 } };

/** @param {Schedule[]} schedules */
export function drawSchedules(schedules) {
  return drawTable({
    label: 'Snapshot schedules',
    headings: ['Schedule', 'Folder', 'Every', 'Keeps', 'Snapshots', ''],
    items: schedules,
    cells: drawCells,
    empty: 'There is no schedule. Snapshots keep the state of a folder for longer than undo does.',
  });
}

/** @param {Schedule} schedule */
function drawCells(schedule) {
  const { name, folder, every, time, keep, snapshots, last_ms, next_ms } = schedule;
  const rules = RULES.filter(([rule]) => keep[rule] > 0).map(([rule, label]) => `${keep[rule]} ${label.toLowerCase()}`);
  return [
    name,
    folder === '/' ? 'Everything' : folder,
    time ? `${every} at ${time}` : every,
    rules.join(', ') || 'the newest',
    [String(snapshots), last_ms !== null && el('p.soft', {}, `last ${moment(last_ms)}`), next_ms !== null && el('p.soft', {}, `next ${moment(next_ms)}`)],
    el('div.buttons', {},
      actionButton('Change', () => changeSchedule(schedule), { name: `Change ${name}` }),
      actionButton('Remove', () => removeSchedule(schedule), { name: `Remove ${name}` })),
  ];
}

export function addSchedule() {
  const name = el('input', { required: true, autocomplete: 'off', autocapitalize: 'off', autofocus: true });
  const folder = el('input', { placeholder: 'everything', autocomplete: 'off', autocapitalize: 'off' });
  const options = makeOptionFields(PROPOSED);
  const content = [field('Name', name, 'The names of its snapshots begin with it.'), field('Folder', folder, 'Such as photos/.'), options.elements];
  const act = () => ask('POST', PATH, { name: name.value.trim(), folder: folder.value, options: options.read() });
  askUser({ title: 'New schedule', content, button: 'Add', act });
}

/** @param {Schedule} schedule */
function changeSchedule(schedule) {
  const { name, revision } = schedule;
  const title = `Change ${name}`;
  const options = makeOptionFields(schedule);
  const act = async () => {
    const body = { name, revision, options: options.read() };
    return await confirmAndSend({ title, button: 'Delete the snapshots', method: 'PUT', path: PATH, body }) ?? 'stay';
  };
  askUser({ title, content: options.elements, button: 'Save', act });
}

/** @param {Schedule} schedule */
function removeSchedule({ name, revision, snapshots }) {
  const title = `Remove ${name}`;
  const withSnapshots = el('input', { type: 'checkbox' });
  const content = [
    el('p', {}, 'It then takes no more snapshots.'),
    snapshots > 0 && el('label.check', {}, withSnapshots, `Also delete its ${counted(snapshots, 'snapshot')}`),
  ];
  const act = async () => {
    const body = { name, revision, with_snapshots: withSnapshots.checked };
    return await confirmAndSend({ title, button: 'Delete the snapshots', method: 'DELETE', path: PATH, body }) ?? 'stay';
  };
  askUser({ title, content, button: 'Remove', danger: true, act });
}

/**
 * @param {Options} options what the fields show at first
 * @returns {{elements: unknown[], read: () => object}}
 */
function makeOptionFields({ every, time_of_day, keep }) {
  const storedTime = time_of_day ? [time_of_day.hour, time_of_day.minute].map((part) => String(part).padStart(2, '0')).join(':') : '';
  const interval = el('input', { value: every, required: true, autocomplete: 'off', autocapitalize: 'off' });
  const time = el('input', { type: 'time', value: storedTime });
  const counts = RULES.map(([rule, label]) => {
    const input = el('input', { type: 'number', min: rule === 'last' ? 1 : 0, max: 899, required: true, value: keep[rule] || Number(rule === 'last') });
    return { rule, label, input };
  });
  const elements = [
    field('Every', interval, 'Such as 1h or 7d.'),
    field('Time of day', time, 'Optional, for an interval of whole days.'),
    el('p', {}, 'How many snapshots stay? “Daily” keeps the last one of each of so many days, and so on.'),
    el('div.counts', {}, counts.map(({ label, input }) => field(label, input))),
  ];
  const read = () => ({
    every: interval.value,
    // A time that was left alone stays in its zone.
    time_of_day: time.value === storedTime ? time_of_day : readTime(time.value),
    keep: Object.fromEntries(counts.map(({ rule, input }) => [rule, input.valueAsNumber])),
  });
  return { elements, read };
}

/**
 * @param {string} typed such as `03:00`, in the zone of this device
 * @returns {TimeOfDay | null}
 */
function readTime(typed) {
  if (!typed) return null;
  const [hour, minute] = typed.split(':').map(Number);
  return { hour, minute, zone: Intl.DateTimeFormat().resolvedOptions().timeZone };
}
