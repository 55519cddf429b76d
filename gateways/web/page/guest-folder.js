/** Adds the viewer to the page of a link to a folder. Without this script, each file opens by itself. */

import { Problem, problem, query, ROOT } from './api.js';
import { guardClicks } from './clicks.js';
import { el } from './elements.js';
import { last } from './format.js';
import { showThumbnail } from './thumbnails.js';
import { Viewer } from './viewer.js';

/** @typedef {import('./source.js').Listed} Listed */

/** Longest wait for the names of the folder. */
const LISTING_MS = 10_000;

/**
 * @param {Listed} file
 * @param {Record<string, string>} [parameters]
 */
const address = (file, parameters = {}) => `./${encodeURIComponent(last(file.name))}${query(parameters)}`;

/**
 * A machine tells a guest in plain text why a link does not work, such as that it has ended. A proxy would answer in HTML.
 * @param {number} status
 * @param {string} text
 */
function explain(status, text) {
  if (status === 401) return new Problem('This link has ended, or needs its password again. Reload the page.', 'link', status);
  const general = problem(status, text);
  if (!text || text.trimStart().startsWith('<')) return general;
  return new Problem(text, general.kind === 'missing' ? 'link' : general.kind, status);
}

/** @type {import('./source.js').Source} */
const LINK = {
  address,
  headers: () => ({}),
  explain,
  direct: async (file) => address(file),
  download: (file) => el('a', { href: address(file, { save: '1' }), download: true }).click(),
};

/**
 * The files of the whole folder, in their order, once they were asked for.
 * @type {Promise<Listed[]> | null}
 */
let listing = null;
/** @type {Viewer | null} */
let viewer = null;

/** @returns {Promise<Listed[]>} */
async function listFiles() {
  const response = await fetch(`./${location.search || '?'}&list=1`, { signal: AbortSignal.timeout(LISTING_MS) });
  return (await response.json()).files;
}

/** @param {Element} link */
function nameOf(link) {
  return decodeURIComponent(link.getAttribute('href') ?? '');
}

/** @param {HTMLAnchorElement} link */
async function view(link) {
  listing ??= listFiles().catch(() => []);
  const files = await listing;
  const file = files.find(({ name }) => last(name) === nameOf(link));
  if (viewer) return;
  if (!file) {
    location.assign(link.href);
    return;
  }
  // So the “back” of a phone closes the viewer, and does not leave the folder.
  history.pushState(null, '');
  viewer = new Viewer({ source: LINK, files, closed: () => history.back() });
  viewer.show(file);
}

/**
 * A tile has failed, perhaps only because the machine was busy. The icon behind it shows until another attempt succeeds.
 * @param {HTMLImageElement} tile
 */
function retry(tile) {
  const frame = el('span');
  const name = nameOf(tile.parentElement ?? tile);
  tile.replaceWith(frame);
  if (tile.src.endsWith('?thumbnail=tile')) showThumbnail(frame, { name, type: 'image/jpeg' }, LINK);
}

guardClicks();
document.head.append(el('link', { rel: 'stylesheet', href: `${ROOT}/page/viewer.css` }));

for (const tile of document.querySelectorAll('img')) {
  if (tile.complete && tile.currentSrc && !tile.naturalWidth) retry(tile);
  else tile.addEventListener('error', () => retry(tile));
}

document.addEventListener('click', (event) => {
  const link = event.target instanceof Element && event.target.closest('.file a');
  if (!(link instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  view(link);
});

addEventListener('popstate', () => {
  viewer?.close();
  viewer = null;
});
