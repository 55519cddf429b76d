/** The view of a folder: its path, its names, and what can be done with them. */

import { ask, query } from './api.js';
import { linkTo, links } from './links.js';
import { move, newFolder, remove, rename } from './change.js';
import { deleted } from './deleted.js';
import { open } from './dialog.js';
import { download } from './download.js';
import { whenDropped } from './dropped.js';
import { el, icon, say } from './elements.js';
import { bytes, counted, encoded, kind, last, moment, number, parent, when } from './format.js';
import { Listing } from './listing.js';
import { menu } from './menu.js';
import { inOrder, pieces } from './names.js';
import { chooseMoment } from './past.js';
import { preview } from './preview.js';
import { Rows } from './rows.js';
import { may, mayAnywhere, usualFolder } from './session.js';
import { showThumbnail } from './thumbnails.js';
import { add, idle, whenStored } from './upload.js';
import { versions } from './versions.js';

/** How often a folder that is open is read again, in ms. */
const AGAIN_MS = 15_000;

/** The entry of the browser's storage that says `grid` or `list`. */
const LAYOUT = 'layout of files';

const ICONS = { image: 'image', video: 'video', audio: 'audio', text: 'text' };

export function show(main, path) {
  const view = new Folder();
  main.append(view.element);
  view.follow(path);
  const stop = () => view.end();
  stop.follow = (next) => view.follow(next);
  return stop;
}

/** `photos/2026/?search=rome` → its parts. */
function parse(path) {
  const [name, question = ''] = path.split('?');
  let plain = name;
  try {
    plain = name.split('/').map(decodeURIComponent).join('/');
  } catch { /* typed by hand, with a lonely percent sign */ }
  return { prefix: parent(`${plain}x`), file: plain.endsWith('/') ? '' : plain, search: new URLSearchParams(question).get('search') ?? '' };
}

class Folder {
  constructor() {
    this.selected = new Map();
    this.places = new Map();
    this.rows = new Rows({ draw: (item, index) => this.row(item, index), reached: () => this.listing?.more() });
    this.crumbs = el('nav.crumbs', { 'aria-label': 'Folder' });
    this.search = el('input', { type: 'search', 'aria-label': 'Search in this folder and below', title: 'Words in any order, or a pattern such as *.jpg', oninput: () => this.searched() });
    this.switcher = el('button.quiet.switcher', { type: 'button', onclick: () => this.switchLayout() });
    this.tools = el('div.tools', {});
    this.head = el('div.row.head', { role: 'row' });
    this.state = el('p.soft', { role: 'status' });
    this.message = el('div', {});
    this.grid = el('div.grid', { role: 'grid', 'aria-label': 'Files', 'aria-multiselectable': 'true', onkeydown: (event) => this.key(event) },
      el('div.heads', { role: 'rowgroup' }, this.head), this.rows.box);
    this.picker = el('input', { type: 'file', multiple: true, hidden: true, onchange: (event) => this.picked(event) });
    this.folderPicker = el('input', { type: 'file', webkitdirectory: true, hidden: true, onchange: (event) => this.picked(event) });
    this.element = el('section.files', { 'aria-label': 'Files' }, el('div.bar', {}, this.crumbs, this.search), this.tools, this.grid, this.message, this.state, this.picker, this.folderPicker);
    this.undrop = whenDropped(() => this.mayWrite, async (batches) => {
      const target = this.target();
      for await (const files of batches) add(files, target);
    }, () => this.refuse());
    this.timer = setInterval(() => { if (!document.hidden) this.again(); }, AGAIN_MS);
    this.onfocus = () => this.again();
    addEventListener('focus', this.onfocus);
    this.unfollow = whenStored((prefixes) => { if ([...prefixes].some((prefix) => prefix.startsWith(this.prefix))) this.stored(); });
  }

  end() {
    clearTimeout(this.typing);
    this.leaveFile();
    this.listing?.end();
    this.rows.end();
    this.unfollow();
    clearInterval(this.timer);
    removeEventListener('focus', this.onfocus);
    this.undrop();
  }

