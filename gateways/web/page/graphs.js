/** Graphs of the last hour: one line or two, the current value, and the value under the pointer. */

import { el, say, svg } from './elements.js';
import { bytes, clock, number } from './format.js';

const WIDTH = 360;
const HEIGHT = 72;

const GRAPHS = [
  { title: 'Throughput', lines: [['bytes_in', 'in'], ['bytes_out', 'out']], write: (value) => `${bytes(value)}/s` },
  { title: 'Requests', lines: [['requests', '']], write: (value) => `${number(value)}/s` },
  { title: 'Latency', lines: [['latency_ms', '']], write: (value) => `${number(value)} ms` },
  { title: 'Room used', lines: [['used', '']], write: bytes },
];

/** The graphs for an answer of `/api/history`; series without any value are left out. */
export function graphs(history) {
  const known = ([name]) => history.series[name]?.some((value) => value !== null);
  return GRAPHS.map((graph) => ({ ...graph, lines: graph.lines.filter(known) })).filter(({ lines }) => lines.length).map((graph) => figure(graph, history));
}

function figure({ title, lines, write }, history) {
  const series = lines.map(([name, label]) => ({ label, values: history.series[name] }));
  const most = Math.max(...series.flatMap(({ values }) => values.map((value) => value ?? 0)));
  const top = most || 1;
  const count = Math.max(...series.map(({ values }) => values.length));
  const parts = (index, unknown) => series.map(({ label, values }) => {
    const value = values.at(index) ?? null;
    return `${value === null ? unknown : write(value)}${label && ` ${label}`}`;
  });
  const text = (index) => parts(index, '–').join(' · ');
  const spoken = `${title} in the last hour: now ${parts(-1, 'unknown').join(' and ')}, at most ${write(most)}`;
  const value = el('span.value', {}, text(-1));
  const time = el('span.soft', {}, 'now');
  const marker = svg('path.marker', { d: '' });
  const picture = svg('svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': spoken },
    svg('path.base', { d: `M0 ${HEIGHT - 0.5}H${WIDTH}` }),
    series.map(({ values }, index) => [
      index === 0 && svg('path.area', { d: path(values, top, count, true) }),
      svg(index === 0 ? 'path.line' : 'path.line.second', { d: path(values, top, count, false) }),
    ]), marker);
  picture.addEventListener('pointermove', (event) => {
    const box = picture.getBoundingClientRect();
    const index = Math.min(count - 1, Math.max(0, Math.round((event.clientX - box.left) / box.width * (count - 1))));
    marker.setAttribute('d', `M${index / (count - 1) * WIDTH} 0V${HEIGHT}`);
    say(value, text(index));
    say(time, clock((history.until - (count - 1 - index) * history.step_s) * 1000));
  });
  picture.addEventListener('pointerleave', () => {
    marker.setAttribute('d', '');
    say(value, text(-1));
    say(time, 'now');
  });
  return el('figure.graph', {}, el('figcaption', {}, el('h3', {}, title, series[1] && el('span.soft', { 'aria-hidden': 'true' }, ` dashed: ${series[1].label}`)), el('p', {}, value, ' ', time)), picture,
    el('p.scale', { 'aria-hidden': 'true' }, el('span', {}, 'an hour ago'), el('span', {}, `at most ${write(most)}`)));
}

/**
 * A line through the known values, with gaps where nothing is known; or the area below it. It begins a step early, because a value
 * stands for the time since the one before it: so even a single value shows.
 */
function path(values, top, count, filled) {
  let line = '';
  const x = (index) => (index / (count - 1) * WIDTH).toFixed(1);
  const known = (index) => (values[index] ?? null) !== null;
  values.forEach((value, index) => {
    if (!known(index)) return;
    const y = (HEIGHT - 2 - value / top * (HEIGHT - 8)).toFixed(1);
    if (!known(index - 1)) line += filled ? `M${x(index - 1)} ${HEIGHT}V${y}` : `M${x(index - 1)} ${y}`;
    line += `L${x(index)} ${y}`;
    if (filled && !known(index + 1)) line += `V${HEIGHT}Z`;
  });
  return line;
}
