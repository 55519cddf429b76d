/** Shows the QR codes that a machine has computed. */

import { svg } from './elements.js';

/** The width of the white margin around a QR code, in modules. Scanners need it. */
const QUIET = 4;

/**
 * @param {{svg: string, size: number}} code
 * @param {string} label what screen readers say
 * @returns {SVGElement}
 */
export function qrCode({ svg: path, size }, label) {
  const side = size + 2 * QUIET;
  return svg('svg.code', { viewBox: `${-QUIET} ${-QUIET} ${side} ${side}`, role: 'img', 'aria-label': label }, svg('path', { d: path }));
}
