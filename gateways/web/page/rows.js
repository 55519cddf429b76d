/**
 * A list of any length, of which only the rows in view are elements. A row keeps its element while it is in view, and
 * the row that has or had the focus keeps it always, so that keyboards and screen readers do not lose their place.
 */

import { el } from './elements.js';

/** Rows beyond the edges of the window that are drawn, too. */
const SPARE = 12;

/** The most rows in a list: Firefox draws no element that is taller than about 17 million pixels. */
export const MOST_ROWS = 300_000;

export class Rows {
  /** `draw(item, index)` makes the element of a row; `reached` is called when the last rows come into view. */
  constructor({ draw, reached }) {
    this.draw = draw;
    this.reached = reached;
    this.items = [];
    this.drawn = new Map();
    this.current = 0;
    /** The name of the current item, also while there are no items because they are read again. */
    this.name = undefined;
    this.waits = false;
    this.box = el('div.rows', { role: 'rowgroup' });
    this.onscroll = () => this.refresh();
    addEventListener('scroll', this.onscroll, { passive: true });
    addEventListener('resize', this.onscroll, { passive: true });
  }

  end() {
    removeEventListener('scroll', this.onscroll);
    removeEventListener('resize', this.onscroll);
  }

  /**
   * Shows other items. The focus stays on the item of the same name, or else at the same place, and the page is not scrolled to it. A list
   * without items, such as one that is still being read, cannot have the focus: `waits` says that the next items get it.
   */
  set(items) {
    const focused = this.box.contains(document.activeElement) || (this.waits && document.activeElement === document.body);
    const name = this.items[this.current]?.name ?? this.name;
    this.name = name;
    this.items = items;
    const same = name === undefined ? -1 : items[this.current]?.name === name ? this.current : items.findIndex((item) => item.name === name);
    this.current = Math.max(0, same >= 0 ? same : Math.min(this.current, items.length - 1));
    for (const row of this.drawn.values()) row.remove();
    this.drawn.clear();
    this.refresh();
    this.waits = focused && !items.length;
    if (focused && items.length) this.row(this.current).focus({ preventScroll: true });
  }

  /** The height of a row in pixels; narrow screens have higher ones. */
  get height() {
    return parseFloat(getComputedStyle(this.box).getPropertyValue('--row')) || 44;
  }

  /**
   * How many items stand side by side: more than one if the style gives a least width of a tile.
   * @returns {number}
   */
  get columns() {
    return Math.floor(this.box.clientWidth / parseFloat(getComputedStyle(this.box).getPropertyValue('--tile'))) || 1;
  }

  /**
   * @param {HTMLElement} row
   * @param {number} index
   */
  place(row, index) {
    const { height, columns } = this.layout;
    row.style.width = `${100 / columns}%`;
    row.style.transform = `translate(${(index % columns) * 100}%, ${Math.floor(index / columns) * height}px)`;
  }

  /** Draws what is in view now. */
  refresh() {
    const { height, columns, layout } = this;
    this.layout = { height, columns };
    if (height !== layout?.height || columns !== layout.columns) for (const [index, row] of this.drawn) this.place(row, index);
    this.box.style.height = `${Math.ceil(this.items.length / columns) * height}px`;
    const top = -this.box.getBoundingClientRect().top;
    const first = Math.max(0, Math.floor(top / height) * columns - SPARE);
    const end = Math.min(this.items.length, Math.ceil((top + innerHeight) / height) * columns + SPARE);
    for (const [index, row] of this.drawn) {
      if ((index < first || index >= end) && index !== this.current && !row.contains(document.activeElement)) {
        row.remove();
        this.drawn.delete(index);
      }
    }
    for (let index = first; index < end; index += 1) this.row(index);
    // The current row is always drawn, or the Tab key would not lead into the list.
    if (this.items.length) this.row(this.current);
    if (end >= this.items.length) this.reached();
  }

  row(index) {
    let row = this.drawn.get(index);
    if (!row) {
      row = this.draw(this.items[index], index);
      row.tabIndex = index === this.current ? 0 : -1;
      this.place(row, index);
      this.drawn.set(index, row);
      // Screen readers read in the order of the document.
      const after = [...this.drawn.keys()].filter((other) => other > index);
      this.box.insertBefore(row, after.length ? this.drawn.get(Math.min(...after)) : null);
    }
    return row;
  }

  /** Redraws one row, such as after it was selected. */
  redraw(index) {
    const old = this.drawn.get(index);
    if (!old) return;
    const focused = old.contains(document.activeElement);
    old.remove();
    this.drawn.delete(index);
    const row = this.row(index);
    if (focused) row.focus({ preventScroll: true });
  }

  /** Makes a row the one that the Tab key leads to, as something in it got the focus. */
  visit(index) {
    const before = this.drawn.get(this.current);
    if (before) before.tabIndex = -1;
    this.current = index;
    this.row(index).tabIndex = 0;
  }

  /** Moves the focus to a row and brings it into view. */
  focus(index) {
    if (!this.items.length) return;
    const next = Math.max(0, Math.min(this.items.length - 1, index));
    this.visit(next);
    const row = this.row(next);
    row.focus({ preventScroll: true });
    const { top, bottom } = row.getBoundingClientRect();
    if (top < 120) scrollBy(0, top - 120);
    else if (bottom > innerHeight - 80) scrollBy(0, bottom - innerHeight + 80);
  }
}
