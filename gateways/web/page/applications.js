/** The applications: folders that one machine has mounted exclusively, and for which others wait. */

import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { el } from './elements.js';
import { LiveSection } from './live.js';
import { drawTable } from './table.js';

/** Pause between two requests, in ms. */
const EVERY_MS = 2000;

/**
 * @typedef {{id: string, machine: string, is_reachable: boolean, has_program: boolean, is_successor: boolean}} Instance
 * @typedef {{folder: string, name: ?string, addresses: string[], holder: ?Instance, standbys: Instance[]}} Application
 */

/** @returns {LiveSection} */
export function followApplications() {
  /** @param {Application[]} items */
  const draw = (items) => drawTable({
    label: 'Applications',
    headings: ['Folder', 'Found at', 'Runs on', 'Waiting', ''],
    items,
    cells: (application) => [...describe(application), moveButtons(application, () => section.refresh())],
    empty: 'There are none. An application is a program that keeps its data in the cluster, and moves on when its machine fails.',
  });
  /** @type {LiveSection} */
  const section = new LiveSection('/api/applications', draw, { everyMs: EVERY_MS });
  return section;
}

/** @param {Application} application */
function describe(application) {
  const { folder, name, addresses, standbys } = application;
  const waiting = standbys.map(({ machine }) => machine).join(', ');
  return [folder, [name, ...addresses].filter(Boolean).join(', '), describePlace(application), waiting || 'No machine'];
}

/** @param {Application} application */
function describePlace({ holder, standbys }) {
  const successor = standbys.find((standby) => standby.is_successor);
  if (successor) return `Moving to ${successor.machine} …`;
  if (holder === null) return 'No machine';
  return holder.is_reachable ? holder.machine : `${holder.machine}, which is unreachable`;
}

/**
 * @param {Application} application
 * @param {() => unknown} refresh
 */
function moveButtons({ folder, holder, standbys }, refresh) {
  if (!holder?.has_program || standbys.some((standby) => standby.is_successor)) return null;
  const ready = standbys.filter((standby) => standby.is_reachable && standby.has_program);
  return el('div.buttons', {}, ready.map(({ id, machine }) => {
    const title = `Move ${folder} to ${machine}`;
    const move = () => confirmAndSend({ title, button: 'Move it', method: 'POST', path: '/api/applications', body: { folder, to: id } });
    return actionButton(`Move to ${machine}`, () => move().finally(refresh), { name: title });
  }));
}
