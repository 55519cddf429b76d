/** The question what to do with names that are taken: for uploads, copies and moves. */

import { ask, query } from './api.js';
import { el, say } from './elements.js';
import { bytes, last, moment, number, parent } from './format.js';

/** @typedef {'skip' | 'replace' | 'both'} Answer */

/**
 * @typedef {object} Clash
 * @property {string} name the full name that is taken
 * @property {File | string} source the file that is uploaded, or the full name of what is copied or moved
 * @property {boolean} [isHalfMoved] then keeping both would split the folder
 */

/** How long the buttons rest after an answer, in ms: the second click of a double click must not answer for the next file. */
const REST_MS = 500;

/** Its buttons stay the same elements while clashes are added, so that no click is lost. */
export class ClashQuestion {
  #what = el('p', { role: 'status' });
  #there = el('p.soft', {});
  #coming = el('p.soft', {});
  #merging = el('p.soft', {}, 'Merging puts everything into the folder that is there, and replaces only files of the same name.');
  #later = el('p.soft', {}, 'The answer also applies to the files that were chosen with it and are not stored yet.');
  /** @type {HTMLInputElement} */
  #oneByOne = el('input', { type: 'checkbox', onchange: () => this.#draw() });
  #choice = el('label.check', {}, this.#oneByOne, 'Decide one by one');
  #buttons = { skip: this.#makeButton('button', 'skip'), replace: this.#makeButton('button', 'replace'), both: this.#makeButton('button.primary', 'both') };
  /** @type {HTMLElement} */
  element = el('div.clash', {}, this.#what, this.#there, this.#coming, this.#merging, this.#later, this.#choice, el('div.actions', {}, Object.values(this.#buttons)));
  /** @type {Clash[]} */
  #clashes = [];
  #mayGrow = false;
  #described = '';
  /** @type {(answer: Answer, count: number, isForAll: boolean) => void} */
  #answered = () => {};

  /**
   * @param {Clash[]} clashes at least one
   * @param {(answer: Answer, count: number, isForAll: boolean) => void} answered gets the answer for the first `count` of them
   * @param {{mayGrow?: boolean}} [options] `mayGrow`: an answer for all also applies to clashes that are found later
   */
  show(clashes, answered, { mayGrow = false } = {}) {
    this.#clashes = clashes;
    this.#answered = answered;
    this.#mayGrow = mayGrow;
    this.#draw();
  }

  focus() {
    (this.#buttons.both.hidden ? this.#buttons.skip : this.#buttons.both).focus();
  }

  /** Forgets the names, and the choice to decide one by one. */
  reset() {
    this.#clashes = [];
    this.#described = '';
    this.#oneByOne.checked = false;
    for (const line of [this.#what, this.#there, this.#coming]) say(line, '');
  }

  /** The clashes that an answer would be for. */
  get #asked() {
    return this.#oneByOne.checked ? this.#clashes.slice(0, 1) : this.#clashes;
  }

  #draw() {
    const asked = this.#asked;
    const [first] = asked;
    const hasFolder = asked.some(({ name }) => name.endsWith('/'));
    const several = `${number(asked.length)} ${hasFolder ? 'names' : 'files'} are there already, such as ${last(first.name)}.`;
    say(this.#what, asked.length === 1 ? `${last(first.name)} is there already.` : several);
    say(this.#buttons.skip, 'Skip');
    say(this.#buttons.replace, hasFolder ? 'Merge and replace' : 'Replace');
    say(this.#buttons.both, 'Keep both');
    this.#buttons.both.hidden = asked.some((clash) => clash.isHalfMoved);
    this.#merging.hidden = !hasFolder;
    this.#later.hidden = !this.#mayGrow || this.#oneByOne.checked;
    this.#choice.hidden = this.#clashes.length === 1 && !this.#mayGrow;
    this.#describe(first);
  }

  /** @param {Clash} clash */
  async #describe({ name, source }) {
    const key = JSON.stringify([name, typeof source === 'string' ? source : [source.size, source.lastModified]]);
    if (key === this.#described) return;
    this.#described = key;
    const place = `There, in ${parent(name) || 'All files'}`;
    const origin = typeof source === 'string' ? `New, from ${parent(source) || 'All files'}` : 'New, from this device';
    say(this.#there, place);
    say(this.#coming, origin);
    const [there, coming] = await Promise.all([readDetails(name), readDetails(source)]);
    if (key !== this.#described) return;
    say(this.#there, place + there);
    say(this.#coming, origin + coming);
  }

  /**
   * @param {string} tag
   * @param {Answer} answer
   * @returns {HTMLElement}
   */
  #makeButton(tag, answer) {
    return el(tag, { type: 'button', onclick: () => this.#answer(answer) });
  }

  /** @param {Answer} answer */
  #answer(answer) {
    const buttons = Object.values(this.#buttons);
    if (!this.#clashes.length || buttons[0].hasAttribute('aria-disabled')) return;
    for (const button of buttons) button.setAttribute('aria-disabled', 'true');
    setTimeout(() => {
      for (const button of buttons) button.removeAttribute('aria-disabled');
    }, REST_MS);
    const count = this.#asked.length;
    this.#clashes = [];
    this.#described = '';
    this.#answered(answer, count, !this.#oneByOne.checked);
  }
}

/**
 * The size and date of a file, after a colon. Empty for a folder, and for a file that the user may not read.
 * @param {File | string} file
 * @returns {Promise<string>}
 */
async function readDetails(file) {
  if (typeof file !== 'string') return `: ${bytes(file.size)}, ${moment(file.lastModified)}`;
  if (file.endsWith('/')) return '';
  const listed = await ask('GET', `/api/files${query({ prefix: file, limit: 1 })}`).catch(() => null);
  const found = listed?.files[0];
  return found?.name === file ? `: ${bytes(found.size)}, ${moment(found.modified_ms)}` : '';
}
