/** The tables of the administration screens. On a phone, each row becomes a block whose cells carry their headings. */

import { el } from './elements.js';
import { number } from './format.js';

/** More rows would slow a screen down. A filter finds the others. */
const MAX_ROWS = 200;

/**
 * @template Item
 * @param {{label: string, headings: string[], items: Item[], cells: (item: Item) => unknown[], empty: string}} table
 * The first cell names its row. A column of buttons has the heading ''.
 * @returns {HTMLElement}
 */
export function drawTable({ label, headings, items, cells, empty }) {
  if (!items.length) return el('p.soft.no-records', {}, empty);
  const head = headings.map((heading) => el('th', { scope: 'col' }, heading || el('span.hidden', {}, 'Actions')));
  const rows = items.slice(0, MAX_ROWS).map((item) => {
    const [name, ...rest] = cells(item);
    return el('tr', {}, el('th', { scope: 'row' }, name), rest.map((cell, index) => el('td', { 'data-heading': headings[index + 1] }, cell)));
  });
  return el('div', {},
    el('table.records', { 'aria-label': label }, el('thead', {}, el('tr', {}, head)), el('tbody', {}, rows)),
    items.length > MAX_ROWS && el('p.soft', {}, `The first ${MAX_ROWS} of ${number(items.length)} are shown.`));
}

/**
 * A field that narrows a table down. It belongs outside the `LiveSection` that it filters.
 * @param {string} label
 * @param {() => void} changed
 * @returns {{element: HTMLElement, matches: (text: string) => boolean}}
 */
export function makeFilter(label, changed) {
  const element = el('input.filter', { type: 'search', 'aria-label': label, placeholder: label, oninput: changed });
  return { element, matches: (text) => text.toLowerCase().includes(element.value.trim().toLowerCase()) };
}
