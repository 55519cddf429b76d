/**
 * Draws the machines. Each is a circle, filled as far as its disk is, with a line (“thread”) from the machine that sends it the writes.
 * Narrow screens get one machine per row. The table below the drawing has the same facts in words.
 */

import { svg } from './elements.js';
import { bytes, number, span } from './format.js';
import { rate } from './health.js';

const RADIUS = 17;

/** From this width on, children stand beside their parent instead of below it. */
const WIDE = 700;

/** The lines are animated only in clusters of up to this many machines; more would keep the processor busy. */
const MOVING = 14;

const ROLES = { leader: 'leads', voter: 'votes', replica: 'replica', far: 'far replica', relay: 'relay' };

/** A machine's role in a word or two. */
export function role(machine) {
  return ROLES[machine.role] ?? machine.role;
}

/** A machine's state in a few words, for the drawing and for the table. */
export function condition(machine) {
  if (!machine.alive) return machine.age_ms ? `silent for ${span(machine.age_ms / 1000)}` : 'silent';
  if (machine.missing_chunks > 0) return `chunks missing: ${number(machine.missing_chunks)}`;
  return machine.lag > 0 ? `${number(machine.lag)} behind` : 'up to date';
}

/** The used part of a machine's space, 0 to 1, or null. */
export function fullness({ disk, space }) {
  if (disk && space) return space.used / space.size;
  return disk?.size ? 1 - disk.free / disk.size : null;
}

/** Draws the machines for this width. */
export function draw(machines, width) {
  const wide = width >= WIDE;
  const spots = wide ? beside(machines, width) : below(machines);
  const height = Math.max(...spots.map((spot) => spot.y)) + 40;
  const at = new Map(spots.map((spot) => [spot.machine.id, spot]));
  const threads = spots.filter((spot) => spot.parent !== null).map((spot) => thread(at.get(spot.parent), spot, wide, machines.length <= MOVING));
  return svg('svg.threads', { viewBox: `0 0 ${width} ${height}`, width, height, 'aria-hidden': 'true' }, threads, spots.map((spot) => drop(spot)));
}

/** Children by the id of their parent. A machine without a parent is attached to the leader, so that a dead machine is still drawn. */
function family(machines) {
  const sorted = [...machines].sort((one, other) => (one.id < other.id ? -1 : 1));
  const ids = new Set(sorted.map((machine) => machine.id));
  const root = sorted.find((machine) => machine.role === 'leader' && machine.alive) ?? sorted.find((machine) => machine.alive) ?? sorted[0];
  const children = new Map(sorted.map((machine) => [machine.id, []]));
  const hung = new Set([root.id]);
  const above = (machine) => (machine.parent !== null && machine.parent !== machine.id && ids.has(machine.parent) ? machine.parent : root.id);
  for (const machine of sorted) if (machine !== root) children.get(above(machine)).push(machine);
  const mark = (id) => children.get(id).forEach((child) => { if (!hung.has(child.id)) { hung.add(child.id); mark(child.id); } });
  mark(root.id);
  // While the tree is rearranged, machines can report each other as parents. They are attached to the root until that is over.
  for (const machine of sorted) {
    if (hung.has(machine.id)) continue;
    const siblings = children.get(above(machine));
    siblings.splice(siblings.indexOf(machine), 1);
    children.get(root.id).push(machine);
    hung.add(machine.id);
    mark(machine.id);
  }
  return { root, children };
}

/**
 * A column for each level of the tree. A parent is centred on its children; in a large cluster it is at the top, where it is seen first.
 */
