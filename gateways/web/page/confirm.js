/** Makes a change that may be harmful. The machine names its consequences, as it does for the command line, and the user confirms them. */

import { ask } from './api.js';
import { ask as askUser } from './dialog.js';
import { coded, el } from './elements.js';

/** @typedef {{lines: string[], question: string | null}} Consequences */

/**
 * Asks for the consequences of a request, and sends it if there are none or the user agrees. Resolves to null if the user does not.
 * @param {{title: string, button: string, method: string, path: string, body?: object, timeout?: number}} change
 * @returns {Promise<{answer: any} | null>}
 */
export async function confirmAndSend({ title, button, method, path, body = {}, timeout }) {
  /** @type {Consequences} */
  const { lines, question } = await ask(method, path, { ...body, dry_run: true }, { timeout });
  const send = () => ask(method, path, { ...body, confirmed: question !== null }, { timeout });
  if (!lines.length && question === null) return { answer: await send() };
  const content = [
    el('ul.consequences', {}, lines.map((line) => el('li', {}, coded(capitalize(line, title))))),
    question !== null && el('p', {}, coded(`${capitalize(question, title)}?`)),
  ];
  /** @type {{answer: any} | null} */
  let sent = null;
  const act = async () => {
    sent = { answer: await send() };
  };
  const { dialog } = askUser({ title, content, button, danger: question !== null, act });
  await new Promise((resolve) => dialog.addEventListener('close', resolve));
  return sent;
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
