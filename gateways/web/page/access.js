/** Shows who has access to a file or folder, why, and the command that ends it. */

import { ask, query } from './api.js';
import { open } from './dialog.js';
import { el, showError } from './elements.js';
import { moment } from './format.js';

/**
 * One way in. A credential has no place: it reaches those of the other rows of its key.
 * @typedef {{who: string, may: string[], place: ?string, why: string, if: ?string, until: ?string, end: ?string}} Row
 */

/** @param {string} name a file or folder, or empty for everything */
export async function showAccess(name) {
  const list = el('ul.lines.access', {}, el('li', {}, 'Reading …'));
  const help = el('p.soft', {}, 'Each line is one way in. The command under it ends that way, and may end others of the same holder.');
  open(`Who has access to ${name || 'everything'}`, [help, list], { wide: true });
  try {
    /** @type {{rows: Row[], left_out: string[]}} */
    const { rows, left_out: leftOut } = await ask('GET', `/api/access${query({ name })}`);
    list.replaceChildren(...rows.map(drawRow), ...leftOut.map((text) => el('li.soft', {}, text)));
  } catch (problem) {
    list.replaceChildren(showError(el('li.error', { role: 'alert' }), problem));
  }
}

/** @param {Row} row */
function drawRow({ who, may, place, why, if: condition, until, end }) {
  const abilities = may.filter((ability) => ability !== 'list' || !may.includes('read')).join(', ');
  const terms = [place && why, condition && `if ${condition}`, until && `until ${moment(Date.parse(until))}`].filter(Boolean);
  const what = place ? ` may ${abilities} ${place === '/' ? 'everything' : place}` : ` · ${why}`;
  return el(place ? 'li' : 'li.credential', {}, el('div', {},
    el('p', {}, el('b', {}, who), what),
    terms.length > 0 && el('p.soft', {}, terms.join(' · ')),
    end && el('p', {}, el('code', {}, end))));
}
