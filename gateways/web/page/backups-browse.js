/** Shows the folders of a job's backups, and gets files back: as a download, or into the cluster. */

import { ask, query, ROOT } from './api.js';
import { actionButton } from './button.js';
import { showPath } from './crumbs.js';
import { ask as askUser, awaitUnlessLeft, field, open } from './dialog.js';
import { el, icon, makeInput, say } from './elements.js';
import { bytes, counted, last, moment, second } from './format.js';

/**
 * @typedef {{name: string, unix_ms: number}} Generation
 * @typedef {{name: string, size: number, modified_ms: number}} Entry
 * @typedef {{opening_percent: number | null, entries: Entry[], has_more: boolean, is_incomplete: boolean, files: number, bytes: number}} Listing
 * @typedef {{job: string, backup: string, name: string}} Path
 */

/** Longest wait for a machine that reads a target, in ms. */
const TARGET_MS = 60_000;

/**
 * @param {{id: string, name: string}} job
 * @param {() => Promise<void>} begun is called when the machine has begun to put files back
 */
export async function browseJob(job, begun) {
  /** @type {?Generation[]} */
  const generations = await awaitUnlessLeft(ask('GET', `/api/backups/generations${query({ job: job.id })}`, undefined, { timeout: TARGET_MS }));
  if (!generations) return;
  if (!generations.length) throw new Error('This job has not finished a backup yet.');
  const browser = new BackupBrowser(job.id, generations, () => {
    dialog.close();
    begun();
  });
  const dialog = open(`Browse “${job.name}”`, browser.element, { wide: true });
  dialog.addEventListener('close', () => browser.stop());
}

/** One folder of one backup at a time. */
class BackupBrowser {
  /** @type {HTMLElement} */
  element;
  #job;
  #begun;
  #folder = '';
  #request = new AbortController();
  /** A download goes on in another folder, and ends only with the dialog. */
  #downloads = new AbortController();
  /** @type {HTMLSelectElement} */
  #generation;
  #crumbs = el('nav.crumbs', { 'aria-label': 'Folder in the backup' });
  #list = el('ul.lines');
  #state = el('p.soft', { role: 'status' });
  #more = el('div.buttons');

  /**
   * @param {string} job
   * @param {Generation[]} generations
   * @param {() => void} begun
   */
  constructor(job, generations, begun) {
    this.#job = job;
    this.#begun = begun;
    this.#generation = el('select', { onchange: () => this.#enter(this.#folder) },
      generations.map(({ name, unix_ms: unixMs }) => el('option', { value: name }, second(unixMs))));
    this.element = el('div', {}, field('Backup of', this.#generation), el('div.chooser', {}, this.#crumbs), this.#list, this.#state, this.#more);
    this.#enter('');
  }

  stop() {
    this.#request.abort();
    this.#downloads.abort();
  }

  /** @param {string} folder */
  #enter(folder) {
    this.#folder = folder;
    const hadFocus = this.#list.contains(document.activeElement);
    showPath(this.#crumbs, folder, (label, prefix) => el('button.quiet', { type: 'button', onclick: () => this.#enter(prefix) }, label));
    if (hadFocus) this.#crumbs.lastElementChild.focus();
    this.#list.replaceChildren();
    this.#load('');
  }

  /**
   * Appends the entries of the folder that come after a name.
   * @param {string} after
   */
  async #load(after) {
    this.#request.abort();
    this.#request = new AbortController();
    const { signal } = this.#request;
    const path = { job: this.#job, backup: this.#generation.value, name: this.#folder };
    const hadFocus = this.#more.contains(document.activeElement);
    this.#more.replaceChildren();
    this.#tell('Reading …');
    try {
      const listing = await this.#awaitListing(path, after, signal);
      const rows = listing.entries.map((entry) => this.#drawEntry({ ...path, name: entry.name }, entry));
      this.#list.append(...rows);
      if (hadFocus) rows[0]?.querySelector('button').focus();
      this.#tell(describeListing(listing, this.#list.childElementCount));
      if (listing.has_more) this.#offer('Show more', listing.entries[rows.length - 1].name);
    } catch (problem) {
      if (signal.aborted) return;
      this.#tell(/** @type {Error} */ (problem).message, 'error');
      this.#offer('Try again', after);
    }
  }

  /**
   * Asks until the machine has opened the backup. It holds back each answer for a moment.
   * @param {Path} path
   * @param {string} after
   * @param {AbortSignal} signal
   * @returns {Promise<Listing>}
   */
  async #awaitListing(path, after, signal) {
    for (;;) {
      /** @type {Listing} */
      const listing = await ask('GET', `/api/backups/folder${query({ ...path, after })}`, undefined, { signal, timeout: TARGET_MS });
      signal.throwIfAborted();
      if (listing.opening_percent === null) return listing;
      this.#tell(`Opening the backup … ${listing.opening_percent} %`);
    }
  }

  /**
   * @param {string} text
   * @param {'soft' | 'error'} [kind]
   */
  #tell(text, kind = 'soft') {
    this.#state.className = kind;
    say(this.#state, text);
  }

  /**
   * @param {string} label
   * @param {string} after
   */
  #offer(label, after) {
    this.#more.replaceChildren(el('button', { type: 'button', onclick: () => this.#load(after) }, label));
  }

