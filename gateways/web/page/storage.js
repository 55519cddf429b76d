/** The storage screen: what uses the space, what protects the files, and what limits both. */

import { el, say } from './elements.js';
import { bytes, span } from './format.js';
import { follow, now } from './health.js';
import { LiveSection } from './live.js';
import { followSettings } from './settings-field.js';
import { drawBuckets } from './storage-buckets.js';
import { addSchedule, drawSchedules } from './storage-schedules.js';
import { makeFilter } from './table.js';

/** The pause between two requests for the buckets, in ms. An answer may have a thousand of them. */
const BUCKETS_EVERY_MS = 10_000;

/** @typedef {{done_bytes: number, total_bytes: number, left_ms: number | null}} Conversion */

/** @param {HTMLElement} main */
export function show(main) {
  const filter = makeFilter('Find a bucket', () => buckets.redraw());
  const buckets = new LiveSection('/api/storage/buckets', (usage) => drawBuckets(usage, filter.matches), { everyMs: BUCKETS_EVERY_MS });
  const schedules = new LiveSection('/api/storage/schedules', drawSchedules);
  const form = el('ul.lines.settings', {});
  const settings = followSettings((fields) => form.replaceChildren(...['keep', 'copies'].flatMap((name) => fields.get(name)?.element ?? [])));
  const conversion = followConversion();
  main.append(
    el('section', { 'aria-labelledby': 'space' }, el('h2', { id: 'space' }, 'What uses the space'), filter.element, buckets.element),
    el('section', { 'aria-labelledby': 'schedules' },
      el('div.heading', {}, el('h2', { id: 'schedules' }, 'Snapshot schedules'), el('button', { type: 'button', onclick: addSchedule }, 'New schedule')),
      schedules.element),
    el('section', { 'aria-labelledby': 'protection' }, el('h2', { id: 'protection' }, 'Undo and copies'), settings.element, form, conversion.element));

  // Buckets and schedules are changed only in dialogs.
  const refresh = () => {
    buckets.refresh();
    schedules.refresh();
  };
  document.addEventListener('close', refresh, { capture: true });
  return () => {
    document.removeEventListener('close', refresh, { capture: true });
    for (const part of [buckets, schedules, settings, conversion]) part.stop();
  };
}

/**
 * Shows how far the large files have followed a change of `copies`.
 * @returns {{element: HTMLElement, stop: () => unknown}}
 */
function followConversion() {
  const progress = el('progress', { 'aria-label': 'Converting large files' });
  const text = el('p', {});
  const element = el('div.card', { hidden: true }, text, progress);
  const stop = follow(() => {
    const conversion = /** @type {{cluster: {conversion: Conversion | null} | null}} */ (now).cluster?.conversion;
    element.hidden = !conversion;
    if (!conversion) return;
    const time = conversion.left_ms ? `, about ${span(conversion.left_ms / 1000)}` : '';
    progress.value = conversion.done_bytes / conversion.total_bytes;
    say(text, `Converting large files: ${bytes(conversion.total_bytes - conversion.done_bytes)} left${time}.`);
  });
  return { element, stop };
}
