/** The view of a folder. It follows the address, and keeps the list, the buttons and the open file in step. */

import { isDue } from './activity.js';
import { query } from './api.js';
import { forFolder, forItem, forSelection } from './commands.js';
import { showPath } from './crumbs.js';
import { closeIdle } from './dialog.js';
import { el, say } from './elements.js';
import { encoded, last, number, parent } from './format.js';
import { Listing } from './listing.js';
import { menu } from './menu.js';
import { describeLimit, describeProgress, explainAbsence } from './notices.js';
import { OpenedFile } from './opened.js';
import { chooseOrder, storedOrder } from './order.js';
import { QuotaLine } from './quota.js';
import { drawRow, Heads } from './row.js';
import { Rows } from './rows.js';
import { Selection } from './selection.js';
import { may, mayAnywhere } from './session.js';
import { followKey } from './shortcuts.js';
import { Toolbar } from './toolbar.js';
import { noticeUnfinishedUploads } from './unfinished.js';
import { idle, whenStored } from './upload.js';
import { Uploader } from './uploader.js';

/** @typedef {import('./listing.js').Item} Item */

/** How often a folder that is open is read again, in ms. */
const AGAIN_MS = 15_000;

/** A search begins when nothing was typed for so long, in ms. */
const TYPING_MS = 250;

/** The entry of the browser's storage that says `grid` or `list`. */
const LAYOUT = 'layout of files';

/**
 * @param {HTMLElement} main
 * @param {string} path
 */
export function show(main, path) {
  const view = new Folder();
  main.append(view.element);
  view.follow(path);
  return Object.assign(() => view.end(), { follow: (/** @type {string} */ next) => view.follow(next) });
}

/**
 * `photos/2026/?search=rome` → its parts.
 * @param {string} path
 */
function parse(path) {
  const [name, question = ''] = path.split('?');
  let plain = name;
  try {
    plain = name.split('/').map(decodeURIComponent).join('/');
  } catch { /* typed by hand, with a lonely percent sign */ }
  return { prefix: parent(`${plain}x`), file: plain.endsWith('/') ? '' : plain, search: new URLSearchParams(question).get('search') ?? '' };
}

export class Folder {
  constructor() {
    this.prefix = '';
    this.isNew = true;
    this.listing = new Listing({ prefix: '', search: '', order: storedOrder() }, () => {});
    /** @type {OpenedFile | null} */
    this.opened = null;
    /** @type {{scrollY: number, first: string, last: string} | null} where the list was when the viewer opened, and what that has shown */
    this.viewed = null;
    this.selection = new Selection();
    /** @type {Map<string, number>} how far each list was scrolled */
    this.places = new Map();
    this.typing = 0;
    this.toolbar = new Toolbar();
    this.uploader = new Uploader(this);
    this.heads = new Heads({ selectAll: (isOn) => this.select(isOn ? this.listing.items : []), sort: (by) => this.sort(by) });
    /** @type {Rows} */
    this.rows = new Rows({ draw: (/** @type {Item} */ item, /** @type {number} */ index) => this.drawRow(item, index), reached: () => !this.isNew && this.listing.more() });
    this.crumbs = el('nav.crumbs', { 'aria-label': 'Folder' });
    this.search = el('input', { type: 'search', 'aria-label': 'Search in this folder and below', title: 'Words in any order, or a pattern such as *.jpg', oninput: () => this.searched() });
    this.limit = el('p.soft.limit', {});
    this.quota = new QuotaLine();
    this.state = el('p.soft', { role: 'status' });
    this.message = el('div', {});
    this.unfinished = el('div', {});
    this.grid = el('div.grid', { role: 'grid', 'aria-label': 'Files', 'aria-multiselectable': 'true', onkeydown: (/** @type {KeyboardEvent} */ event) => followKey(this, event) },
      this.heads.element, this.rows.box);
    this.element = el('section.files', { 'aria-label': 'Files' }, el('div.bar', {}, this.crumbs, this.search, this.toolbar.element),
      this.quota.element, this.limit, this.grid, this.message, this.state, this.unfinished, this.uploader.files, this.uploader.folder);
    this.lookedMs = Date.now();
    this.timer = setInterval(() => { if (isDue(this.lookedMs)) this.lookAgain(); }, AGAIN_MS);
    this.onfocus = () => this.lookAgain();
    addEventListener('focus', this.onfocus);
    this.unfollow = whenStored((/** @type {Set<string>} */ prefixes) => {
      if (![...prefixes].some((prefix) => prefix.startsWith(this.prefix))) return;
      // A long list would be read all the time.
      if (idle()) this.reload();
      else this.lookAgain();
    });
  }

