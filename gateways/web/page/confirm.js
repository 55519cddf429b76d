/** Makes a change that may be harmful. The machine names its consequences, as it does for the command line, and the user confirms them. */

import { ask, Problem } from './api.js';
import { ask as askUser, watchDeparture } from './dialog.js';
import { coded, el } from './elements.js';

/** @typedef {{lines: string[], question: string | null}} Consequences */
/** @typedef {{answer: any} | 'outdated'} Outcome */

/** The status with which a machine refuses a change whose consequences are no longer those that were shown. */
const OUTDATED = 412;

/**
 * Asks for the consequences of a request, and sends it if there are none or the user agrees. Resolves to null if the user does not, or has
 * left before the question.
 *
 * If they change meanwhile, the user is asked again. Counts may never stand still, so they cause only one further question.
 * @param {{title: string, button: string, method: string, path: string, body?: object, timeout?: number}} change
 * @returns {Promise<{answer: any} | null>}
 */
export async function confirmAndSend({ title, button, method, path, body = {}, timeout }) {
  const hasLeft = watchDeparture();
  let isRepeated = false;
  for (;;) {
    /** @type {Consequences} */
    const shown = await ask(method, path, { ...body, dry_run: true }, { timeout, isDryRun: true });
    const request = { ...body, shown, confirmed: shown.question !== null, ignores_counts: isRepeated };
    const send = () => readOutcome(ask(method, path, request, { timeout }));
    const isHarmless = !shown.lines.length && shown.question === null;
    if (!isHarmless && hasLeft()) return null;
    const outcome = await (isHarmless ? send() : askAndSend({ title, button, isRepeated }, shown, send));
    if (outcome !== 'outdated') return outcome;
    if (!isHarmless) isRepeated = true;
  }
}

/**
 * @param {Promise<unknown>} request
 * @returns {Promise<Outcome>}
 */
async function readOutcome(request) {
  try {
    return { answer: await request };
  } catch (problem) {
    if (problem instanceof Problem && problem.status === OUTDATED) return 'outdated';
    throw problem;
  }
}

/**
 * @param {{title: string, button: string, isRepeated: boolean}} words
 * @param {Consequences} consequences
 * @param {() => Promise<Outcome>} send
 * @returns {Promise<Outcome | null>}
 */
async function askAndSend({ title, button, isRepeated }, { lines, question }, send) {
  const content = [
    isRepeated && el('p', { role: 'alert' }, 'Nothing was done yet, because the consequences have changed meanwhile.'),
    el('ul.consequences', {}, lines.map((line) => el('li', {}, coded(capitalize(line, title))))),
    question !== null && el('p', {}, coded(`${capitalize(question, title)}?`)),
  ];
  /** @type {Outcome | null} */
  let outcome = null;
  const act = async () => {
    outcome = await send();
  };
  const { dialog } = askUser({ title, content, button, danger: question !== null, act });
  await new Promise((resolve) => dialog.addEventListener('close', resolve));
  return outcome;
}

/**
 * Leaves a name at the beginning as it is: a word with other signs than letters, or the one with which the title ends.
 * @param {string} text
 * @param {string} title
 */
function capitalize(text, title) {
  const [word] = text.split(' ');
  if (!/^\p{L}+[,:]?$/u.test(word) || title.endsWith(` ${word}`)) return text;
  return text.charAt(0).toUpperCase() + text.slice(1);
}
