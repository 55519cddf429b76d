/**
 * Keeps a part of a screen equal to what the cluster has stored. Nothing is asked while the tab is hidden, and nothing is redrawn under a
 * click or without a change.
 */

import { isDue, noteActivity } from './activity.js';
import { ask } from './api.js';
import { el, showError } from './elements.js';
import { identify, rememberFocus } from './focus.js';

/** The usual pause between two requests, in ms. */
const EVERY_MS = 3000;

/** Longest wait for a click to end, in ms. */
const CLICK_MS = 1000;

let clickEnded = Promise.resolve();
addEventListener('pointerdown', () => {
  clickEnded = new Promise((resolve) => {
    addEventListener('click', () => setTimeout(resolve), { once: true, capture: true });
    setTimeout(resolve, CLICK_MS);
  });
}, { capture: true });

/** An element whose content is drawn from the answers to a `GET`. */
export class LiveSection {
  /** @type {HTMLElement} */
  element = el('div', { 'data-live': true }, el('p.soft', {}, 'Reading …'));
  #path;
  #draw;
  #everyMs;
  #request = new AbortController();
  #timer = 0;
  #askedMs = 0;
  #isStopped = false;
  /** @type {any} */
  #answer;

  /**
   * @param {string} path
   * @param {(answer: any) => unknown} draw returns the children of the element
   * @param {{everyMs?: number}} [options] with `Infinity`, only `refresh` asks again
   */
  constructor(path, draw, { everyMs = EVERY_MS } = {}) {
    this.#path = path;
    this.#draw = draw;
    this.#everyMs = everyMs;
    this.refresh();
  }

  /** Asks again at once, as is needed after a change. The answer to an earlier request is dropped. */
  async refresh() {
    if (this.#isStopped) return;
    this.#cancel();
    this.#askedMs = Date.now();
    this.#request = new AbortController();
    const { signal } = this.#request;
    const outcome = await ask('GET', this.#path, undefined, { signal }).then((answer) => ({ answer }), (problem) => ({ problem }));
    await clickEnded;
    if (signal.aborted) return;
    if ('problem' in outcome) this.#showProblem(outcome.problem);
    else this.#showAnswer(outcome.answer);
    this.#schedule();
  }

  /** Draws the last answer again, after a filter has changed. */
  redraw() {
    if (this.#answer === undefined) return;
    const next = el('div', {}, this.#draw(this.#answer));
    const opened = new Set([...this.element.querySelectorAll('details[open]')].map(identify));
    for (const details of next.querySelectorAll('details')) details.open ||= opened.has(identify(details));
    const scrolled = [...this.element.querySelectorAll('.wide')].map((table) => table.scrollLeft);
    this.#replace([...next.childNodes]);
    for (const [index, table] of this.element.querySelectorAll('.wide').entries()) table.scrollLeft = scrolled[index] ?? 0;
  }

  stop() {
    this.#isStopped = true;
    this.#cancel();
  }

  /** @param {Node[]} children */
  #replace(children) {
    const restoreFocus = rememberFocus();
    this.element.replaceChildren(...children);
    restoreFocus();
  }

  #cancel() {
    this.#request.abort();
    clearTimeout(this.#timer);
  }

  #schedule() {
    if (this.#everyMs === Infinity) return;
    this.#timer = setTimeout(() => (isDue(this.#askedMs) ? this.refresh() : this.#schedule()), this.#everyMs);
  }

  /** @param {any} answer */
  #showAnswer(answer) {
    this.element.classList.remove('stale');
    if (JSON.stringify(answer) === JSON.stringify(this.#answer)) return;
    this.#answer = answer;
    const before = this.element.textContent;
    this.redraw();
    // The free bytes of a disk change all the time, but what is shown of them does not.
    if (this.element.textContent !== before) noteActivity();
  }

  /** @param {import('./api.js').Problem} problem */
  #showProblem(problem) {
    // The health line says what is wrong with the cluster.
    if (problem.passes && this.#answer !== undefined) {
      this.element.classList.add('stale');
      return;
    }
    this.#answer = undefined;
    this.element.classList.remove('stale');
    const error = showError(el('p.error', { role: 'alert' }), problem);
    if (!error.isEqualNode(this.element.firstChild)) this.#replace([error]);
  }
}