  /**
   * @param {Path} path
   * @param {Entry} entry
   */
  #drawEntry(path, { size, modified_ms: modifiedMs }) {
    const name = last(path.name);
    const putBack = actionButton('Put back', () => confirmPutBack(path, this.#begun), { name: `Put back ${name}` });
    if (path.name.endsWith('/')) {
      const enter = el('button.quiet', { type: 'button', onclick: () => this.#enter(path.name) }, icon('folder'), el('b', {}, name));
      return el('li', {}, enter, el('div.buttons', {}, putBack));
    }
    return el('li', {},
      el('div', {}, el('b', {}, name), el('p.soft', {}, `${bytes(size)} · ${moment(modifiedMs)}`)),
      el('div.buttons', {}, actionButton('Download', () => this.#download(path), { name: `Download ${name}` }), putBack));
  }

  /** @param {Path} path */
  async #download(path) {
    // The machine may have closed the backup since, and the browser would not say why its download fails.
    const { signal } = this.#downloads;
    const shown = this.#request;
    try {
      const listing = await this.#awaitListing({ ...path, name: '' }, '', signal);
      if (shown === this.#request) this.#tell(describeListing(listing, this.#list.childElementCount));
    } catch (problem) {
      if (signal.aborted) return;
      throw problem;
    }
    const { ticket } = await ask('POST', '/api/downloads', { name: `/${path.job}/${path.backup}/${path.name}` });
    el('a', { href: `${ROOT}/api/backups/file${query({ ...path, ticket })}`, download: '' }).click();
  }
}

/**
 * @param {Listing} listing
 * @param {number} shown the number of entries in the list
 */
function describeListing(listing, shown) {
  if (listing.is_incomplete) return 'The list of files in this backup is damaged, so some may be missing. Try another backup, too.';
  return shown ? `The whole backup has ${counted(listing.files, 'file')}, ${bytes(listing.bytes)}.` : 'This backup has no files here.';
}

/**
 * @param {Path} path
 * @param {() => void} begun
 */
function confirmPutBack(path, begun) {
  const to = makeInput({ required: true, value: path.name });
  const content = [
    el('p', {}, 'Only missing files are stored. Nothing is replaced or deleted.'),
    field('Put back as', to, 'To get the former state of files that have changed, or of a database, give a new name.'),
  ];
  const act = async () => {
    const isFolderWithoutSlash = path.name.endsWith('/') && !to.value.endsWith('/');
    await ask('POST', '/api/backups/put-back', { ...path, to: isFolderWithoutSlash ? `${to.value}/` : to.value }, { timeout: TARGET_MS });
    begun();
  };
  askUser({ title: `Put back ${last(path.name)}`, content, button: 'Put back', act });
}
