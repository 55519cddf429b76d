/** A list in a dialog that is read page by page. Each line has a title, details and buttons. */

import { el, say, showError } from './elements.js';

/** @typedef {[label: string, act: () => unknown]} Action */
/** @typedef {{title: string, details?: (string | false)[], actions: (Action | false)[]}} Line */
/** @typedef {Record<string, string | null>} Cursor the parameters that ask for a page */
/** @typedef {(cursor: Cursor) => Promise<{lines: Line[], next: Cursor | null}>} Source */

export class Lines {
  constructor() {
    /** @type {HTMLElement} */
    this.list = el('ul.lines', { tabindex: -1 });
    /** @type {HTMLElement} */
    this.status = el('p.soft', { role: 'status' });
    /** @type {HTMLElement} */
    this.error = el('p.error', { role: 'alert' });
    /** @type {HTMLElement} */
    this.element = el('div', {}, this.status, this.error, this.list);
    /** @type {Source | null} */
    this.source = null;
  }

  /**
   * Replaces all lines.
   * @param {Source} source
   * @param {string} empty is shown if there are none
   */
  async show(source, empty) {
    this.source = source;
    await this.attempt(async () => {
      if (this.list.contains(document.activeElement)) this.list.focus();
      this.list.replaceChildren();
      await this.add(source, {});
      if (this.source === source && !this.list.children.length) this.list.append(el('li', {}, empty));
    });
  }

  /**
   * Adds the next page that is not empty.
   * @param {Source} source
   * @param {Cursor} cursor
   */
  async add(source, cursor) {
    let page = await source(cursor);
    while (!page.lines.length && page.next && this.element.isConnected) page = await source(page.next);
    if (this.source !== source) return;
    this.list.append(...page.lines.map((line) => this.line(line)));
    const { next } = page;
    if (!next) return;
    /** @type {HTMLElement} */
    const more = this.line({ title: '', actions: [['Show more', () => this.add(source, next).then(() => more.remove())]] });
    this.list.append(more);
  }

  /**
   * @param {Line} line
   * @returns {HTMLElement}
   */
  line({ title, details = [], actions }) {
    const buttons = actions.filter((action) => action !== false).map(([label, act]) => {
      const button = el('button', { type: 'button', 'aria-label': `${label} ${title}`.trim() }, label);
      button.addEventListener('click', async () => {
        if (button.ariaBusy) return;
        button.ariaBusy = 'true';
        await this.attempt(act);
        button.ariaBusy = null;
      });
      return button;
    });
    return el('li', {}, el('div', {}, el('b', {}, title), el('p.soft', {}, details.filter(Boolean).join(' · '))), el('div.buttons', {}, buttons));
  }

  /**
   * Does something, and shows why if it fails.
   * @param {() => unknown} work
   */
  async attempt(work) {
    say(this.error, '');
    try {
      await work();
    } catch (problem) {
      showError(this.error, problem);
      this.error.scrollIntoView({ block: 'nearest' });
    }
  }
}
