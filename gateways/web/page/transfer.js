/** Copies or moves files and folders into a folder that the user chooses. */

import { ask, query } from './api.js';
import { askAboutRights, change, inLanes } from './change.js';
import { FolderChooser } from './chooser.js';
import { ClashQuestion } from './clash.js';
import { el, say } from './elements.js';
import { counted, last, number, parent } from './format.js';
import { keepParents } from './keep-folders.js';
import { findHalfMoved, forgetHalfMoved, rememberHalfMoved } from './half-moved.js';
import { may } from './session.js';
import { spell } from './spelling.js';

/** @typedef {import('./listing.js').Item} Item */
/** @typedef {import('./change.js').Send} Send */
/** @typedef {import('./api.js').Problem} Problem */
/** @typedef {{from: string, to: string, replace?: boolean, keep_both?: boolean, merge?: boolean}} Step */

const VERBS = { copy: ['Copy', 'Copying'], move: ['Move', 'Moving'] };

/** The status with which a quota or full disks refuse a change. */
const NO_ROOM = 507;

/**
 * @param {'copy' | 'move'} verb
 * @param {Item[]} items
 * @param {string} start the folder that is shown first
 * @param {() => void} done
 */
export function transfer(verb, items, start, done) {
  const names = withoutInner(items.map(({ name }) => name));
  const [label] = VERBS[verb];
  const job = new Job(verb, names);
  /** @param {string} folder */
  const entered = (folder) => {
    const isUseless = verb === 'move' && names.every((name) => parent(name) === folder);
    // Files have to be in a folder.
    go.disabled = isUseless || !may('write', folder) || (folder === '' && !names.every((name) => name.endsWith('/')));
  };
  const chooser = new FolderChooser(start, { barred: new Set(names), entered });
  const { dialog, go } = change({
    title: `${label} ${names.length === 1 ? last(names[0]) : counted(names.length, 'thing')}`, button: `${label} here`,
    content: [chooser.element, job.element],
    act: async (send, _, signal) => {
      chooser.element.inert = true;
      try {
        await job.run(chooser.folder, { send, dialog, signal });
      } finally {
        chooser.element.inert = false;
      }
    },
  }, done);
  chooser.start(dialog);
}

/**
 * A search may find a folder and what is in it.
 * @param {string[]} names
 * @returns {string[]}
 */
function withoutInner(names) {
  const all = new Set(names);
  /** @type {(name: string) => boolean} */
  const isInner = (name) => name !== '' && (all.has(parent(name)) || isInner(parent(name)));
  return names.filter((name) => !isInner(name));
}

/** What is left to do. After a failure, the button goes on with that. */
class Job {
  /**
   * @param {'copy' | 'move'} verb
   * @param {string[]} names
   */
  constructor(verb, names) {
    this.verb = verb;
    this.count = names.length;
    this.left = new Set(names);
    this.done = 0;
    this.clashQuestion = new ClashQuestion();
    this.progress = el('p.soft', { role: 'status' });
    this.question = el('div', {});
    /** @type {HTMLElement} */
    this.element = el('div.job', {}, this.progress, this.question);
  }

  /**
   * @param {string} folder
   * @param {{send: Send, dialog: HTMLDialogElement, signal: AbortSignal}} context
   */
  async run(folder, { send, dialog, signal }) {
    let steps = await this.plan(folder);
    const with_rights = this.verb === 'move' && await askAboutRights(steps, dialog, signal);
    if (this.verb === 'move') await keepParents(steps.map(({ from }) => from), signal);
    /** @type {Step[]} */
    const clashes = [];
    while (steps.length || clashes.length) {
      await inLanes(steps, async (step) => {
        say(this.progress, `${VERBS[this.verb][1]} ${this.count > 1 ? `${number(this.count - this.left.size + 1)} of ${number(this.count)} ` : ''}…`);
        const isDone = await this.runStep(step, (request) => send(`/api/${this.verb}`, { ...request, with_rights }));
        if (!isDone) clashes.push(step);
      }).catch((problem) => {
        say(this.progress, this.done ? `The ${this.verb} is half done: ${number(this.left.size)} of ${number(this.count)} are left. Press the button again to continue.` : '');
        throw problem;
      });
      say(this.progress, '');
      steps = clashes.length ? await this.decide(clashes) : [];
    }
  }

  /**
   * Returns false if the name is taken.
   * @param {Step} step
   * @param {(step: Step) => Promise<unknown>} send
   * @returns {Promise<boolean>}
   */
  async runStep(step, send) {
    const { from } = step;
    const movesFolder = this.verb === 'move' && from.endsWith('/');
    // If the machine chose the other name of a folder, a move that stops could not be continued there.
    const sent = movesFolder && step.keep_both ? { from, to: (await ask('GET', `/api/other-name${query({ name: step.to })}`)).name } : step;
    try {
      await send(sent);
    } catch (problem) {
      const { kind, status } = /** @type {Problem} */ (problem);
      if (kind === 'exists') return false;
      if (movesFolder && status === NO_ROOM) rememberHalfMoved(from, sent.to);
      throw problem;
    }
    if (movesFolder) forgetHalfMoved([from]);
    this.left.delete(from);
    this.done += 1;
    return true;
  }

  /**
   * @param {string} folder
   * @returns {Promise<Step[]>}
   */
  async plan(folder) {
    const steps = [];
    for (const from of this.left) {
      const own = folder ? last(from) : await spell('bucket', last(from));
      const to = `${folder}${own}${from.endsWith('/') ? '/' : ''}`;
      const begun = this.verb === 'move' ? findHalfMoved(from) : undefined;
      if (begun !== undefined && parent(begun) === folder) steps.push({ from, to: begun, merge: true });
      else if (from !== to) steps.push({ from, to });
      // A copy beside its original can only be meant to get another name.
      else if (this.verb === 'copy') steps.push({ from, to, keep_both: true });
    }
    return steps;
  }

  /**
   * Asks about the first clashes, takes those out of the list, and returns the steps that follow from the answer.
   * @param {Step[]} clashes
   * @returns {Promise<Step[]>}
   */
  decide(clashes) {
    return new Promise((resolve) => {
      this.question.replaceChildren(this.clashQuestion.element);
      this.clashQuestion.show(clashes.map(({ from, to, merge }) => ({ name: to, source: from, isHalfMoved: merge })), (answer, count) => {
        const decided = clashes.splice(0, count);
        this.question.replaceChildren();
        if (answer === 'skip') for (const { from } of decided) this.left.delete(from);
        resolve(answer === 'skip' ? [] : decided.map(({ from, to }) => ({ from, to, replace: answer === 'replace', keep_both: answer === 'both' })));
      });
      this.clashQuestion.focus();
    });
  }
}