  end() {
    clearTimeout(this.typing);
    this.opened?.close();
    this.listing.end();
    this.rows.end();
    this.unfollow();
    clearInterval(this.timer);
    removeEventListener('focus', this.onfocus);
    this.uploader.end();
  }

  /**
   * Navigates to the path in the address. If it names a file, that opens over its folder.
   * @param {string} path
   */
  follow(path) {
    const wanted = parse(path);
    const { file } = wanted;
    // What a search has found opens over its results.
    const isFound = this.listing.search !== '' && this.listing.items.some(({ name }) => name === file);
    const { prefix, search } = isFound ? this.listing : wanted;
    // Navigating while typing cancels the pending search.
    clearTimeout(this.typing);
    if (this.search.value.trim() !== search) this.search.value = search;
    // Closing a file leads back to the list in which it was clicked, however many others were looked at since.
    if (!this.opened) this.cameFromHere = !this.isNew && (prefix === this.prefix || (this.listing.search !== '' && prefix.startsWith(this.prefix)));
    if (this.isNew || prefix !== this.prefix || search !== this.listing.search) this.enter(prefix, search);
    if (this.opened && this.opened.name !== file) {
      this.opened.close();
      this.opened = null;
    }
    if (file) this.opened ??= new OpenedFile(file, this.listing, () => this.leaveFile());
    this.opened?.readAhead();
    if (file) this.viewed = { scrollY, first: file, ...this.viewed, last: file };
    else this.returnToPlace();
  }

  /** After the viewer, shows the list where it was, or else at the file that the user has stepped to. */
  returnToPlace() {
    const { viewed, listing } = this;
    this.viewed = null;
    if (!viewed) return;
    // The browser restores a position and a focus of its own first.
    requestAnimationFrame(() => {
      if (listing !== this.listing || !this.element.isConnected) return;
      scrollTo(0, viewed.scrollY);
      const index = listing.items.findIndex(({ name }) => name === viewed.last);
      if (index >= 0 && (viewed.last !== viewed.first || !viewed.scrollY)) this.rows.focus(index);
    });
  }

  leaveFile() {
    // The `hashchange` of the last step may not have fired yet.
    if (this.viewed && this.opened) this.viewed.last = this.opened.name;
    this.opened = null;
    if (this.cameFromHere) history.back();
    else location.replace(`#/files/${encoded(this.prefix)}`);
  }

  /**
   * @param {string} prefix
   * @param {string} search
   */
  enter(prefix, search) {
    const { prefix: before, isNew } = this;
    if (!isNew) this.places.set(before + this.listing.search, scrollY);
    this.prefix = prefix;
    this.selection.set([]);
    this.read(search);
    this.quota.read(prefix);
    this.viewed = null;
    if (!isNew && prefix === before) return;
    if (!isNew) closeIdle();
    this.rows.current = 0;
    // After going up, the current row is the folder that the user came from.
    this.rows.name = before.startsWith(prefix) ? before.slice(0, before.indexOf('/', prefix.length) + 1) : undefined;
    this.search.placeholder = prefix ? 'Search in this folder' : 'Search all files';
    showPath(this.crumbs, prefix, (label, folder) => el('a', { href: `#/files/${encoded(folder)}` }, label));
    this.element.querySelector('.undo')?.remove();
    this.showUnfinishedUploads();
    scrollTo(0, 0);
  }

  /** @param {string} search */
  read(search) {
    this.listing.end();
    let back = this.places.get(this.prefix + search) ?? 0;
    this.places.delete(this.prefix + search);
    this.listing = new Listing({ prefix: this.prefix, search, order: storedOrder() }, () => {
      if (this.rows.items === this.listing.items) return this.drawState();
      this.draw();
      if (!back || !this.listing.items.length) return;
      // The saved scroll position may be on a later page.
      scrollTo(0, back);
      if (this.listing.whole || scrollY >= back - 1) back = 0;
    });
    this.isNew = false;
    this.listing.more();
    this.draw();
  }

