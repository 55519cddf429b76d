/**
 * Builds elements. Texts become text nodes, never markup, so that a name or a message cannot inject anything into the page.
 * Nor can it reorder its letters. Content that has to stay as it is comes as a `Text`.
 */

import { inOrder } from './names.js';

const SVG = 'http://www.w3.org/2000/svg';

/** `el('button.quiet', {onclick: f}, 'Text')`: functions become listeners, null and false attributes are left out. */
export function el(tag, attributes = {}, ...children) {
  const [name, ...classes] = tag.split('.');
  return fill(document.createElement(name), classes, attributes, children);
}

/** Builds an SVG element, with the same arguments as `el`. */
export function svg(tag, attributes = {}, ...children) {
  const [name, ...classes] = tag.split('.');
  return fill(document.createElementNS(SVG, name), classes, attributes, children);
}

function fill(element, classes, attributes, children) {
  if (classes.length) element.classList.add(...classes);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(key.slice(2), value);
    else if (key === 'value' || key === 'checked') element[key] = value;
    else if (value !== null && value !== undefined && value !== false) element.setAttribute(key, value === true ? '' : value);
  }
  element.append(...children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false)
    .map((child) => (typeof child === 'string' ? inOrder(child) : child)));
  return element;
}

/** Changes a text only if it differs: screen readers then say it once. */
export function say(element, text) {
  if (element.textContent !== inOrder(text)) element.textContent = inOrder(text);
}

/** Turns a text into nodes, with the parts between backticks as code. */
export function coded(text) {
  return text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? el('code', {}, part) : part));
}

/**
 * Shows an error in `element`, with its commands and settings as code.
 * @param {Element} element
 * @param {unknown} problem an error, or its text
 * @returns {Element} `element`
 */
export function showError(element, problem) {
  element.replaceChildren();
  return fill(element, [], {}, coded(problem?.marked ?? problem?.message ?? problem ?? ''));
}

/**
 * A field for a name, a path or an address, which the browser neither completes nor corrects.
 * @param {object} [attributes]
 * @returns {HTMLInputElement}
 */
export function makeInput(attributes) {
  return el('input', { autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false', ...attributes });
}

/**
 * A progress bar.
 * @param {string} label
 * @param {number} done
 * @param {number} total with 0, the bar shows only that work is going on
 * @returns {HTMLProgressElement}
 */
export function drawProgress(label, done, total) {
  return el('progress', { 'aria-label': label, ...(total > 0 && { max: total, value: done }) });
}

const ICONS = {
  folder: 'M3 6.5h6l2 2.5h10v10H3z',
  file: 'M6 3h8l4 4v14H6zM14 3v4h4',
  image: 'M4 5h16v14H4zM4 16l5-5 4 4 3-3 4 4M15.5 9h.01',
  video: 'M4 5h16v14H4zM10 9l5 3-5 3z',
  audio: 'M9 18V6l10-2v12M9 18a2.5 2 0 1 1-5 0 2.5 2 0 0 1 5 0M19 16a2.5 2 0 1 1-5 0 2.5 2 0 0 1 5 0',
  text: 'M6 3h8l4 4v14H6zM9 11h6M9 14h6M9 17h4',
  more: 'M5 12h.01M12 12h.01M19 12h.01',
  close: 'M6 6l12 12M18 6L6 18',
  previous: 'M15 5l-7 7 7 7',
  next: 'M9 5l7 7-7 7',
  up: 'M12 19V5M6 11l6-6 6 6',
  plus: 'M12 5v14M5 12h14',
  grid: 'M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z',
  list: 'M4 6h16M4 12h16M4 18h16',
  download: 'M12 4v11M7 10l5 5 5-5M5 20h14',
  copy: 'M9 9h11v11H9zM15 9V4H4v11h5',
  move: 'M3 6.5h6l2 2.5h10v10H3zM9 14h6M13 11.5l2.5 2.5-2.5 2.5',
  done: 'M5 12.5l5 5L19 7',
  circle: 'M12 5a7 7 0 1 0 0 14 7 7 0 0 0 0-14',
  bin: 'M5 7h14M10 7V4h4v3M7 7l1 13h8l1-13',
};

/** One of the line drawings in `ICONS`, hidden from screen readers. */
export function icon(name) {
  return svg('svg.icon', { viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: ICONS[name] }));
}

/** Puts a text on the clipboard. Browsers offer no clipboard to pages without encryption, so there a selection has to do. */
async function copy(field, button) {
  field.select();
  try {
    await navigator.clipboard.writeText(field.value);
  } catch {
    document.execCommand('copy');
  }
  button.textContent = 'Copied';
  setTimeout(() => { button.textContent = 'Copy'; }, 2000);
}

/** A read-only text, such as a key or a link, with a button that copies it. */
export function copyable(text, label) {
  const field = el(text.includes('\n') ? 'textarea.code' : 'input.code', { readonly: true, 'aria-label': label, value: text, onfocus: () => field.select() });
  const button = el('button', { type: 'button', onclick: () => copy(field, button) }, 'Copy');
  return el('div.copyable', {}, field, button);
}