function beside(machines, width) {
  const { root, children } = family(machines);
  const many = machines.length > 14;
  const row = many ? 48 : 76;
  const spots = [];
  let bottom = 36;
  const place = (machine, parent, depth) => {
    const spot = { machine, parent, depth, y: bottom };
    spots.push(spot);
    const below = children.get(machine.id).map((child) => place(child, machine.id, depth + 1));
    if (below.length) spot.y = many ? below[0] : (below[0] + below.at(-1)) / 2;
    else bottom += row;
    return spot.y;
  };
  place(root, null, 0);
  const columns = Math.max(...spots.map((spot) => spot.depth)) + 1;
  for (const spot of spots) {
    spot.x = 30 + spot.depth * Math.min(420, width / columns);
    spot.room = Math.min(420, width / columns) - 90;
  }
  return spots;
}

/** A row for each machine, indented by its depth in the tree. */
function below(machines) {
  const { root, children } = family(machines);
  const spots = [];
  const place = (machine, parent, depth) => {
    spots.push({ machine, parent, x: 24 + Math.min(depth, 4) * 34, y: 32 + spots.length * 66, room: 240 - depth * 34 });
    for (const child of children.get(machine.id)) place(child, machine.id, depth + 1);
  };
  place(root, null, 0);
  return spots;
}

function thread(from, to, wide, moves) {
  const start = wide ? from.x + Math.min(from.room + 40, 320) : from.x;
  const middle = (start + to.x) / 2;
  const line = wide
    ? `M${start} ${from.y}C${middle} ${from.y} ${middle} ${to.y} ${to.x - RADIUS} ${to.y}`
    : `M${from.x} ${from.y + RADIUS}V${to.y - 14}Q${from.x} ${to.y} ${from.x + 14} ${to.y}H${to.x - RADIUS}`;
  const dead = !to.machine.alive;
  const flows = moves && !dead && (rate(to.machine.id)?.received ?? 0) > 20_000;
  const flow = flows && svg('path.flow', { d: line });
  // The drawing is rebuilt each second, and the delay lets the animation continue where it was.
  if (flow) flow.style.animationDelay = `-${Math.round(performance.now() % 3000)}ms`;
  return svg('g', {}, svg(dead ? 'path.thread.cut' : 'path.thread', { d: line }), flow);
}

function drop({ machine, x, y, room }) {
  const name = short(machine.label, room / 8.6);
  const used = fullness(machine);
  const work = rate(machine.id);
  const facts = [condition(machine)];
  if (machine.alive && work) facts.unshift(work.bytes > 1000 ? `${bytes(work.bytes)}/s` : `${number(work.requests)} requests/s`);
  if (machine.alive && used !== null) facts.unshift(`${Math.round(used * 100)} % full`);
  while (facts.length > 1 && facts.join(' · ').length > room / 6.6) facts.pop();
  const classes = ['g', 'machine', machine.role ?? 'voter', machine.alive ? 'alive' : 'dead', ...(used > 0.9 ? ['filling'] : [])];
  return svg(classes.join('.'), {},
    machine.role === 'leader' && svg('circle.halo', { cx: x, cy: y, r: RADIUS + 5 }),
    svg('circle.rim', { cx: x, cy: y, r: RADIUS }),
    machine.alive && used !== null && svg('path.level', { d: level(x, y, used) }),
    !machine.alive && svg('path.cross', { d: `M${x - 6} ${y - 6}l12 12M${x + 6} ${y - 6}l-12 12` }),
    svg('text.name', { x: x + 32, y: y - 3 }, name, svg('tspan.role', { dx: 8 }, role(machine))),
    svg('text.facts', { x: x + 32, y: y + 15 }, facts.join(' · ')));
}

/** The part of a circle that is full up to `part`. */
function level(x, y, part) {
  const r = RADIUS - 3;
  const surface = r - 2 * r * Math.min(0.999, Math.max(0.02, part));
  const half = Math.sqrt(r * r - surface * surface);
  return `M${x - half} ${y + surface}A${r} ${r} 0 ${part > 0.5 ? 1 : 0} 0 ${x + half} ${y + surface}Z`;
}

function short(text, letters) {
  return text.length > letters ? `${text.slice(0, Math.max(3, letters - 1))}…` : text;
}
