/**
 * Decides whether a screen asks the machine again. Each request keeps the cluster busy for five seconds, so a screen asks rarely once
 * nobody touches it and nothing changes.
 */

/** A screen is idle after so long without input or a change, in ms. */
const IDLE_AFTER_MS = 60_000;

/** The pause between two requests of an idle screen, in ms. */
const IDLE_EVERY_MS = 60_000;

let activeMs = Date.now();

/** Notes that the user has done something, or that the screen has changed. */
export function noteActivity() {
  activeMs = Date.now();
}

/**
 * Whether a regular request is to be sent now.
 * @param {number} askedMs when it was last sent
 */
export function isDue(askedMs) {
  const nowMs = Date.now();
  return !document.hidden && (nowMs - activeMs < IDLE_AFTER_MS || nowMs - askedMs >= IDLE_EVERY_MS);
}

for (const type of ['pointermove', 'pointerdown', 'keydown', 'wheel', 'focus', 'hashchange', 'visibilitychange']) {
  addEventListener(type, noteActivity, { capture: true, passive: true });
}
