/** The audit log, the newest changes first, a page at a time. */

import { query } from './api.js';
import { el } from './elements.js';
import { second } from './format.js';
import { LiveSection } from './live.js';
import { drawTable } from './table.js';

/** @typedef {{number: number, unix_ms: number, by: ?string, text: string}} Change */

/** The machine reads the whole log for each answer. In ms. */
const EVERY_MS = 10_000;

/** The log is searched when nothing was typed for so long, in ms. */
const TYPING_MS = 200;

/**
 * @param {HTMLElement} main
 * @returns {() => void}
 */
export function showAuditLog(main) {
  /**
   * The `before` of each page from the second up to the one that is shown.
   * @type {number[]}
   */
  let trail = [];
  let timer = 0;
  /** @type {LiveSection | undefined} */
  let live;
  const place = el('div', { tabindex: -1 });

  /** @param {number[]} next */
  const load = (next) => {
    trail = next;
    live?.stop();
    live = new LiveSection(`/api/audit${query({ name: filter.value.trim(), before: trail.at(-1) })}`, draw, { everyMs: EVERY_MS });
    if (place.contains(document.activeElement)) place.focus();
    place.replaceChildren(live.element);
  };
  /** @param {{changes: Change[], next: ?number}} answer */
  const draw = ({ changes, next }) => [
    drawTable({ label: 'Changes', headings: ['Time', 'By', 'Change'], items: changes, cells: drawChange, empty: 'No change matches.' }),
    el('div.buttons', {},
      trail.length > 0 && el('button', { type: 'button', onclick: () => load(trail.slice(0, -1)) }, 'Newer'),
      next !== null && el('button', { type: 'button', onclick: () => load([...trail, next]) }, 'Older')),
  ];
  const search = () => {
    clearTimeout(timer);
    timer = setTimeout(() => load([]), TYPING_MS);
  };
  /** @type {HTMLInputElement} */
  const filter = el('input.filter', { type: 'search', 'aria-label': 'Find a name', placeholder: 'Find a name', oninput: search });

  main.append(el('section', { 'aria-label': 'Audit log' },
    el('div.heading', {}, el('h2', {}, 'Audit log'), el('a.button', { href: '#/keys' }, 'Back')),
    el('p.soft', {}, 'The last 1,000 sign-ins and changes of people, keys, machines and settings.'), filter, place));
  load([]);
  return () => {
    clearTimeout(timer);
    live?.stop();
  };
}

/** @param {Change} change */
function drawChange({ unix_ms: ms, by, text }) {
  return [el('time', {}, second(ms)), by ?? el('span.soft', {}, 'token or cluster'), text];
}
