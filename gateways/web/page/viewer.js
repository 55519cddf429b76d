/** Shows one file over the whole screen. Arrows, keys and swipes step through the files of its folder or search. Needs no session. */

import { open } from './dialog.js';
import { el, icon, say } from './elements.js';
import { bytes, last, moment, number } from './format.js';
import { hasPreview, PREVIEW, Slide } from './slide.js';
import { fetchFile } from './source.js';
import { followSwipes } from './swipe.js';

/** @typedef {import('./source.js').Listed} Listed */

/**
 * @typedef {object} Options
 * @property {import('./source.js').Source} source
 * @property {Listed[]} files in the order of their listing
 * @property {(file: Listed) => (Node | false)[]} [buttons] further ones, beside “Download”
 * @property {(file: Listed) => void} [stepped] is called when the user has gone to another file
 * @property {() => void} [closed] is called when the user has closed the viewer
 */

/** @type {Record<string, number>} */
const KEY_STEPS = { ArrowLeft: -1, ArrowRight: 1, Home: -Infinity, End: Infinity };

export class Viewer {
  /** @param {Options} options */
  constructor(options) {
    this.options = options;
    this.files = options.files;
    /** Of the file that is shown. */
    this.name = '';
    /** Its position in `files`, or -1. */
    this.index = -1;
    /** @type {Slide | null} */
    this.slide = null;
    this.direction = 1;
    this.stop = new AbortController();
    this.stopAhead = new AbortController();
    this.previous = this.arrow('previous', 'Previous file', -1);
    this.next = this.arrow('next', 'Next file', 1);
    this.stage = el('div.stage', { tabindex: -1, autofocus: true }, this.previous, this.next);
    this.facts = el('span.soft', { role: 'status' });
    this.buttons = el('div.buttons', {});
    this.dialog = open('', [this.stage, el('div.actions', {}, this.facts, this.buttons)]);
    this.dialog.classList.add('preview');
    this.dialog.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => this.press(event));
    this.dialog.addEventListener('close', () => {
      if (this.stop.signal.aborted) return;
      this.close();
      options.closed?.();
    });
    followSwipes(this.stage, { mayStep: (by) => Boolean(this.find(by)), step: (by) => this.step(by), signal: this.stop.signal });
  }

  /** Does not call `closed`. */
  close() {
    this.stop.abort();
    this.stopAhead.abort();
    this.slide?.end();
    this.dialog.close();
  }

  /** @param {Listed} file */
  show(file) {
    const slide = new Slide(this.options.source, file);
    this.slide?.end();
    this.slide = slide;
    this.name = file.name;
    this.stage.prepend(slide.element);
    say(this.dialog.querySelector('h2'), last(file.name));
    const download = el('button.primary', { type: 'button', onclick: () => this.options.source.download(file) }, 'Download');
    this.buttons.replaceChildren(...(this.options.buttons?.(file) ?? []).filter(Boolean), download);
    this.setFiles(this.files);
    slide.filled.then(() => {
      if (slide.stop.signal.aborted) return;
      if (slide.isReduced) this.offerOriginal(slide);
      this.fetchAhead();
    });
  }

  /** @param {Listed[]} files */
  setFiles(files) {
    this.files = files;
    this.index = files.findIndex(({ name }) => name === this.name);
    for (const [arrow, by] of [[this.previous, -1], [this.next, 1]]) {
      arrow.hidden = this.index < 0;
      arrow.disabled = !this.find(by);
    }
    const file = this.slide?.file;
    const position = this.index >= 0 && `${number(this.index + 1)} of ${number(files.length)}`;
    say(this.facts, [position, bytes(file?.size), moment(file?.modified_ms)].filter(Boolean).join(' · '));
    this.keepFocus();
  }

  /** Keys reach the viewer only while the focus is in it, and what had the focus may be gone or disabled. */
  keepFocus() {
    const focused = document.activeElement;
    if (focused === document.body || (this.dialog.contains(focused) && focused?.matches(':disabled'))) this.stage.focus();
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {number} by
   */
  arrow(name, label, by) {
    return el(`button.only-icon.${name}`, { type: 'button', 'aria-label': label, 'data-repeatable': true, onclick: () => this.step(by) }, icon(name));
  }

  /**
   * @param {number} by
   * @returns {Listed | null} the file that a step leads to, if that is another one
   */
  find(by) {
    const index = Math.max(0, Math.min(this.files.length - 1, this.index + by));
    return this.index < 0 || index === this.index ? null : this.files[index];
  }

  /** @param {number} by */
  step(by) {
    const file = this.find(by);
    if (!file) return;
    this.direction = Math.sign(by);
    this.show(file);
    this.options.stepped?.(file);
  }

  /** @param {KeyboardEvent} event */
  press(event) {
    const hasOwnKeys = event.target instanceof Element && event.target.matches('video, audio, pre');
    if (hasOwnKeys || event.altKey || event.ctrlKey || event.metaKey || !(event.key in KEY_STEPS)) return;
    event.preventDefault();
    this.step(KEY_STEPS[event.key]);
  }

  /** @param {Slide} slide */
  offerOriginal(slide) {
    const button = el('button', { type: 'button', title: 'Show the picture in its full size' }, 'Original');
    button.addEventListener('click', async () => {
      button.disabled = true;
      this.keepFocus();
      await slide.showOriginal().catch((error) => slide.fail(error));
      button.remove();
    });
    this.buttons.prepend(button);
  }

  /** Lets machine and browser cache the preview that will probably be wanted next. If that fails, its slide says why. */
  fetchAhead() {
    const file = this.find(this.direction);
    this.stopAhead.abort();
    this.stopAhead = new AbortController();
    if (file && hasPreview(file)) fetchFile(this.options.source, file, this.stopAhead.signal, PREVIEW).then((response) => response.blob()).catch(() => {});
  }
}