  /** Navigates to the path in the address. If it names a file, the preview opens over its folder. */
  follow(path) {
    const { prefix, file, search } = parse(path);
    // Navigating while typing cancels the pending search.
    clearTimeout(this.typing);
    if (this.search.value.trim() !== search) this.search.value = search;
    // Closing a file leads back to the list in which it was clicked, however many others were looked at since.
    if (!this.shown) this.cameFromHere = Boolean(this.listing) && (prefix === this.prefix || this.listing.search !== '');
    if (prefix !== this.prefix || search !== this.listing?.search) {
      if (this.listing) this.places.set(this.prefix + this.listing.search, scrollY);
      const moved = prefix !== this.prefix;
      const before = this.prefix ?? '';
      this.prefix = prefix;
      this.selected.clear();
      this.read(search);
      if (moved) {
        this.rows.current = 0;
        // After going up, the current row is the folder that the user came from.
        this.rows.name = before.startsWith(prefix) ? before.slice(0, before.indexOf('/', prefix.length) + 1) : undefined;
        this.path();
        this.element.querySelector('.undo')?.remove();
        scrollTo(0, 0);
      }
    }
    if (this.shown?.name !== file) this.leaveFile();
    if (file && !this.shown) this.open(file);
  }

  /** Closes the file that is open over the folder, if there is one. */
  leaveFile() {
    this.shown?.close();
    this.shown = null;
  }

  read(search) {
    this.listing?.end();
    let back = this.places.get(this.prefix + search);
    this.listing = new Listing(this.prefix, search, () => {
      this.draw();
      if (!back || !this.listing.items.length) return;
      // The saved scroll position may be on a later page, which is loaded when the end comes into view.
      scrollTo(0, back);
      if (this.listing.whole || scrollY >= back - 1) back = 0;
    });
    this.places.delete(this.prefix + search);
    this.message.replaceChildren();
    this.first = this.listing.more();
    this.draw();
  }

  /** After uploads, a long list is reloaded only when all are done; otherwise it would reload all the time. */
  stored() {
    if (idle()) this.reload();
    else this.again();
  }

  /** Looks for changes by others. A search reads every name, so it is repeated only after a change from here. */
  again() {
    if (!this.listing?.search) this.listing?.again().catch(() => {});
  }

  /** Reloads the list after a change from this page, and keeps the scroll position. */
  reload() {
    if (this.listing.whole && this.listing.items.length <= 1000) return this.listing.again().catch(() => {});
    this.places.set(this.prefix + this.listing.search, scrollY);
    this.read(this.listing.search);
  }

  searched() {
    clearTimeout(this.typing);
    this.typing = setTimeout(() => {
      history.replaceState(null, '', `#/files/${encoded(this.prefix)}${query({ search: this.search.value.trim() })}`);
      this.follow(location.hash.slice('#/files/'.length));
    }, 250);
  }

  path() {
    const parts = this.prefix.split('/').slice(0, -1);
    const steps = parts.map((part, index) => [part, parts.slice(0, index + 1).join('/') + '/']);
    this.search.placeholder = this.prefix ? 'Search in this folder' : 'Search all files';
    const focused = this.crumbs.contains(document.activeElement);
    this.crumbs.replaceChildren(...[['All files', ''], ...steps].flatMap(([label, prefix], index) => [
      index > 0 && el('span', { 'aria-hidden': 'true' }, '/'),
      el('a', { href: `#/files/${encoded(prefix)}`, 'aria-current': prefix === this.prefix && 'page' }, label),
    ]).filter(Boolean));
    if (focused) this.crumbs.lastChild.focus();
  }

  /** @returns {boolean} */
  get isGrid() {
    return localStorage.getItem(LAYOUT) === 'grid';
  }

  switchLayout() {
    localStorage.setItem(LAYOUT, this.isGrid ? 'list' : 'grid');
    this.draw();
  }

