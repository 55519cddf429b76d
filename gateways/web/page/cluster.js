/** The first page: the first steps, the machines, the last hour, and the sign-in form for users who are signed out. */

import { ask } from './api.js';
import { el, say } from './elements.js';
import { showFirstSteps } from './first-steps.js';
import { bytes, counted, number } from './format.js';
import { graphs } from './graphs.js';
import { follow, now, rate } from './health.js';
import { showRelays } from './relays.js';
import { signInPanel, session } from './session.js';
import { condition, draw, fullness, role } from './threads.js';

/** How often the graphs are redrawn, in ms: each point covers 10 s. */
const HISTORY_MS = 10_000;

export const title = 'Cluster';

/** Shows the page, and returns a function that cleans it up. */
export function show(main) {
  const totals = el('ul.totals', {});
  const conversion = el('progress', {});
  const converting = el('label', { hidden: true }, 'Converting large files', conversion);
  const drawing = el('div', {});
  const shares = el('p.soft', { hidden: true });
  const relays = el('div.relays', {});
  const rows = el('tbody', {});
  const hour = el('div.graphs', {}, el('p.soft', {}, 'Reading the last hour …'));
  const heads = ['Machine', 'Role', 'State', 'Disk', 'Requests', 'Clients'];
  const table = el('details.figures', {}, el('summary', {}, 'Show the machines as a table'),
    el('div.wide', { tabindex: '0', role: 'region', 'aria-label': 'Machines' }, el('table', {}, el('thead', {}, el('tr', {}, heads.map((head) => el('th', { scope: 'col' }, head)))), rows)));
  const add = session.is_owner && session.signed_in && !session.open && el('a.button', { href: '#/machines/add' }, 'Add a machine');
  const signedOut = !session.signed_in;
  // A user who signs in here wants to see files.
  if (signedOut) main.append(signInPanel(() => { location.hash = '#/files/'; }));
  main.classList.toggle('split', signedOut);
  const endFirstSteps = !signedOut && session.is_administrator ? showFirstSteps(main) : null;
  main.append(
    el('section', { 'aria-labelledby': 'machines' }, el('div.heading', {}, el('h2', { id: 'machines' }, 'Machines'), add), totals, converting, drawing, shares, table, relays),
    el('section', { 'aria-labelledby': 'hour' }, el('h2', { id: 'hour' }, 'The last hour'),
      el('p.soft', {}, 'Throughput is the sum of all machines, including what they send to each other.'), hour));

  const update = () => {
    if (!now.cluster) return;
    const { machines } = now.cluster;
    totals.replaceChildren(...sums(now.cluster).map(([value, label]) => el('li', {}, el('b', {}, value), ` ${label}`)));
    converting.hidden = !now.cluster.conversion;
    if (now.cluster.conversion) conversion.value = now.cluster.conversion.done_bytes / now.cluster.conversion.total_bytes;
    if (machines.length) drawing.replaceChildren(draw(machines, Math.max(280, drawing.clientWidth)));
    drawing.classList.toggle('stale', now.base === null);
    const server = machines.find((machine) => machine.id === now.cluster.shares?.machine);
    shares.hidden = !server;
    if (server) say(shares, `${server.label} serves the shares at ${now.cluster.shares.url}.`);
    showRelays(relays, machines, now.cluster.relays ?? []);
    if (table.open) fillTable(rows, machines);
  };
  let width = 0;
  const resized = new ResizeObserver(() => {
    if (drawing.clientWidth !== width) update();
    width = drawing.clientWidth;
  });
  resized.observe(drawing.parentElement);
  table.addEventListener('toggle', update);
  const unfollow = follow(update);

  const past = async () => {
    try {
      const history = await ask('GET', '/api/history', undefined, { base: now.base ?? '' });
      const drawn = graphs(history);
      // The graphs are not redrawn while the pointer is over one.
      if (!hour.querySelector('.marker:not([d=""])')) hour.replaceChildren(...drawn.length ? drawn : [el('p.soft', {}, 'This machine has just started. The graphs begin in a few seconds.')]);
    } catch { /* the health above says what is wrong; the graphs stay as they were */ }
  };
  past();
  const timer = setInterval(() => { if (!document.hidden) past(); }, HISTORY_MS);
  return () => {
    main.classList.remove('split');
    resized.disconnect();
    unfollow();
    endFirstSteps?.();
    clearInterval(timer);
  };
}

function sums({ files, machines, space }) {
  const free = machines.filter((machine) => machine.alive && machine.disk).map((machine) => machine.disk.free);
  return [
    files && [number(files.count), files.count === 1 ? 'file' : 'files'],
    space ? [bytes(space.used), 'in large files'] : files && [bytes(files.bytes), 'stored on each machine'],
    free.length && [bytes(space ? Math.max(space.size - space.used, 0) : Math.min(...free)), 'free'],
  ].filter(Boolean);
}

function fillTable(rows, machines) {
  const cells = machines.map((machine) => {
    const used = fullness(machine);
    const free = machine.space ? machine.space.size - machine.space.used : machine.disk?.free;
    const work = rate(machine.id);
    return [
      machine.label, role(machine), condition(machine),
      used === null ? '' : `${Math.round(used * 100)} % full, ${bytes(free)} free${diskCount(machine.disk)}`,
      work && machine.alive ? `${number(work.requests)}/s, ${bytes(work.bytes)}/s` : '',
      machine.clients === null || machine.clients === undefined ? '' : counted(machine.clients, 'client'),
    ];
  });
  while (rows.children.length > machines.length) rows.lastChild.remove();
  machines.forEach((machine, index) => {
    const row = rows.children[index] ?? rows.appendChild(el('tr', {}, el('th', { scope: 'row' }, el('a', {})), [1, 2, 3, 4, 5].map(() => el('td', {}))));
    const link = row.querySelector('a');
    if (machine.http && machine.alive) link.href = machine.http;
    else link.removeAttribute('href');
    say(link, cells[index][0]);
    cells[index].slice(1).forEach((text, cell) => say(row.children[cell + 1], text));
  });
}

/**
 * How many chunk disks of a machine work, if it has any.
 * @param {{count: number, out: number}} disk
 * @returns {string}
 */
function diskCount({ count, out }) {
  return count ? `, ${out ? `${count - out} of ` : ''}${count} ${count === 1 ? 'disk' : 'disks'}` : '';
}
