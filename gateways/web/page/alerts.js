/** The Alerts screen: the present warnings, the receivers that are told of them, and the last messages. */

import { addReceiver, changeAlerts, editReceiver, KINDS, removeReceiver } from './alerts-receiver.js';
import { actionButton } from './button.js';
import { open } from './dialog.js';
import { coded, el } from './elements.js';
import { moment } from './format.js';
import { follow, now } from './health.js';
import { LiveSection } from './live.js';
import { drawTable } from './table.js';

/**
 * @typedef {import('./alerts-receiver.js').Receiver} Receiver
 * @typedef {{what: string, title: string, next: string, is_problem: boolean}} Warning `what` are the words by which it is muted
 * @typedef {{unix_ms: number, receiver: string, title: string}} Message
 * @typedef {{warnings: Warning[], muted: string[], receivers: Receiver[], sent: Message[], paused: boolean}} Alerts
 */

/**
 * @param {HTMLElement} main
 * @param {string} path
 * @returns {() => void}
 */
export function show(main, path) {
  const done = () => live.refresh();
  /** @param {Alerts} alerts */
  const draw = (alerts) => [drawWarnings(alerts, done), drawReceivers(alerts, done), drawMessages(alerts.sent)];
  const live = new LiveSection('/api/alerts', draw);
  main.append(live.element);
  // Without a leader the list gets no answer, and must not go on saying that nothing is wrong.
  let wasBad = isHealthBad();
  const unfollow = follow(() => {
    if (wasBad === isHealthBad()) return;
    wasBad = !wasBad;
    live.redraw();
    live.refresh();
  });
  if (path === 'add') {
    history.replaceState(null, '', '#/alerts');
    addReceiver(done);
  }
  return () => {
    unfollow();
    live.stop();
  };
}

function isHealthBad() {
  const { base, cluster } = /** @type {{base: ?string, cluster: ?{health: {state: string}}}} */ (now);
  return base === null || cluster?.health.state === 'bad';
}

/**
 * @param {{title: string, help: string, button?: HTMLElement}} heading
 * @param {unknown} content
 */
function drawSection({ title, help, button }, content) {
  return el('section.keys', { 'aria-label': title }, el('div.heading', {}, el('h2', {}, title), button), el('p.soft', {}, help), content);
}

/**
 * @param {Alerts} alerts
 * @param {() => Promise<void>} done
 */
function drawWarnings({ warnings, muted }, done) {
  const over = muted.filter((words) => !warnings.some(({ what }) => what === words));
  const items = [...warnings, ...over.map((what) => ({ what, title: what, next: 'This has ended or changed, so its mute is about to end.', is_problem: false }))];
  /** @param {Warning} warning */
  const cells = ({ what, title, next, is_problem: isProblem }) => {
    const isMuted = muted.includes(what);
    const label = isMuted ? 'Unmute' : 'Mute';
    const toggle = () => changeAlerts(isMuted ? { unmute: what } : { mute: what }).finally(done);
    return [
      [el(isProblem ? 'span.state.bad' : 'span.state.warning', {}, coded(title)), isMuted && el('span.badge', {}, 'muted')],
      coded(next),
      actionButton(label, toggle, { name: `${label}: ${title}` }),
    ];
  };
  const empty = isHealthBad() ? 'Something is wrong: see the top of the screen.' : 'Nothing is wrong.';
  return drawSection({ title: 'Warnings', help: 'A muted warning sends no alerts until it changes.' },
    drawTable({ label: 'Warnings', headings: ['Warning', 'What to do', ''], items, cells, empty }));
}

/**
 * @param {Alerts} alerts
 * @param {() => Promise<void>} done
 */
function drawReceivers({ receivers, paused }, done) {
  /** @param {Receiver} receiver */
  const cells = (receiver) => {
    const { name, kind, host, problem } = receiver;
    const buttons = el('div.buttons', {},
      actionButton('Test', () => testReceiver(name).finally(done), { name: `Test ${name}` }),
      actionButton('Edit', () => editReceiver(receiver, done), { name: `Edit ${name}` }),
      actionButton('Remove', () => removeReceiver(receiver, receivers, done), { name: `Remove ${name}` }));
    return [name, KINDS[kind]?.label ?? kind, [host, problem && el('div.error', {}, coded(problem))], buttons];
  };
  const button = el('button.primary', { type: 'button', onclick: () => addReceiver(done) }, 'New receiver');
  const help = 'Receivers are notified when a warning has lasted a minute, daily while it lasts, and when it is resolved.';
  const empty = 'There are no receivers, so nobody is notified if a disk fails.';
  return drawSection({ title: 'Receivers of alerts', help, button }, [
    paused && el('p.error', {}, coded('The cluster was restored, so nothing is sent until `gossamer backup resume`.')),
    drawTable({ label: 'Receivers', headings: ['Name', 'Kind', 'Server', ''], items: receivers, cells, empty }),
  ]);
}

/** @param {string} name */
async function testReceiver(name) {
  const { problem } = await changeAlerts({ test: name });
  open(`Test of ${name}`, problem ? el('p.error', { role: 'alert' }, coded(problem)) : el('p', { role: 'status' }, 'The test was accepted.'));
}

/** @param {Message[]} items */
function drawMessages(items) {
  /** @param {Message} message */
  const cells = ({ unix_ms: ms, receiver, title }) => [moment(ms), receiver, title];
  return drawSection({ title: 'Past messages', help: 'The last 50 that receivers have accepted.' },
    drawTable({ label: 'Past messages', headings: ['Time', 'To', 'Message'], items, cells, empty: 'There are none.' }));
}
