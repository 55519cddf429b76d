/** Drains and removes a machine. */

import { ask as request } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { awaitUnlessLeft, open } from './dialog.js';
import { el } from './elements.js';

/** @typedef {import('./machines.js').Machine} Machine */

/**
 * @param {Machine} machine
 * @param {import('./machines.js').Machines} all
 * @param {() => unknown} refresh
 */
export function drawMembershipButtons(machine, all, refresh) {
  /**
   * @param {string} label
   * @param {(machine: Machine) => Promise<unknown>} change
   */
  const drawButton = (label, change) => actionButton(label, () => change(machine).then(refresh), { name: `${label} ${machine.name}` });
  const hasLargeFiles = all.is_spread && machine.is_running && !machine.is_far && !machine.is_arbiter;
  return [
    machine.drain ? drawButton('Stop draining', stopDraining) : hasLargeFiles && drawButton('Drain machine', drain),
    all.machines.length > 1 && drawButton('Remove machine', machine.is_here ? leadElsewhere : remove),
  ];
}

/** @param {Machine} machine */
function drain({ id, name }) {
  return confirmAndSend({ title: `Drain ${name}`, button: 'Drain', method: 'POST', path: `/api/machines/${id}/drain` });
}

/** @param {Machine} machine */
function stopDraining({ id }) {
  return request('DELETE', `/api/machines/${id}/drain`);
}

/**
 * Only the leader knows whether another machine can take over the vote, so that may need a second confirmation.
 * @param {Machine} machine
 */
async function remove({ id, name }) {
  const removal = { title: `Remove ${name}`, button: 'Remove', method: 'POST', path: `/api/machines/${id}/removal` };
  let sent = await confirmAndSend(removal);
  if (sent?.answer.state === 'unconfirmed') {
    const body = { fewer_voters: sent.answer.fewer_voters };
    sent = await confirmAndSend({ ...removal, title: 'Fewer machines may then fail', button: 'Remove anyway', body });
  }
  if (sent?.answer.state === 'leaving') {
    open(`${name} is leaving`, el('p', {}, 'It disappears from the list as soon as the other machines hold everything. Keep it running until then.'));
  }
}

/**
 * A machine that removed itself would stop before it could answer.
 * @param {Machine} machine
 */
async function leadElsewhere({ id, name }) {
  /** @type {?{machines: {id: number, alive: boolean, http: ?string}[]}} */
  const cluster = await awaitUnlessLeft(request('GET', '/api/cluster'));
  if (!cluster) return;
  const others = cluster.machines.filter((other) => other.id !== id && other.alive && other.http);
  open(`Remove ${name}`, [
    el('p', {}, `${name} serves this web UI, and cannot remove itself. Sign in at another machine, and remove it there.`),
    el('ul.lines', {}, others.map(({ http }) => el('li', {}, el('a', { href: `${http}/#/machines` }, http)))),
  ]);
}
