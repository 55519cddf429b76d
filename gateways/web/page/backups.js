/** The backup jobs of all machines: how they fare, and buttons to run, check and browse them. */

import { ask } from './api.js';
import { addJob } from './backups-add.js';
import { browseJob } from './backups-browse.js';
import { actionButton } from './button.js';
import { ask as askUser } from './dialog.js';
import { coded, drawProgress, el } from './elements.js';
import { bytes, counted, moment, span } from './format.js';
import { LiveSection } from './live.js';
import { session } from './session.js';

/**
 * @typedef {{done_bytes: number, total_bytes: number}} Progress
 * @typedef {Progress & {subject: string, ended_ms: number | null, has_failed: boolean, summary: string, details: string[]}} Activity
 * @typedef {{target: string, keeps: string, time: string | null, next_ms: number | null, check: Activity | null, put_back: Activity | null}} Details
 * @typedef {object} Job
 * @property {string} id
 * @property {string} name
 * @property {string} machine
 * @property {string} state
 * @property {string | null} problem
 * @property {number | null} every_ms
 * @property {{unix_ms: number, files: number, bytes: number} | null} last
 * @property {number | null} failed_ms
 * @property {boolean} is_requested
 * @property {Progress | null} running
 * @property {Details | null} details
 * @property {string | null} details_problem
 */

/** The pause between two requests, in ms. */
const EVERY_MS = 2000;

const DAY_MS = 86_400_000;

/**
 * The colour and the words of each state.
 * @type {Record<string, [string, string]>}
 */
const STATES = {
  new: ['warning', 'No backup yet'],
  good: ['good', 'Up to date'],
  abandoned: ['bad', 'No machine runs it'],
  overdue: ['bad', 'Overdue'],
  failed: ['bad', 'Failed'],
  incomplete: ['bad', 'Incomplete'],
  doubtful: ['warning', 'Needs attention'],
};

/**
 * @param {HTMLElement} main
 * @param {string} path with `add`, the dialog for a new job opens
 */
export function show(main, path) {
  const refresh = () => live.refresh();
  /** @type {LiveSection} */
  const live = new LiveSection('/api/backups', ({ jobs }) => drawJobs(jobs, refresh), { everyMs: EVERY_MS });
  const add = session.is_owner && !session.open && actionButton('Add a backup', () => addJob(refresh), { kind: 'primary' });
  main.append(el('section.keys', { 'aria-labelledby': 'backups' },
    el('div.heading', {}, el('h2', { id: 'backups' }, 'Backups'), add),
    el('p.soft', {}, 'A backup is an encrypted copy of the whole cluster, on a disk or at a storage provider. It outlasts fire, theft and mistakes.'),
    !session.is_owner && el('p.soft', {}, 'A backup contains every file and secret. To add or browse one, sign in with the token of the cluster.'),
    session.open && el('p.soft', {}, coded('This cluster has no token, so add a backup in a terminal: `gossamer backup add NAME FOLDER`.')),
    live.element));
  if (path === 'add') {
    history.replaceState(null, '', '#/backups');
    if (add) add.click();
  }
  return () => live.stop();
}

/**
 * @param {Job[]} jobs
 * @param {() => Promise<void>} refresh
 */
function drawJobs(jobs, refresh) {
  if (!jobs.length) return el('p.empty', {}, 'There is no backup. If these machines are lost, so are the files.');
  return [
    jobs.map((job) => drawJob(job, refresh)),
    el('details', {}, el('summary', {}, 'Change or remove a job, or restore the cluster'),
      el('p', {}, 'So that a stolen token cannot destroy your backups, the web UI does none of this. Use a terminal on the machine of the job:'),
      el('ul', {}, [
        '`gossamer backup set NAME` changes its schedule, and how many backups it keeps.',
        '`gossamer backup key NAME` shows its key again.',
        '`gossamer backup rm NAME` ends it, and leaves its backups.',
        '`gossamer backup restore TARGET --key-file FILE` restores the cluster on a new machine.',
      ].map((line) => el('li', {}, coded(line))))),
  ];
}

/**
 * @param {Job} job
 * @param {() => Promise<void>} refresh
 */