  draw() {
    const { listing } = this;
    this.rows.box.classList.toggle('tiles', this.isGrid);
    say(this.switcher, this.isGrid ? 'List' : 'Grid');
    // Nothing that is hidden can get the focus.
    this.grid.hidden = !listing.items.length;
    this.rows.set(listing.items);
    this.grid.setAttribute('aria-rowcount', listing.whole ? listing.items.length + 1 : -1);
    this.bar();
    this.heads();
    const count = counted(listing.items.length, 'name');
    if (listing.error) say(this.state, '');
    else if (listing.loading || listing.next === undefined) say(this.state, listing.search ? `Searching … ${count} so far` : listing.items.length ? '' : 'Reading …');
    else if (listing.full) say(this.state, `The first ${count} are shown. Search for the others.`);
    else say(this.state, listing.whole && listing.items.length > 15 ? count : '');
    if (listing.error) this.failed(listing.error);
    else if (listing.whole && !listing.items.length) this.message.replaceChildren(this.empty());
    else this.message.replaceChildren();
    // In an empty folder, the focus moves to the folder's name in the path.
    if (listing.whole && this.rows.waits) this.crumbs.lastChild.focus();
  }

  failed(problem) {
    if (problem.kind === 'denied' && this.mayWrite) {
      return this.message.replaceChildren(el('p.empty', {}, 'Your key may store files here, but not see them. Drop them anywhere on this page.'));
    }
    const again = el('button', { type: 'button', onclick: () => this.read(this.listing.search) }, 'Try again');
    this.message.replaceChildren(el('div.empty', { role: 'alert' }, el('p', {}, problem.message), again));
  }

  empty() {
    const { search } = this.listing;
    if (search) {
      return el('p.empty', {}, `No name below ${this.prefix || 'here'} matches “${search}”. `,
        this.prefix && el('a', { href: `#/files/${query({ search })}` }, 'Search all files'));
    }
    if (!this.mayWrite) return el('p.empty', {}, 'There is nothing here that your key may read.');
    return el('div.empty.drop', {}, el('h2', {}, this.prefix ? 'Nothing in here yet' : 'No files yet'),
      el('p', {}, 'Drop files or folders anywhere on this page. Every machine of the cluster then keeps them.'));
  }

  get mayWrite() {
    return this.prefix ? may('write', this.prefix) : mayAnywhere('write');
  }

  /** The buttons above the list: for the folder, or for what is selected. */
  bar() {
    const button = (label, onclick, kind = '') => el(`button${kind}`, { type: 'button', onclick }, label);
    const { size } = this.selected;
    // “Select all” selects the names that were read so far.
    const count = size === this.listing.items.length && !this.listing.whole ? `The first ${number(size)} are selected` : `${number(size)} selected`;
    const items = () => [...this.selected.values()];
    const bar = size ? [
      el('b', { role: 'status' }, count),
      button('Download', () => this.download(items())),
      this.mayWrite && button('Move', () => move([...this.selected.keys()], this.prefix, () => this.changed())),
      this.mayWrite && button('Delete', () => remove(items(), () => this.changed())),
      button('Clear selection', () => this.select([]), '.quiet'),
    ] : [
      this.mayWrite && button('Upload files', () => this.picker.click(), '.primary'),
      this.mayWrite && button('Upload a folder', () => this.folderPicker.click()),
      this.mayWrite && button('New folder', () => newFolder(this.prefix)),
      this.prefix && mayAnywhere('read') && el('button', { type: 'button', onclick: () => download(this.prefix) }, 'Download as ZIP'),
      this.mayWrite && mayAnywhere('read') && button('Deleted files', () => deleted(this.prefix, () => this.reload()), '.quiet'),
      mayAnywhere('read') && button('As it was', () => chooseMoment(this.prefix, () => this.reload()), '.quiet'),
      mayAnywhere('own') && button('Links', () => links(), '.quiet'),
      mayAnywhere('read') && this.switcher,
    ];
    const key = size ? count : this.prefix;
    if (this.barKey === key) return;
    const focused = this.tools.contains(document.activeElement);
    this.barKey = key;
    this.tools.replaceChildren(...bar.filter(Boolean));
    if (focused) this.rows.focus(this.rows.current);
  }

