/** Says who still has access after a change that was meant to end it. */

import { open } from './dialog.js';
import { coded, el } from './elements.js';

/**
 * @param {string} title
 * @param {?{remaining: string[]}} answer to a change that was meant to end access
 */
export function showRemaining(title, answer) {
  if (answer?.remaining) open(title, el('ul', { role: 'alert' }, answer.remaining.map((text) => el('li', {}, coded(text)))));
}
