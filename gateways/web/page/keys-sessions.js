/** The sessions, invitations and passwords for programs of one person or key, each of which can be ended. */

import { ask as request } from './api.js';
import { NOUNS } from './credentials.js';
import { ask, open } from './dialog.js';
import { el } from './elements.js';
import { moment } from './format.js';
import { LiveSection } from './live.js';
import { session } from './session.js';
import { drawTable } from './table.js';

/** The answer has the sessions of everybody, so it is read rarely. In ms. */
const EVERY_MS = 10_000;

/** @typedef {import('./credentials.js').Child} Child */

/**
 * @param {import('./keys-table.js').Key} key
 * @param {() => void} done
 */
export function showSessions({ name, is_administrator: isAdministrator }, done) {
  const mayEnd = !isAdministrator || session.is_owner || session.name === name;
  const ended = () => {
    live.refresh();
    done();
  };
  /** @param {Child} child */
  const cells = (child) => {
    const end = el('button', { type: 'button', 'aria-label': `End the ${NOUNS[child.kind]} ${child.id}`, onclick: () => endSession(child, ended) }, 'End');
    const expiry = child.until ? moment(Date.parse(child.until)) : 'never';
    return [NOUNS[child.kind], describeDevice(child), moment(Date.parse(child.created)), expiry, child.is_current ? 'This browser' : mayEnd && end];
  };
  /** @param {Child[]} all */
  const draw = (all) => drawTable({
    label: 'Sessions', headings: ['Kind', 'Device', 'Since', 'Expires', ''], items: all.filter((child) => child.name === name), cells,
    empty: `${name} has no sessions, invitations or passwords for programs.`,
  });
  const live = new LiveSection('/api/sessions', draw, { everyMs: EVERY_MS });
  open(`Sessions of ${name}`, live.element, { wide: true }).addEventListener('close', () => live.stop());
}

/** @param {Child} child */
function describeDevice({ id, kind, device }) {
  return [device, kind === 's3' && id].filter(Boolean).join(' · ');
}

/**
 * @param {Child} child
 * @param {() => void} done
 */
function endSession(child, done) {
  const { id, name, kind, created } = child;
  const details = [describeDevice(child), `since ${moment(Date.parse(created))}`].filter(Boolean).join(' · ');
  ask({
    title: `End ${name}’s ${NOUNS[kind]}?`, button: 'End it', danger: true,
    content: [el('p', {}, details), el('p', {}, `It stops working at once. ${name} keeps all rights.`)],
    act: () => request('DELETE', `/api/sessions/${id}`).then(done),
  });
}