  heads() {
    const { sortable, order } = this.listing;
    const head = (label, by) => el(`div.${by}`, { role: 'columnheader', 'aria-sort': sortable && order === by ? (by === 'name' ? 'ascending' : 'descending') : null },
      el('button.quiet', { type: 'button', disabled: !sortable, title: sortable ? null : 'Long lists are in the order of their names',
        onclick: () => { this.listing.sort(by); this.draw(); } }, label, sortable && order === by && el('span', { 'aria-hidden': 'true' }, by === 'name' ? ' ↑' : ' ↓')));
    const all = el('input', { type: 'checkbox', 'aria-label': 'Select all', checked: this.selected.size > 0 && this.selected.size === this.listing.items.length,
      onchange: (event) => this.select(event.target.checked ? this.listing.items : []) });
    const key = `${sortable} ${order} ${all.checked}`;
    if (this.headKey === key) return;
    this.headKey = key;
    const controls = () => [...this.head.querySelectorAll('input, button')];
    const focused = controls().indexOf(document.activeElement);
    this.head.replaceChildren(el('div.pick', { role: 'columnheader' }, all), head('Name', 'name'), head('Size', 'size'), head('Changed', 'modified'), el('div.menu', { role: 'columnheader' }, el('span.hidden', {}, 'Actions')));
    controls()[focused]?.focus();
  }

  row(item, index) {
    const chosen = this.selected.has(item.name);
    const label = this.listing.search ? item.name.slice(this.prefix.length) : last(item.name);
    const size = item.folder ? (item.files ? counted(item.files, 'file') : '') : bytes(item.size);
    const address = `#/files/${encoded(item.name)}`;
    const frame = el('span.frame', {}, icon(item.folder ? 'folder' : ICONS[kind(item)] ?? 'file'));
    if (this.isGrid && kind(item) === 'image') showThumbnail(frame, item);
    return el(chosen ? 'div.row.chosen' : 'div.row', { role: 'row', 'aria-rowindex': index + 2, 'aria-selected': String(chosen), onfocusin: () => this.rows.visit(index) },
      el('div.pick', { role: 'gridcell' }, el('input', { type: 'checkbox', tabindex: -1, checked: chosen, 'aria-label': `Select ${label}`, onclick: (event) => this.pick(index, event.shiftKey) })),
      el('div.name', { role: 'gridcell' }, el('a', { href: address, tabindex: -1, title: inOrder(label), 'aria-label': inOrder(label) },
        frame, el('span.label', {}, Object.entries(pieces(label)).map(([piece, text]) => text && el(`span.${piece}`, {}, text))))),
      el('div.size', { role: 'gridcell' }, size),
      el('div.modified', { role: 'gridcell', title: moment(item.modified_ms) }, when(item.modified_ms)),
      el('div.menu', { role: 'gridcell' }, el('button.quiet.only-icon', { type: 'button', tabindex: -1, 'aria-label': `Actions for ${label}`, 'aria-haspopup': 'menu', onclick: (event) => this.menu(item, event.currentTarget) }, icon('more'))));
  }

  /**
   * Selects or clears a row; with Shift, all rows from the previously picked one. That row is remembered by name, as the list may have
   * changed.
   */
  pick(index, range) {
    const { name } = this.listing.items[index];
    const on = !this.selected.has(name);
    const picked = range ? this.listing.items.findIndex((item) => item.name === this.picked_name) : -1;
    const from = picked < 0 ? index : picked;
    for (let at = Math.min(from, index); at <= Math.max(from, index); at += 1) {
      const item = this.listing.items[at];
      if (on) this.selected.set(item.name, item);
      else this.selected.delete(item.name);
      this.rows.redraw(at);
    }
    this.picked_name = name;
    this.bar();
    this.heads();
  }

