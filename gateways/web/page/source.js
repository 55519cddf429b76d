/** How tiles and the viewer reach files: with the session, or through a link. */

import { query, ROOT, refusal, usualHeaders } from './api.js';
import { encoded } from './format.js';

/**
 * A file as its folder lists it. One that is only known by its address has nothing but a name.
 * @typedef {{name: string, size?: number, modified_ms?: number, type?: string, view?: import('./versions.js').View}} Listed
 */

/**
 * @typedef {object} Source
 * @property {(file: Listed, parameters?: Record<string, string>) => string} address for `fetch`, which also sends `headers`
 * @property {() => Record<string, string>} headers
 * @property {(file: Listed) => Promise<string>} direct for an element that fetches by itself
 * @property {(file: Listed) => unknown} download
 * @property {(status: number, text: string) => Error} explain describes an answer with an error status
 */

/** @type {Source} */
export const SESSION = {
  address: ({ name, view }, parameters = {}) => `${ROOT}/files/${encoded(name)}${query({ ...view, ...parameters })}`,
  headers: () => usualHeaders(),
  explain: refusal,
  // That module brings the tray of uploads, for which the pages of guests have no place.
  direct: async ({ name, view }) => (await import('./download.js')).addressOf(name, view),
  download: async ({ name, view }) => (await import('./download.js')).download(name, view),
};

/**
 * Fetches a file, or with `parameters` its thumbnail. Throws the problem that an error status describes.
 * @param {Source} source
 * @param {Listed} file
 * @param {AbortSignal} signal
 * @param {{parameters?: Record<string, string>, headers?: Record<string, string>}} [options]
 * @returns {Promise<Response>}
 */
export async function fetchFile(source, file, signal, { parameters, headers } = {}) {
  const response = await fetch(source.address(file, parameters), { signal, headers: { ...source.headers(), ...headers } });
  // An empty file has no range that could be sent.
  if (response.status === 416) return new Response('');
  if (!response.ok) throw source.explain(response.status, await response.text());
  return response;
}