  /** Looks for changes by others. A search reads every name, so it is repeated only after a change from here. */
  lookAgain() {
    this.lookedMs = Date.now();
    this.quota.read(this.prefix);
    if (this.listing.short && !this.listing.search) this.listing.refresh().catch(() => {});
  }

  /** Reads the list again after a change from this page, and keeps the scroll position. */
  reload() {
    this.quota.read(this.prefix);
    this.showUnfinishedUploads();
    const { whole, sortable, search } = this.listing;
    if (whole && sortable) {
      this.listing.refresh().catch(() => {});
      return;
    }
    this.places.set(this.prefix + search, scrollY);
    this.read(search);
  }

  showUnfinishedUploads() {
    this.unfinished.replaceChildren(...(this.mayWrite ? [noticeUnfinishedUploads(this.prefix)] : []));
  }

  changed() {
    this.selection.set([]);
    this.reload();
    this.draw();
    // The button that led here may be gone.
    setTimeout(() => { if (document.activeElement === document.body) this.rows.focus(this.rows.current); });
  }

  searched() {
    clearTimeout(this.typing);
    const { hash } = location;
    this.typing = setTimeout(() => {
      // The user has left, and `hashchange` has not fired yet.
      if (location.hash !== hash) return;
      history.replaceState(null, '', `#/files/${encoded(this.prefix)}${query({ search: this.search.value.trim() })}`);
      this.follow(location.hash.slice('#/files/'.length));
    }, TYPING_MS);
  }

  get isGrid() {
    return localStorage.getItem(LAYOUT) === 'grid';
  }

  /** @returns {boolean} */
  get mayWrite() {
    return this.prefix ? may('write', this.prefix) : mayAnywhere('write');
  }

  switchLayout() {
    localStorage.setItem(LAYOUT, this.isGrid ? 'list' : 'grid');
    this.draw();
    this.element.querySelector('.switcher')?.focus({ preventScroll: true });
  }

  /** @param {import('./order.js').Order['by']} by */
  sort(by) {
    this.listing.sort(chooseOrder(this.listing.order, by));
    scrollTo(0, 0);
    this.draw();
    if (this.listing.items.length) this.rows.visit(0);
  }

  draw() {
    const { listing } = this;
    if (listing.whole) this.selection.limitTo(listing.items);
    this.rows.box.classList.toggle('tiles', this.isGrid);
    // Nothing that is hidden can get the focus.
    this.grid.hidden = !listing.items.length;
    this.rows.set(listing.items);
    this.grid.setAttribute('aria-rowcount', listing.whole ? listing.items.length + 1 : -1);
    this.drawState();
    this.message.replaceChildren(...explainAbsence(listing, this));
    this.opened?.update(listing);
    // In an empty folder, the focus moves to the folder's name in the path.
    if (listing.whole && this.rows.waits) this.crumbs.lastChild.focus();
  }

  /** Draws all but the rows. */
  drawState() {
    const { listing, selection: { size } } = this;
    // “Select all” selects the names that were read so far.
    const count = size === listing.items.length && !listing.whole ? `The first ${number(size)} are selected` : `${number(size)} selected`;
    const hasLostFocus = size ? this.toolbar.show(forSelection(this), count) : this.toolbar.show(forFolder(this), '');
    if (hasLostFocus && listing.items.length) this.rows.row(this.rows.current).focus({ preventScroll: true });
    this.heads.update(listing, size);
    say(this.limit, describeLimit(listing));
    say(this.state, describeProgress(listing));
  }

  /**
   * @param {Item} item
   * @param {number} index
   */
  drawRow(item, index) {
    const label = this.listing.search ? item.name.slice(this.prefix.length) : last(item.name);
    return drawRow(item, { index, label, isChosen: this.selection.has(item), isTile: this.isGrid }, {
      visit: () => this.rows.visit(index),
      pick: (event) => this.pick(index, event),
      menu: (button) => this.showMenu(item, button),
    });
  }

  /**
   * @param {number} index
   * @param {{shiftKey: boolean}} event
   */
  pick(index, event) {
    for (const at of this.selection.pick(this.listing.items, index, event)) this.rows.redraw(at);
    this.drawState();
  }

  /** @param {Item[]} items */
  select(items) {
    this.selection.set(items);
    this.draw();
  }

  /**
   * @param {Item} item
   * @param {Element} button
   */
  showMenu(item, button) {
    menu(`Actions for ${last(item.name)}`, forItem(this, item).map(({ label, act }) => [label, act]), button);
  }
}