  select(items) {
    this.selected = new Map(items.map((item) => [item.name, item]));
    this.draw();
  }

  changed() {
    this.selected.clear();
    this.reload();
    this.draw();
    // The button that led here may be gone.
    setTimeout(() => { if (document.activeElement === document.body) this.rows.focus(this.rows.current); });
  }

  key(event) {
    const row = event.target.closest('.rows .row');
    if (!row || (event.target !== row && ['Enter', ' '].includes(event.key))) return;
    const { rows } = this;
    const item = this.listing.items[rows.current];
    const { columns } = rows;
    const page = Math.max(1, Math.floor(innerHeight / rows.height) - 4) * columns;
    const steps = { ArrowDown: columns, ArrowUp: -columns, PageDown: page, PageUp: -page, Home: -Infinity, End: Infinity };
    if (columns > 1 && !event.altKey) Object.assign(steps, { ArrowRight: 1, ArrowLeft: -1 });
    const acts = {
      Enter: () => { location.hash = `#/files/${encoded(item.name)}`; },
      ' ': () => this.pick(rows.current, event.shiftKey),
      Delete: () => this.mayWrite && remove(this.selected.size ? [...this.selected.values()] : [item], () => this.changed()),
      F2: () => this.mayWrite && rename(item, () => this.changed()),
      ContextMenu: () => this.menu(item, row.querySelector('.menu button')),
      Backspace: () => { location.hash = `#/files/${encoded(parent(this.prefix))}`; },
    };
    if (event.key in steps) rows.focus(rows.current + steps[event.key]);
    else if (event.key in acts && !event.ctrlKey && !event.metaKey) acts[event.key]();
    else return;
    event.preventDefault();
  }

  /** What can be done with one file or folder. */
  menu(item, button) {
    const items = [
      ['Download', () => this.download([item])],
      may('own', item.name) && ['Get a link', () => linkTo(item.name)],
      !item.folder && ['Versions', () => versions(item.name, () => this.reload())],
      may('write', item.name) && ['Rename', () => rename(item, () => this.changed())],
      may('write', item.name) && ['Move', () => move([item.name], this.prefix, () => this.changed())],
      may('write', item.name) && ['Delete', () => remove([item], () => this.changed())],
    ].filter(Boolean);
    menu(`Actions for ${last(item.name)}`, items, button);
  }

  /** Files are saved as they are, folders as a ZIP. The browser asks once whether a page may save several. */
  async download(items) {
    for (const { name } of items) {
      if (!await download(name)) return;
      await new Promise((resolve) => { setTimeout(resolve, 300); });
    }
  }

  async open(name) {
    const { cameFromHere } = this;
    const close = () => {
      this.shown = null;
      if (cameFromHere) history.back();
      else location.replace(`#/files/${encoded(this.prefix)}`);
    };
    const shown = { name, close: () => {} };
    this.shown = shown;
    await this.first;
    const files = this.listing.items.filter((item) => !item.folder);
    // In a long folder it may be on a page that was not read yet.
    const file = files.find((item) => item.name === name)
      ?? (await ask('GET', `/api/files${query({ prefix: name, limit: 1 })}`).catch(() => null))?.files.find((item) => item.name === name);
    if (this.shown === shown) this.shown = preview(file ?? { name }, files, close);
  }

  picked(event) {
    add([...event.target.files].map((file) => ({ file, path: file.webkitRelativePath || file.name })), this.target());
    event.target.value = '';
  }

  /** Tells the user why a drop was refused. */
  refuse() {
    const where = this.prefix ? `in ${this.prefix}` : 'here';
    open('Nothing was stored', el('p.error', { role: 'alert' }, `Your key may not store files ${where}. Ask whoever made it, or sign in with another one.`));
  }

  /** The folder into which files are uploaded. Files have to be in a folder, so at the top level the default folder is opened. */
  target() {
    const target = this.prefix || usualFolder();
    if (!this.prefix) location.hash = `#/files/${encoded(target)}`;
    return target;
  }
}