function drawJob(job, refresh) {
  const { name, details } = job;
  const [colour, words] = STATES[job.state] ?? STATES.doubtful;
  /** @param {string} action */
  const send = async (action) => {
    await ask('POST', `/api/backups/${action}`, { job: job.id });
    await refresh();
  };
  const stopCheck = actionButton('Stop', () => send('stop-check'), { name: `Stop checking ${name}` });
  const stopPutBack = actionButton('Stop', () => send('stop-put-back'), { name: `Stop putting back from ${name}` });
  return el('section.card', { 'aria-label': `Backup ${name}` },
    el('div.heading', {}, el('h3', {}, name), el(`span.state.${colour}`, {}, words)),
    el('p', {}, details ? `${job.machine} writes to ${details.target}` : job.details_problem ?? `Its machine, ${job.machine}, has not answered.`),
    el('p', {}, describeLast(job)),
    job.running ? drawWork('Backing up', job.running) : el('p', {}, describeNext(job)),
    details && el('p.soft', {}, `Runs ${describeSchedule(job.every_ms, details.time)}, and keeps ${details.keeps}.`),
    job.problem && el('p.error', {}, job.failed_ms ? `Failed on ${moment(job.failed_ms)}: ` : 'Warning: ', coded(job.problem)),
    el('div.buttons', {},
      actionButton('Back up now', () => send('run'), { name: `Back up now: ${name}` }),
      actionButton('Check', () => confirmCheck(name, () => send('check')), { name: `Check ${name}` }),
      session.is_owner && actionButton('Browse', () => browseJob(job, refresh), { name: `Browse ${name}` })),
    details?.check && drawActivity(details.check, 'Checking', 'Check', stopCheck),
    details?.put_back
      && drawActivity(details.put_back, `Putting back ${details.put_back.subject}`, `Putting back ${details.put_back.subject}`, stopPutBack));
}

/** @param {Job} job */
function describeLast({ last }) {
  return last ? `Last backup: ${moment(last.unix_ms)}, with ${counted(last.files, 'file')}, ${bytes(last.bytes)}` : 'Last backup: none';
}

/** @param {Job} job */
function describeNext({ is_requested: isRequested, every_ms: everyMs, details }) {
  if (isRequested) return 'Next backup: as soon as its machine can';
  if (everyMs === null) return 'Next backup: when you ask for it';
  return `Next backup: ${details?.next_ms ? moment(details.next_ms) : 'not known'}`;
}

/**
 * @param {number | null} everyMs
 * @param {string | null} time
 */
function describeSchedule(everyMs, time) {
  if (everyMs === null) return 'on request';
  const interval = { [DAY_MS / 24]: 'hour', [DAY_MS]: 'day', [7 * DAY_MS]: 'week' }[everyMs] ?? span(everyMs / 1000);
  return time ? `every ${interval} at ${time}` : `every ${interval}`;
}

/**
 * @param {string} doing
 * @param {Progress} progress
 */
function drawWork(doing, { done_bytes: done, total_bytes: total }) {
  return el('div', {}, el('p', {}, total ? `${doing}: ${bytes(done)} of ${bytes(total)}` : `${doing} …`), drawProgress(doing, done, total));
}

/**
 * @param {Activity} activity
 * @param {string} doing what it is called while it runs
 * @param {string} title what it is called afterwards
 * @param {HTMLElement} stop
 */
function drawActivity(activity, doing, title, stop) {
  if (activity.ended_ms === null) return el('div', {}, drawWork(doing, activity), el('div.buttons', {}, stop));
  return el('div', {},
    el(activity.has_failed ? 'p.error' : 'p', {}, `${title}, ${moment(activity.ended_ms)}: ${activity.summary}`),
    activity.details.length > 0 && el('details', {},
      el('summary', {}, `${title}: details`), el('ul', {}, activity.details.map((line) => el('li', {}, line)))));
}

/**
 * @param {string} name
 * @param {() => Promise<void>} act
 */
function confirmCheck(name, act) {
  const content = el('p', {}, 'The machine reads all backups of this job, which can take hours. A storage provider may charge for that. You can leave this screen meanwhile.');
  askUser({ title: `Check “${name}”?`, content, button: 'Check', act });
}
