/** The MQTT relays, as nested lists below their machines. */

import { el } from './elements.js';
import { counted } from './format.js';

/**
 * @typedef {{ address: string, name: string, machine: number, parent: string | null, clients: number }} Relay
 * @typedef {{ id: number, label: string }} Machine
 */

/**
 * Fills the element, which stays empty while there are no relays.
 * @param {HTMLElement} into
 * @param {Machine[]} machines
 * @param {Relay[]} relays each after its parent
 */
export function showRelays(into, machines, relays) {
  const all = el('ul', {});
  for (const machine of machines) {
    const top = el('ul', {});
    const lists = new Map();
    for (const relay of relays.filter((one) => one.machine === machine.id)) {
      const children = el('ul', {});
      const details = el('span.soft', {}, ` ${relay.address}, ${counted(relay.clients, 'client')}`);
      (lists.get(relay.parent) ?? top).append(el('li', {}, relay.name, details, children));
      lists.set(relay.address, children);
    }
    if (lists.size) all.append(el('li', {}, el('b', {}, machine.label), top));
  }
  // Redrawing would end a selection.
  if (into.lastChild?.isEqualNode(all)) return;
  into.replaceChildren(...(relays.length ? [el('h3', {}, 'MQTT relays'), all] : []));
}
