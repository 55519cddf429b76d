/**
 * Small copies of pictures, for the grid. The browser makes them, a few at a time and only for tiles that are still drawn. So no machine
 * decodes what users have stored, and a phone holds few pictures in full size.
 */

import { ROOT, usualHeaders } from './api.js';
import { encoded } from './format.js';

/** @typedef {{name: string, size: number, modified_ms: number}} Picture */

const SIDE_PIXELS = 360;
const MAX_PICTURE_BYTES = 50_000_000;
const MAX_RUNNING = 3;
const FETCH_TIMEOUT_MS = 60_000;
/** Each takes some 30 kB. */
const MAX_KEPT = 1000;

/** @type {Map<string, Promise<string | null>>} data URLs, the oldest first; null for what this browser cannot show */
const kept = new Map();
/** @type {{frame: HTMLElement, picture: Picture}[]} */
let waiting = [];
let running = 0;

/**
 * Replaces what is in `frame` with a thumbnail, once there is one.
 * @param {HTMLElement} frame
 * @param {Picture} picture
 */
export function showThumbnail(frame, picture) {
  if (kept.has(identity(picture))) fill(frame, picture);
  else if (picture.size <= MAX_PICTURE_BYTES) waiting.push({ frame, picture });
  // By then the frame is in the document.
  queueMicrotask(next);
}

/** @param {Picture} picture */
function identity({ name, size, modified_ms: modified }) {
  return `${name}\n${size}\n${modified}`;
}

async function next() {
  waiting = waiting.filter(({ frame }) => frame.isConnected);
  const first = running < MAX_RUNNING && waiting.shift();
  if (!first) return;
  running += 1;
  await fill(first.frame, first.picture);
  running -= 1;
  next();
}

/**
 * @param {HTMLElement} frame
 * @param {Picture} picture
 */
async function fill(frame, picture) {
  const key = identity(picture);
  if (!kept.has(key)) kept.set(key, shrink(picture));
  const [oldest] = kept.keys();
  if (kept.size > MAX_KEPT) kept.delete(oldest);
  try {
    const src = await kept.get(key);
    if (src) frame.replaceChildren(Object.assign(new Image(), { src, alt: '', draggable: false }));
  } catch {
    // It is fetched again when its tile is next drawn.
    kept.delete(key);
  }
}

/**
 * The square in the middle of a picture.
 * @param {Picture} picture
 * @returns {Promise<string | null>}
 */
async function shrink({ name }) {
  const response = await fetch(`${ROOT}/files/${encoded(name)}`, { headers: usualHeaders(), signal: AbortSignal.timeout(FETCH_TIMEOUT_MS) });
  if (!response.ok) throw new Error(`status ${response.status}`);
  const bitmap = await createImageBitmap(await response.blob()).catch(() => null);
  const canvas = Object.assign(document.createElement('canvas'), { width: SIDE_PIXELS, height: SIDE_PIXELS });
  const paint = canvas.getContext('2d');
  if (!bitmap || !paint) return null;
  const side = Math.min(bitmap.width, bitmap.height);
  Object.assign(paint, { fillStyle: 'white', imageSmoothingQuality: 'high' });
  paint.fillRect(0, 0, SIDE_PIXELS, SIDE_PIXELS);
  paint.drawImage(bitmap, (bitmap.width - side) / 2, (bitmap.height - side) / 2, side, side, 0, 0, SIDE_PIXELS, SIDE_PIXELS);
  bitmap.close();
  return canvas.toDataURL('image/jpeg', 0.8);
}
