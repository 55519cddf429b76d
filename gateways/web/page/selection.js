/** The selected files and folders. They are known by name, as the list may change meanwhile. */

/** @typedef {import('./listing.js').Item} Item */

export class Selection {
  constructor() {
    /** @type {Map<string, Item>} */
    this.byName = new Map();
    /** The name at which a range begins. */
    this.anchor = '';
  }

  get size() {
    return this.byName.size;
  }

  get items() {
    return [...this.byName.values()];
  }

  /** @param {Item} item */
  has(item) {
    return this.byName.has(item.name);
  }

  /** @param {Item[]} items */
  set(items) {
    this.byName = new Map(items.map((item) => [item.name, item]));
  }

  /**
   * Forgets what is no longer there.
   * @param {Item[]} all
   */
  limitTo(all) {
    if (this.size) this.set(all.filter((item) => this.has(item)));
  }

  /**
   * Selects or clears an item or, with Shift, all from the one that was picked before.
   * @param {Item[]} items
   * @param {number} index
   * @param {{shiftKey: boolean}} event
   * @returns {number[]} the indexes of the items that are concerned
   */
  pick(items, index, { shiftKey }) {
    const isOn = !this.has(items[index]);
    const anchor = shiftKey ? items.findIndex((item) => item.name === this.anchor) : -1;
    const from = anchor < 0 ? index : anchor;
    const indexes = Array.from({ length: Math.abs(index - from) + 1 }, (_, offset) => Math.min(from, index) + offset);
    for (const at of indexes) {
      if (isOn) this.byName.set(items[at].name, items[at]);
      else this.byName.delete(items[at].name);
    }
    this.anchor = items[index].name;
    return indexes;
  }
}
