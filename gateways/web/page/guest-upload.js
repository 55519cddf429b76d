/** The page of an upload link: takes the files that a guest chooses, sends one after the other, and shows how far each is. */

import { guardClicks } from './clicks.js';
import { el, say } from './elements.js';
import { bytes, counted, number } from './format.js';
import { GuestUpload } from './guest-send.js';

/** A chosen file, and its line in the list. */
class Entry {
  /** @param {File} file */
  constructor(file) {
    this.file = file;
    this.upload = new GuestUpload(file);
    /** @type {'waiting' | 'sending' | 'sent' | 'failed'} */
    this.state = 'waiting';
    this.sentBytes = 0;
    this.note = el('small');
    this.line = el('li', {}, el('span', {}, file.name), this.note);
    this.show('waiting', bytes(file.size));
  }

  /**
   * @param {Entry['state']} state
   * @param {string} note
   */
  show(state, note) {
    this.state = state;
    this.line.className = state;
    say(this.note, note);
  }
}

const picker = /** @type {HTMLInputElement} */ (document.querySelector('.drop input'));
const list = /** @type {HTMLElement} */ (document.querySelector('.queue'));
const total = /** @type {HTMLElement} */ (document.querySelector('.total'));
const [status, bar, again] = /** @type {[HTMLElement, HTMLProgressElement, HTMLButtonElement]} */ ([...total.children]);

/** @type {Entry[]} */
const entries = [];
let isSending = false;

function showTotal() {
  const live = entries.filter((entry) => entry.state !== 'failed');
  const sent = live.filter((entry) => entry.state === 'sent').length;
  const failed = entries.length - live.length;
  // Each file counts a byte more, so that empty ones move the bar, too.
  bar.max = Math.max(1, live.reduce((sum, entry) => sum + entry.file.size + 1, 0));
  bar.value = live.reduce((sum, entry) => sum + entry.sentBytes, sent);
  total.hidden = false;
  bar.hidden = !isSending;
  again.hidden = isSending || failed === 0;
  if (isSending) say(status, `${number(sent)} of ${counted(live.length, 'file')} sent. Keep this open.`);
  else say(status, `${counted(sent, 'file')} sent${failed ? `, ${number(failed)} not sent.` : '. Thank you!'}`);
}

/** @param {Entry} entry */
async function sendEntry(entry) {
  /** @param {number} sentBytes */
  const showProgress = (sentBytes) => {
    entry.sentBytes = sentBytes;
    entry.show('sending', `${bytes(sentBytes)} of ${bytes(entry.file.size)}`);
    showTotal();
  };
  showProgress(0);
  try {
    await entry.upload.send(showProgress);
    entry.sentBytes = entry.file.size;
    entry.show('sent', 'Sent');
  } catch (problem) {
    entry.show('failed', problem instanceof Error ? problem.message : 'It was not sent.');
  }
}

async function sendWaiting() {
  if (isSending) return;
  isSending = true;
  // A phone whose screen goes dark stops sending. Browsers offer the lock only over HTTPS, and may refuse it.
  const awake = navigator.wakeLock?.request('screen').catch(() => null);
  const findNext = () => entries.find((entry) => entry.state === 'waiting');
  for (let entry = findNext(); entry; entry = findNext()) await sendEntry(entry);
  isSending = false;
  showTotal();
  (await awake)?.release();
}

guardClicks();

picker.addEventListener('change', () => {
  for (const file of picker.files ?? []) {
    const entry = new Entry(file);
    entries.push(entry);
    list.append(entry.line);
  }
  // Otherwise the same file could not be chosen again.
  picker.value = '';
  if (entries.length) sendWaiting();
});

again.addEventListener('click', () => {
  for (const entry of entries.filter(({ state }) => state === 'failed')) {
    entry.sentBytes = 0;
    entry.show('waiting', bytes(entry.file.size));
  }
  sendWaiting();
});

addEventListener('beforeunload', (event) => {
  if (isSending) event.preventDefault();
});
