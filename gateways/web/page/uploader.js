/** Takes the files that are dropped on a folder, or picked for it. */

import { open } from './dialog.js';
import { whenDropped } from './dropped.js';
import { el } from './elements.js';
import { encoded } from './format.js';
import { usualFolder } from './session.js';
import { add } from './upload.js';

export class Uploader {
  /** @param {{prefix: string, mayWrite: boolean}} place the folder that is open */
  constructor(place) {
    this.place = place;
    /** @type {HTMLInputElement} */
    this.files = el('input', { type: 'file', multiple: true, hidden: true, onchange: () => this.take(this.files) });
    /** @type {HTMLInputElement} */
    this.folder = el('input', { type: 'file', webkitdirectory: true, hidden: true, onchange: () => this.take(this.folder) });
    /** @param {AsyncIterable<unknown[]>} batches */
    const store = (batches) => add(batches, this.openTarget());
    /** @type {() => void} */
    this.end = whenDropped(() => place.mayWrite, store, () => this.refuse());
  }

  /** @param {HTMLInputElement} picker */
  take(picker) {
    const files = [...picker.files ?? []].map((file) => ({ file, path: file.webkitRelativePath || file.name }));
    add([files], this.openTarget());
    picker.value = '';
  }

  refuse() {
    const where = this.place.prefix ? `in ${this.place.prefix}` : 'here';
    open('Nothing was stored', el('p.error', { role: 'alert' }, `Your key may not store files ${where}. Ask whoever made it, or sign in with another one.`));
  }

  /** Files have to be in a folder, so at the top the usual one is opened for them. */
  openTarget() {
    const target = this.place.prefix || usualFolder();
    if (!this.place.prefix) location.hash = `#/files/${encoded(target)}`;
    return target;
  }
}
