/**
 * The names in a folder, or those that a search finds below it. A folder is read to its end and sorted. A search, and what a folder has
 * beyond `MAX_SORTED_NAMES`, is read page by page as it comes into view.
 */

import { ask, query } from './api.js';
import { sorted } from './order.js';
import { MOST_ROWS } from './rows.js';

/** @typedef {{name: string, order: string, folder?: boolean, size?: number, modified_ms?: number, type?: string}} Item */
/** @typedef {import('./order.js').Order} Order */
/** @typedef {import('./api.js').Problem} Problem */

/** The first page is small, so that it is there at once. Not so at the top, where the machine goes through all buckets for it anyway. */
const FIRST_PAGE_NAMES = 200;
const PAGE_NAMES = 1000;

/** A search goes on until it has found so many more. */
const FOUND_NAMES = 20;

/** Longer lists stay in the order of the cluster. `order.rs` has the same limit for guests. */
export const MAX_SORTED_NAMES = 50_000;

export class Listing {
  /**
   * @param {{prefix: string, search: string, order: Order}} wanted
   * @param {() => void} changed is called after each page
   */
  constructor({ prefix, search, order }, changed) {
    this.prefix = prefix;
    this.search = search;
    this.order = order;
    this.changed = changed;
    /** @type {Item[]} all that was read, in the order of the cluster */
    this.read = [];
    /** @type {Item[]} what is to be shown; it is replaced, and never changed */
    this.items = [];
    /** @type {string | null | undefined} where the next page begins; null after the last */
    this.next = undefined;
    /** Whether there is no such folder. */
    this.isMissing = false;
    this.loading = false;
    /** @type {Problem | null} */
    this.error = null;
    this.stop = new AbortController();
    this.refreshes = 0;
  }

  /** Whether every name is here. */
  get whole() {
    return this.next === null;
  }

  get full() {
    return this.read.length >= MOST_ROWS;
  }

  get tooLong() {
    return this.read.length > MAX_SORTED_NAMES;
  }

  /** Whether `order` holds, or will when the rest has been read. */
  get sortable() {
    return !this.tooLong && (this.whole || !this.search);
  }

  /** Whether it is cheap to read again. */
  get short() {
    return this.whole && this.read.length <= PAGE_NAMES;
  }

  end() {
    this.stop.abort();
  }

  /** Reads the folder, or the next page. */
  async more() {
    if (this.loading || this.whole || this.full || this.error) return;
    this.loading = true;
    const before = this.read.length;
    const enough = this.search ? before + FOUND_NAMES : Math.max(before, MAX_SORTED_NAMES) + 1;
    try {
      while (!this.whole && this.read.length < enough) {
        const isFirst = this.next === undefined;
        const page = await this.page(this.next, isFirst && (this.prefix || this.search) ? FIRST_PAGE_NAMES : PAGE_NAMES);
        this.read.push(...page.items);
        this.next = page.next;
        this.isMissing = page.isMissing;
        if (this.whole) break;
        // In any other order, the first page says nothing about what will be at the top.
        if (this.search || (isFirst && this.order.by === 'name' && !this.order.descending)) this.sort(this.order);
        this.changed();
      }
    } catch (problem) {
      if (this.stop.signal.aborted) return;
      this.error = /** @type {Problem} */ (problem);
    }
    this.loading = false;
    this.sort(this.order);
    this.changed();
  }

  /**
   * @param {string | null | undefined} after
   * @param {number} limit
   * @returns {Promise<{items: Item[], next: string | null, isMissing: boolean}>}
   */
  async page(after, limit) {
    const path = `/api/files${query({ prefix: this.prefix, after, limit, search: this.search })}`;
    /** @type {{folders: Item[], files: Item[], next?: string, is_missing?: boolean}} */
    const { folders, files, next, is_missing: isMissing = false } = await ask('GET', path, undefined, { signal: this.stop.signal });
    const items = [...folders.map((folder) => ({ ...folder, folder: true })), ...files];
    return { items: items.sort((one, other) => (one.name < other.name ? -1 : 1)), next: next ?? null, isMissing };
  }

  /** Reads a whole list again. The present items stay until that has finished. */
  async refresh() {
    this.refreshes += 1;
    const turn = this.refreshes;
    /** @type {Item[]} */
    const read = [];
    /** @type {string | null | undefined} */
    let next;
    let isMissing = false;
    while (next !== null && read.length <= MAX_SORTED_NAMES) {
      const page = await this.page(next, PAGE_NAMES);
      if (turn !== this.refreshes) return;
      read.push(...page.items);
      ({ next, isMissing } = page);
    }
    const known = new Map(this.read.map((item) => [item.name, item]));
    /** @param {Item} item */
    const isKnown = ({ name, size, modified_ms }) => known.has(name) && known.get(name)?.size === size && known.get(name)?.modified_ms === modified_ms;
    if (next === null && isMissing === this.isMissing && read.length === known.size && read.every(isKnown)) return;
    this.read = read;
    this.next = next;
    this.isMissing = isMissing;
    this.sort(this.order);
    this.changed();
  }

  /** @param {Order} order */
  sort(order) {
    this.order = order;
    this.items = this.sortable ? sorted(this.read, order) : [...this.read];
  }
}
