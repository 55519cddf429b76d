/** The screen of the SMB shares, of who is connected, and of the applications. */

import { followApplications } from './applications.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { coded, copyable, el } from './elements.js';
import { counted, moment } from './format.js';
import { LiveSection } from './live.js';
import { session } from './session.js';
import { askForShare } from './shares-add.js';
import { drawTable } from './table.js';

/**
 * @typedef {{name: string, folder: string, read_only: boolean, time_machine: boolean, address: ?{unc: string, url: string},
 *   closed: ?keyof typeof CLOSED}} Share
 * @typedef {{by: ?string, mount: ?{folder: string, machine: string, mount_point: string}, begun_ms: number, is_reachable: boolean,
 *   locked_files: number}} Connection
 * @typedef {{shares: Share[], server: ?string, obstacle: ?string, lacks_service: boolean, connections: Connection[]}} Overview
 */

const CLOSED = {
  no_folder: 'Its folder is gone. Restore it, or remove the share.',
  no_access: 'Nobody can open it yet. A person needs rights to the folder, and a password for a network drive from Connect.',
};

/**
 * @param {HTMLElement} main
 * @returns {() => void}
 */
export function show(main) {
  const refresh = () => overview.refresh();
  /** @type {LiveSection} */
  const overview = new LiveSection('/api/shares', (answer) => drawOverview(answer, refresh));
  const applications = followApplications();
  main.append(
    el('section', { 'aria-labelledby': 'shares' },
      el('div.heading', {}, el('h2', { id: 'shares' }, 'Shares'),
        !session.open && el('button.primary', { type: 'button', onclick: () => askForShare(refresh) }, 'Add a share')),
      el('p.soft', {}, 'A share is a folder that Windows, Macs and phones open as a network drive. Everybody has their own rights in it.'),
      overview.element),
    el('section', { 'aria-labelledby': 'applications' },
      el('div.heading', {}, el('h2', { id: 'applications' }, 'Applications')),
      applications.element));
  return () => {
    overview.stop();
    applications.stop();
  };
}

/**
 * @param {Overview} overview
 * @param {() => unknown} refresh
 */
function drawOverview(overview, refresh) {
  return [
    session.open ? el('p', {}, coded('Shares require a cluster with a token, as `gossamer up` creates it.')) : describeService(overview),
    drawTable({
      label: 'Shares',
      headings: ['Name', 'Folder', 'Use', 'Address', ''],
      items: overview.shares,
      cells: (share) => [share.name, share.folder, describeUse(share), describeAddress(share, overview), removeButton(share, refresh)],
      empty: 'There are no shares.',
    }),
    el('h3.connected', {}, 'Connected'),
    drawTable({
      label: 'Connected',
      headings: ['Who', 'To', 'Since', 'State'],
      items: overview.connections,
      cells: describeConnection,
      empty: 'Nobody is connected to a share, and no computer has mounted a folder for writing.',
    }),
  ];
}

/** @param {Overview} overview */
function describeService({ shares, server, obstacle, lacks_service: lacksService }) {
  if (server !== null) return el('p', {}, `The machine ${server} serves the shares.`);
  if (lacksService) return explainSetup(shares.length > 0);
  if (obstacle === null) return shares.length > 0 && el('p', { role: 'status' }, 'A machine is about to serve the shares.');
  return el(shares.length ? 'p.error' : 'p', {}, coded(`Shares cannot be opened, because ${obstacle}.`));
}

/**
 * Samba runs as root, which the web UI never is.
 * @param {boolean} hasShares
 */
function explainSetup(hasShares) {
  return [
    el(hasShares ? 'p.error' : 'p', {}, 'Shares cannot be opened, because no machine runs the SMB service. Run this once on each machine:'),
    copyable('sudo apt install samba samba-vfs-modules && sudo gossamer up --service --smb', 'Command that sets up the SMB service'),
    el('p.soft', {}, coded('Without systemd, install Samba and run `gossamer up --smb` as root. Shares that you add before that open afterwards.')),
  ];
}

/** @param {Share} share */
function describeUse(share) {
  if (share.time_machine) return 'Time Machine';
  return share.read_only ? 'Only reading' : 'Reading and writing';
}

/**
 * @param {Share} share
 * @param {Overview} overview
 */
function describeAddress({ address, closed }, { server }) {
  return el('div', {},
    server === null || address === null ? 'Not served' : [address.unc, address.url].map((text) => el('div', {}, el('code', {}, text))),
    closed !== null && el('p.soft', {}, CLOSED[closed]));
}

/**
 * @param {Share} share
 * @param {() => unknown} refresh
 */
function removeButton({ name, folder }, refresh) {
  const title = `Remove the share ${name}`;
  const remove = () => confirmAndSend({ title, button: 'Remove the share', method: 'DELETE', path: '/api/shares', body: { name, folder } });
  return actionButton('Remove', () => remove().finally(refresh), { name: title });
}

/** @param {Connection} connection */
function describeConnection({ by, mount, begun_ms: begun, is_reachable: isReachable, locked_files: locks }) {
  const target = mount === null ? 'The shares' : `${mount.folder}, mounted at ${mount.mount_point} on ${mount.machine}`;
  const state = [isReachable ? 'Connected' : 'Unreachable', locks > 0 && `${counted(locks, 'file')} locked`];
  return [by ?? 'The token', target, moment(begun), state.filter(Boolean).join(', ')];
}
