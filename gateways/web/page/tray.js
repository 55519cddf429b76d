/** The tray that shows the uploads: a summary line, the active ones, and those that need a decision. */

import { ClashQuestion } from './clash.js';
import { el, icon, say } from './elements.js';
import { bytes, counted, last, number, span } from './format.js';
import { again, clear, decide, idle, skip, stop, uploads } from './upload.js';

const DRAWN_MS = 300;

/** Maximum number of failed files that are listed by name. */
const LISTED = 30;

const tray = document.getElementById('tray');
const summary = el('p.summary', {});
const spoken = el('p.hidden', { role: 'status' });
const rest = el('p.soft', {});
const bar = el('progress', { max: 1, 'aria-label': 'All uploads' });
const active = el('ul.active', {});
const question = new ClashQuestion();
const failures = el('p.error', {});
const failedNames = el('ul.failed', {});
const leaveOut = el('button', { type: 'button', onclick: () => skip([...uploads.failed]) }, 'Leave out');
const tryAgain = el('button', { type: 'button', onclick: () => again([...uploads.failed].filter((item) => item.file)) }, 'Try again');
const failed = el('div', {}, failures, failedNames, el('div.actions', {}, leaveOut, tryAgain));
const close = el('button.quiet.only-icon', { type: 'button', 'aria-label': 'Close', onclick: dismiss }, icon('close'));
const halt = el('button.quiet', { type: 'button', onclick: stop }, 'Stop');
tray.append(el('div.heading', {}, summary, halt, close), bar, rest, spoken, active, question.element, failed);

let timer = null;
let isClosed = false;
/** The failed items that are listed by name. */
let listed = [];

/** Shows the tray again if the user has closed it. */
export function reveal() {
  isClosed = false;
}

/** Running uploads go on, and the tray returns at their end if some need an answer. */
function dismiss() {
  isClosed = true;
  if (idle()) clear();
  else draw();
}

/** Shows the uploads as they are now, and goes on for as long as there are some. */
export function draw() {
  const busy = !idle();
  const open = uploads.failed.size + uploads.there.size;
  tray.hidden = uploads.count === 0 || (isClosed && (busy || !open));
  const sent = uploads.storedBytes + [...uploads.active].reduce((sum, item) => sum + item.sent, 0);
  const left = uploads.bytes - sent;
  const speed = pace(sent);
  const done = `${uploads.stored ? counted(uploads.stored, uploads.unit) : 'Nothing'} stored${uploads.into && ` in ${last(uploads.into)}`}`;
  bar.value = uploads.bytes ? sent / uploads.bytes : uploads.stored / Math.max(1, uploads.count);
  bar.hidden = !busy;
  halt.hidden = !busy;
  say(summary, busy ? `Storing ${number(uploads.stored)} of ${counted(uploads.count, uploads.unit)}` : done);
  say(rest, busy ? `${bytes(sent)} of ${bytes(uploads.bytes)}${speed > 0 ? `, ${bytes(speed)}/s, ${span(left / speed)} left` : ''}` : renamed());
  say(spoken, busy ? `Storing ${counted(uploads.count, uploads.unit)}` : `${done}${open ? `, ${number(open)} need an answer` : ''}`);
  list();
  drawQuestion();
  drawFailures();
  clearTimeout(timer);
  if (busy) timer = setTimeout(draw, DRAWN_MS);
}

function renamed() {
  if (!uploads.renamed) return '';
  return uploads.stored === 1 ? `It is called ${last(uploads.renamed)}.` : `Duplicate names were numbered, for example ${last(uploads.renamed)}.`;
}

const samples = [];

/** Bytes a second, over the last seconds. */
function pace(sent) {
  const at = performance.now();
  if (samples.length && (samples.at(-1).sent > sent || samples.at(-1).at < at - 5000)) samples.length = 0;
  samples.push({ at, sent });
  while (samples.length > 2 && at - samples[0].at > 6000) samples.shift();
  return at - samples[0].at < 800 ? 0 : (sent - samples[0].sent) / (at - samples[0].at) * 1000;
}

function list() {
  const items = [...uploads.active];
  while (active.children.length > items.length) active.lastChild.remove();
  items.forEach((item, index) => {
    const row = active.children[index] ?? active.appendChild(el('li', {}, el('span', {}), el('progress', { max: 1 }), el('p.soft', {})));
    const [name, progress, note] = row.children;
    say(name, last(item.name));
    progress.value = item.file.size ? item.sent / item.file.size : 0;
    progress.setAttribute('aria-label', last(item.name));
    say(note, item.note);
  });
}

/** Asks about one drop at a time. An answer for all of it also applies to its files that have not been tried yet. */
function drawQuestion() {
  const [first] = uploads.there;
  question.element.hidden = !first;
  if (!first) {
    if (idle()) question.reset();
    return;
  }
  const { drop } = first;
  const items = [...uploads.there].filter((item) => item.drop === drop);
  const answered = (answer, count, isForAll) => {
    if (isForAll) drop.answer = answer;
    decide(items.slice(0, count), answer);
  };
  const clashes = items.map(({ name, wanted, file }) => ({ name: wanted ?? name, source: file }));
  question.show(clashes, answered, { mayGrow: drop.open > 0 || !drop.isRead });
}

/** The buttons are never replaced, so that none vanishes under a click. */
function drawFailures() {
  const items = [...uploads.failed];
  failed.hidden = !items.length;
  tryAgain.hidden = !items.some((item) => item.file);
  say(failures, `${counted(items.length, uploads.unit)} could not be stored${items.length > LISTED ? ', among them' : ''}:`);
  const first = items.slice(0, LISTED);
  if (first.length === listed.length && first.every((item, index) => item === listed[index])) return;
  listed = first;
  failedNames.replaceChildren(...listed.map((item) => el('li', {}, el('b', {}, last(item.name)), ` ${item.error}`)));
}
