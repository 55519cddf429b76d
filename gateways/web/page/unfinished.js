/** Shows the uploads that were begun and not completed, which take room, and lets the user resume or discard them. */

import { ask, query } from './api.js';
import { actionButton } from './button.js';
import { confirmAndSend } from './confirm.js';
import { open } from './dialog.js';
import { el, say } from './elements.js';
import { bytes, counted, last, moment } from './format.js';
import { LiveSection } from './live.js';
import { may } from './session.js';
import { drawTable } from './table.js';
import { isSending, resume, whenIdle } from './upload.js';

/** @typedef {{name: string, id: string, stored_bytes: number, modified_ms: number, plan: ?{size: number}}} Upload */
/** @typedef {{uploads: Upload[], has_more: boolean}} Uploads */

/** One folder is open at a time, so only the last notice is kept up to date. */
let refreshNotice = () => {};
whenIdle(() => refreshNotice());

/**
 * A line about the unfinished uploads in a folder and below it that the user may discard. It is hidden if there are none.
 * @param {string} prefix
 * @returns {HTMLElement}
 */
export function noticeUnfinishedUploads(prefix) {
  const text = el('span', {});
  const button = el('button', { type: 'button', 'aria-label': 'Show unfinished uploads', onclick: () => showUnfinishedUploads(prefix) }, 'Show');
  /** @type {HTMLElement} */
  const element = el('p.soft.unfinished', { hidden: true }, text, ' ', button);
  const refresh = async () => {
    /** @type {Uploads} */
    const { uploads, has_more } = await ask('GET', makePath(prefix)).catch(() => ({ uploads: [], has_more: false }));
    const idle = uploads.filter(mayDiscard);
    say(text, summarize({ uploads: idle, has_more }));
    element.hidden = !idle.length;
  };
  refreshNotice = () => {
    if (element.isConnected) refresh();
  };
  refresh();
  return element;
}

/**
 * Opens a dialog with the unfinished uploads in a folder and below it.
 * @param {string} prefix empty for all
 * @returns {HTMLDialogElement}
 */
export function showUnfinishedUploads(prefix) {
  return new UploadsDialog(prefix).dialog;
}

class UploadsDialog {
  #prefix;
  #section;
  #error = el('p.error', { role: 'alert' });
  /** @type {HTMLInputElement} */
  #picker = el('input', { type: 'file', hidden: true });

  /** @param {string} prefix */
  constructor(prefix) {
    this.#prefix = prefix;
    // Each request lists all parts, which is too expensive to be polled.
    this.#section = new LiveSection(makePath(prefix), (answer) => this.#draw(answer), { everyMs: Infinity });
    /** @type {HTMLDialogElement} */
    this.dialog = open('Unfinished uploads', [this.#error, this.#section.element, this.#picker], { wide: true });
    this.dialog.addEventListener('close', () => {
      this.#section.stop();
      refreshNotice();
    });
  }

  /** @param {Uploads} answer */
  #draw(answer) {
    const { uploads } = answer;
    const discardable = uploads.filter(mayDiscard);
    return [
      uploads.length > 0 && el('p', {}, `${summarize(answer)}. Some may still be running. Those that nobody finishes are discarded after a week.`),
      drawTable({
        label: 'Unfinished uploads', headings: ['File', 'Sent by', 'Stored', 'Last active', ''], items: uploads,
        cells: (upload) => this.#drawCells(upload), empty: 'There are no unfinished uploads.',
      }),
      discardable.length > 1 && el('div.actions', {}, actionButton(`Discard all ${discardable.length}`, () => this.#discard(discardable))),
    ];
  }

  /** @param {Upload} upload */
  #drawCells(upload) {
    const { name, plan } = upload;
    const isOfGuest = plan !== null && name.endsWith('/');
    const sender = isOfGuest ? 'A guest' : 'A browser';
    const stored = plan ? `${bytes(upload.stored_bytes)} of ${bytes(plan.size)}` : bytes(upload.stored_bytes);
    const buttons = mayDiscard(upload) && el('div.buttons', {},
      plan && !isOfGuest && actionButton('Resume', () => this.#chooseFile(name, plan), { name: `Resume ${name}` }),
      actionButton('Discard', () => this.#discard([upload]), { name: `Discard ${name}` }));
    return [isOfGuest ? `A file for ${name}` : name, plan ? sender : 'A program', stored, moment(upload.modified_ms), buttons];
  }

  /**
   * @param {string} name
   * @param {{size: number}} plan
   */
  #chooseFile(name, plan) {
    say(this.#error, '');
    this.#picker.value = '';
    this.#picker.onchange = () => {
      const file = this.#picker.files?.[0];
      if (!file) return;
      if (file.size !== plan.size) {
        say(this.#error, `${file.name} has another size than ${last(name)}. Choose the file whose upload was begun.`);
        return;
      }
      resume(file, name);
      this.dialog.close();
    };
    this.#picker.click();
  }

  /** @param {Upload[]} uploads */
  async #discard(uploads) {
    const body = { prefix: this.#prefix, ids: uploads.map(({ id }) => id) };
    try {
      await confirmAndSend({ title: 'Discard what was sent', button: 'Discard', method: 'DELETE', path: '/api/unfinished', body });
    } finally {
      await this.#section.refresh();
    }
  }
}

/** @param {string} prefix */
function makePath(prefix) {
  return `/api/unfinished${query({ prefix })}`;
}

/**
 * What this tab is sending is stopped in the tray.
 * @param {Upload} upload
 */
function mayDiscard({ name, id }) {
  return may('write', name) && !isSending(id);
}

/** @param {Uploads} answer */
function summarize({ uploads, has_more }) {
  const total = bytes(uploads.reduce((sum, upload) => sum + upload.stored_bytes, 0));
  const count = counted(uploads.length, 'unfinished upload');
  if (has_more) return `More than ${count} take at least ${total}`;
  return `${count} ${uploads.length === 1 ? 'takes' : 'take'} ${total}`;
}
