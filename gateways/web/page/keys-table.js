/** The table of people, groups, keys or links: what each may do, and the buttons that change it. */

import { actionButton } from './button.js';
import { el } from './elements.js';
import { moment } from './format.js';
import { changeMembers } from './groups.js';
import { invite } from './invite.js';
import { adoptKey, describeKey, endKey, toggleAdministrator } from './keys-change.js';
import { changeRights } from './keys-rights.js';
import { showSessions } from './keys-sessions.js';
import { describeLink } from './links.js';
import { listGrants, namePlace, nameRights } from './rights.js';
import { may, session } from './session.js';
import { drawTable } from './table.js';

/**
 * As `/api/keys` lists it.
 * @typedef {object} Key
 * @property {string} name
 * @property {'person' | 'invited' | 'group' | 'program' | 'link'} holder
 * @property {string[]} read
 * @property {string[]} write
 * @property {string[]} own
 * @property {string[]} asleep
 * @property {string[]} gone
 * @property {string[]} withheld
 * @property {string[]} groups
 * @property {?string[]} policies
 * @property {?{name: string, suspended: boolean}} link
 * @property {boolean} has_suspended_maker
 * @property {boolean} is_administrator
 * @property {?string} until
 * @property {?string} last_used
 * @property {?string} maker
 * @property {?string} account
 * @property {?string} suspended
 * @property {?string} claim
 */

/** @typedef {{keys: Key[], members: Map<string, string[]>}} Index */

/** The key that stands for the clients of linked clusters. It has rights, but can neither sign in nor end. */
const GUESTS = '@guests';

/** The cluster notes only the day of a use, in UTC. */
const UTC_DAY = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeZone: 'UTC' });

/**
 * @param {Key[]} keys
 * @returns {Index}
 */
export function indexKeys(keys) {
  /** @type {Map<string, string[]>} */
  const members = new Map(keys.filter(({ holder }) => holder === 'group').map(({ name }) => [name, []]));
  for (const { name, groups } of keys) {
    for (const group of groups) members.get(group)?.push(name);
  }
  return { keys, members };
}

/**
 * All by which a filter finds a key.
 * @param {Key} key
 * @param {Index} index
 */
export function describeForSearch(key, { members }) {
  return [key.name, key.account, key.maker, key.groups, members.get(key.name), key.read, key.write].flat().join(' ');
}

/**
 * @param {{label: string, keys: Key[], empty: string}} table The keys are all groups, or none is.
 * @param {Index} index
 * @param {() => void} done
 */
export function drawKeys({ label, keys, empty }, index, done) {
  const areGroups = keys[0]?.holder === 'group';
  /** @param {Key} key */
  const cells = (key) => [
    drawName(key),
    drawRights(key),
    ...areGroups ? [index.members.get(key.name)?.join(', ') || 'none'] : [describeLastUse(key), describeExpiry(key)],
    el('div.buttons', {}, drawButtons(key, index, done)),
  ];
  const headings = ['Name', 'Rights', ...areGroups ? ['Members'] : ['Last used', 'Expires'], ''];
  return drawTable({ label, headings, items: keys, cells, empty });
}

/** @param {Key} key */
function drawName(key) {
  if (key.link) return describeLink(key.link);
  const badges = [key.holder === 'invited' && 'invited', key.is_administrator && 'administrator', key.suspended && 'suspended'];
  const notes = [key.suspended, key.maker && `by ${key.maker}`, key.account && `signs in as ${key.account}`, key.claim && `at the provider: ${key.claim}`];
  return [key.name, badges.filter(Boolean).map((text) => el('span.badge', {}, text)), notes.filter(Boolean).map((text) => el('div.soft', {}, text))];
}

/** @param {Key} key */
function drawRights(key) {
  if (key.is_administrator) return 'Own: everything';
  if (key.policies) return `S3 user with the policies ${key.policies.join(', ')}`;
  const lines = listGrants(key).map(({ place, rights }) => `${nameRights(rights, place)}: ${namePlace(place)}${explainUseless(key, place)}`);
  if (key.groups.length) lines.push(`As a member of ${key.groups.join(', ')}`);
  return lines.length ? lines.map((line) => el('div', {}, line)) : 'None';
}

/**
 * @param {Key} key
 * @param {string} place
 */
function explainUseless(key, place) {
  if (key.has_suspended_maker) return ' (suspended with its maker)';
  if (key.link?.suspended) return ' (suspended)';
  if (key.withheld.includes(place)) return ' (limited by its maker)';
  if (key.asleep.includes(place)) return ' (asleep)';
  return key.gone.includes(place) ? ' (not there)' : '';
}

/** @param {Key} key */
function describeLastUse({ last_used: used }) {
  return used ? UTC_DAY.format(Date.parse(used)) : 'not known';
}

/** @param {Key} key */
function describeExpiry({ until }) {
  if (!until) return 'never';
  const ms = Date.parse(until);
  return [moment(ms), ms <= Date.now() && el('span.badge', {}, 'expired')];
}

/**
 * @param {Key} key
 * @param {Index} index
 * @param {() => void} done
 */
function drawButtons(key, { keys }, done) {
  const { name, holder, maker } = key;
  const ownsAll = may('own', '/');
  const mayManage = !key.is_administrator || session.is_owner;
  const canSignIn = holder !== 'link' && holder !== 'group' && name !== GUESTS && !key.policies;
  /** @type {(label: string, fullLabel: string, act: () => unknown) => HTMLElement} */
  const button = (label, fullLabel, act) => actionButton(label, act, { name: fullLabel });
  // Two links may lead to one place. After a redraw, the focus returns to the button with the same label.
  const what = key.link ? `${describeKey(key)}, ${name}` : describeKey(key);
  const role = key.is_administrator ? 'Remove administrator' : 'Make administrator';
  return [
    holder !== 'link' && !key.policies && !key.is_administrator && button('Rights', `Rights of ${name}`, () => changeRights(key, done)),
    holder === 'group' && ownsAll && button('Members', `Members of ${name}`, () => changeMembers(keys, name, done)),
    canSignIn && ownsAll && button('Sessions', `Sessions of ${name}`, () => showSessions(key, done)),
    canSignIn && ownsAll && mayManage && button(holder === 'program' ? 'Invite' : 'Invite again', `Invite ${name} to choose a password`, () => invite(name, [], done)),
    holder === 'person' && session.is_owner && button(role, `${role}: ${name}`, () => toggleAdministrator(key, done)),
    maker !== null && ![maker, name].includes(session.name) && button('Adopt', `Adopt the ${what}`, () => adoptKey(key, done)),
    name !== GUESTS && mayManage && button('End', `End the ${what}`, () => endKey(key, done)),
  ];
}
