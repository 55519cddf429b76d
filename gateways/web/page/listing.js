/** The names in a folder, or those that a search finds below it, read page by page as they come into view. */

import { ask, query } from './api.js';
import { MOST_ROWS } from './rows.js';

/** The first page is small, so that it is there at once. */
const FIRST = 200;
const FURTHER = 1000;

/** Lists of up to this many names are sorted here, folders first and 2 before 10. Longer ones stay in the order of the cluster. */
const SORTED = 20_000;

const NAMES = new Intl.Collator('en', { numeric: true, sensitivity: 'base' });

const ORDERS = {
  name: (one, other) => NAMES.compare(one.name, other.name),
  size: (one, other) => (other.size ?? other.bytes ?? 0) - (one.size ?? one.bytes ?? 0),
  modified: (one, other) => (other.modified_ms ?? 0) - (one.modified_ms ?? 0),
};

export class Listing {
  constructor(prefix, search, changed) {
    Object.assign(this, { prefix, search, changed, items: [], next: undefined, loading: false, error: null, order: 'name' });
    this.stop = new AbortController();
  }

  /** Whether every name is here. */
  get whole() {
    return this.next === null;
  }

  get full() {
    return this.items.length >= MOST_ROWS;
  }

  end() {
    this.stop.abort();
  }

  /** Reads the next page. A search reads further pages if it finds too little on this one. */
  async more() {
    if (this.loading || this.whole || this.full || this.error) return;
    this.loading = true;
    try {
      const before = this.items.length;
      do {
        const page = await this.page(this.next, before ? FURTHER : FIRST);
        this.items = this.items.concat(page.items);
        this.next = page.next;
        if (this.items.length === before) this.changed();
      } while (this.next !== null && this.items.length < before + (this.search ? 20 : 1));
      this.sort();
    } catch (problem) {
      if (this.stop.signal.aborted) return;
      this.error = problem;
    }
    this.loading = false;
    this.changed();
  }

  async page(after, limit) {
    const path = `/api/files${query({ prefix: this.prefix, after, limit, search: this.search })}`;
    const { folders, files, next } = await ask('GET', path, undefined, { signal: this.stop.signal });
    const items = [...folders.map((folder) => ({ ...folder, folder: true })), ...files];
    return { items: items.sort((one, other) => (one.name < other.name ? -1 : 1)), next: next ?? null };
  }

  /** Reads a short list again, as others may have changed it. */
  async again() {
    if (this.loading || !this.whole || this.items.length > FURTHER) return;
    let items = [];
    let next;
    do {
      const page = await this.page(next, FURTHER);
      items = items.concat(page.items);
      next = page.next;
      // A search takes several pages, however little it finds. The previous results stay until it has finished.
    } while (this.search && next !== null && items.length <= FURTHER);
    const print = (list) => list.map((item) => `${item.name}\n${item.size}\n${item.modified_ms}`).sort().join('\n');
    if (next === null && print(items) === print(this.items)) return;
    this.items = items;
    this.next = next;
    this.sort();
    this.changed();
  }

  /** Orders by name, size or time, if the list is complete and not too long. */
  sort(order = this.order) {
    this.order = order;
    if (!this.sortable) return;
    const compare = ORDERS[order];
    this.items = [...this.items].sort((one, other) => Boolean(other.folder) - Boolean(one.folder) || compare(one, other) || ORDERS.name(one, other));
  }

  get sortable() {
    return this.whole && this.items.length <= SORTED;
  }
}
