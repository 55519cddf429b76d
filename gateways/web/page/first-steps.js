/** What an administrator of a new cluster should do first. Once that list is dismissed, only the lack of a backup is mentioned. */

import { ROOT } from './api.js';
import { el, icon } from './elements.js';
import { follow, now } from './health.js';
import { LiveSection } from './live.js';

/** The entry of the browser's storage that says that the list was dismissed. */
const DISMISSED = `first steps dismissed${ROOT}`;

/** The steps are taken on other screens, so the list rarely changes while it is open. */
const EVERY_MS = 10_000;

const WHY_BACKUP = 'It brings files back even after a fire or a theft.';

const STEPS = [
  { name: 'backup', label: 'Add a backup', href: '#/backups/add', why: WHY_BACKUP },
  { name: 'alert', label: 'Add an alert', href: '#/alerts/add', why: 'It tells you when something fails.' },
  { name: 'machine', label: 'Add a second machine', href: '#/machines/add', why: 'It keeps a copy of every file.' },
  { name: 'person', label: 'Invite the first person', href: '#/keys/invite', why: 'Each person has their own password and rights.' },
];

/**
 * @param {HTMLElement} main
 * @returns {() => void} cleans up
 */
export function showFirstSteps(main) {
  const dismiss = () => {
    localStorage.setItem(DISMISSED, 'yes');
    list?.stop();
    state = 'closed';
    update();
    main.focus({ preventScroll: true });
  };
  const card = el('section.card.first-steps', { hidden: true, 'aria-labelledby': 'first-steps' },
    el('div.heading', {}, el('h2', { id: 'first-steps' }, 'First steps'), el('button.quiet', { type: 'button', onclick: dismiss }, 'Dismiss')));
  const hint = el('p.hint', { hidden: true }, 'There is no backup. ', el('a', { href: '#/backups/add' }, 'Add one'), `. ${WHY_BACKUP}`);
  /** @type {'unknown' | 'open' | 'closed'} */
  let state = localStorage.getItem(DISMISSED) ? 'closed' : 'unknown';

  const update = () => {
    const { base, cluster } = /** @type {{base: ?string, cluster: ?{health: {state: string, has_backup?: boolean}}}} */ (now);
    const health = cluster?.health;
    // A problem comes first.
    const isCalm = base !== null && health !== undefined && health.state !== 'bad';
    card.hidden = !isCalm || state !== 'open';
    hint.hidden = !isCalm || state !== 'closed' || health.has_backup !== false;
  };
  /** @param {Record<string, boolean | null>} done null for a step that this cluster cannot take */
  const draw = (done) => {
    const steps = STEPS.filter(({ name }) => done[name] !== null);
    state = steps.every(({ name }) => done[name]) ? 'closed' : 'open';
    if (state === 'closed') list?.stop();
    update();
    return el('ul', {}, steps.map((step) => drawStep(step, Boolean(done[step.name]))));
  };
  /** @type {LiveSection | null} */
  const list = state === 'closed' ? null : new LiveSection('/api/first-steps', draw, { everyMs: EVERY_MS });
  if (list) card.append(list.element);
  main.append(card, hint);
  const unfollow = follow(update);
  return () => {
    list?.stop();
    unfollow();
  };
}

/**
 * @param {typeof STEPS[number]} step
 * @param {boolean} isDone
 */
function drawStep({ label, href, why }, isDone) {
  if (isDone) return el('li.done', {}, icon('done'), el('div', {}, label, el('span.hidden', {}, ': done')));
  return el('li', {}, icon('circle'), el('div', {}, el('a', { href }, label), el('p.soft', {}, why)));
}
