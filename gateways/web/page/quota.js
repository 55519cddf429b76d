/** The line above a folder that says how much of its bucket's quota is used. */

import { ask, query } from './api.js';
import { el } from './elements.js';
import { bytes, counted, number } from './format.js';

/**
 * @typedef {object} Quota
 * @property {string} bucket
 * @property {number | null} max_bytes
 * @property {number | null} max_files
 * @property {number} used_bytes
 * @property {number} used_files
 * @property {string} state
 */

export class QuotaLine {
  constructor() {
    this.element = el('p.soft.quota', {});
    this.bucket = '';
  }

  /**
   * Shows the quota that applies to a folder, if there is one. If the machine does not answer, the line stays as it is.
   * @param {string} prefix
   */
  async read(prefix) {
    const bucket = prefix.slice(0, prefix.indexOf('/') + 1);
    if (bucket !== this.bucket) this.element.replaceChildren();
    this.bucket = bucket;
    const answer = bucket && await ask('GET', `/api/quota${query({ name: bucket })}`).catch(() => null);
    if (answer && bucket === this.bucket) this.element.replaceChildren(...(answer.quota ? drawQuota(answer.quota, `Quota of ${answer.quota.bucket}: `) : []));
  }
}

/**
 * A meter, and how much of each limit is used.
 * @param {Quota} quota
 * @param {string} [label] begins the text
 */
export function drawQuota({ max_bytes, max_files, used_bytes, used_files, state }, label = '') {
  const shares = [
    max_bytes && `${bytes(used_bytes)} of ${bytes(max_bytes)}`,
    max_files && `${number(used_files)} of ${counted(max_files, 'file')}`,
  ];
  const value = Math.max(max_bytes ? used_bytes / max_bytes : 0, max_files ? used_files / max_files : 0);
  const text = `${label}${shares.filter(Boolean).join(' and ')} used.`;
  return [el('meter', { value, high: 0.9, 'aria-hidden': 'true' }), text, state === 'ok' ? '' : el('b', {}, ` It is ${state}.`)];
}
