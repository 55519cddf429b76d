/** The buttons below the cluster's health. They lead to the screens on which its problems and warnings can be mended. */

import { el } from './elements.js';
import { VIEWS } from './views.js';

/**
 * For each `Remedy` of the machine: the screen, the path within it, and the label.
 * @type {Record<string, [string, string, string]>}
 */
const TARGETS = {
  add_machine: ['machines', '/add', 'Add a machine'],
  add_backup: ['backups', '/add', 'Add a backup'],
  machines: ['machines', '', 'Go to Machines'],
  storage: ['storage', '', 'Go to Storage'],
  backups: ['backups', '', 'Go to Backups'],
  shares: ['shares', '', 'Go to Shares'],
  alerts: ['alerts', '', 'Go to Alerts'],
  settings: ['settings', '', 'Go to Settings'],
};

/**
 * Leaves out what the user may not open, and what only a newer machine knows.
 * @param {string[]} remedies the most pressing first
 * @returns {HTMLElement[]}
 */
export function drawRemedies(remedies) {
  const targets = remedies.map((remedy) => TARGETS[remedy]).filter((target) => target && VIEWS[target[0]].who());
  return targets.map(([view, path, label]) => el('a.button', { href: `#/${view}${path}` }, label));
}
