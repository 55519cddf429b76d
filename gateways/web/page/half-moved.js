/**
 * Remembers where folders were going when a quota stopped their move, so that the rest follows there, also after a reload. Once that is
 * forgotten, the user is asked whether to merge.
 */

import { ROOT } from './api.js';
import { onSignOut } from './session.js';

/** @typedef {{from: string, to: string, stoppedMs: number}} Move */

/** The entry of the browser's storage. */
const ENTRY = `stopped moves${ROOT}`;

/** For how long a move is remembered, in ms. Later, its names may belong to other folders. */
const REMEMBERED_MS = 15 * 60_000;

onSignOut(() => localStorage.removeItem(ENTRY));

function read() {
  /** @type {Move[]} */
  const moves = JSON.parse(localStorage.getItem(ENTRY) ?? '[]');
  return moves.filter(({ stoppedMs }) => Math.abs(Date.now() - stoppedMs) < REMEMBERED_MS);
}

/**
 * @param {string} from
 * @returns {string | undefined}
 */
export function findHalfMoved(from) {
  return read().find((move) => move.from === from)?.to;
}

/**
 * @param {string} from
 * @param {string} to
 */
export function rememberHalfMoved(from, to) {
  const others = read().filter((move) => move.from !== from);
  localStorage.setItem(ENTRY, JSON.stringify([...others, { from, to, stoppedMs: Date.now() }]));
}

/**
 * Forgets the moves from or to folders that are gone, or anything in them.
 * @param {string[]} names
 */
export function forgetHalfMoved(names) {
  const folders = names.filter((name) => name.endsWith('/'));
  const others = read().filter(({ from, to }) => !folders.some((folder) => from.startsWith(folder) || to.startsWith(folder)));
  localStorage.setItem(ENTRY, JSON.stringify(others));
}
