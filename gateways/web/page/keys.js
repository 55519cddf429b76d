/** The keys of people and programs: lists, creates, changes and revokes them. */

import { ask as request } from './api.js';
import { placeField } from './chooser.js';
import { ask, field } from './dialog.js';
import { copyable, el } from './elements.js';
import { last, moment } from './format.js';
import { addGroup, changeMembers, listMembers } from './groups.js';
import { invite } from './invite.js';
import { describeLink } from './links.js';
import { showRemaining } from './remaining.js';
import { may, session } from './session.js';
import { spelledField } from './spelling.js';

const RIGHTS = [
  ['read', 'Read', 'see and fetch files'],
  ['write', 'Write', 'store, replace and delete files'],
  ['own', 'Own', 'both, and give keys to others'],
];

export function show(main) {
  const reading = () => el('ul.lines', {}, el('li', {}, 'Reading …'));
  const [people, groups, programs, links] = [reading(), reading(), reading(), reading()];
  let keys = [];
  const listGroups = () => keys.filter(({ holder }) => holder === 'group').map(({ name }) => name);
  const draw = async () => {
    try {
      keys = await request('GET', '/api/keys');
      const fill = (list, holders, none) => {
        const some = keys.filter(({ holder }) => holders.includes(holder));
        list.replaceChildren(...some.length ? some.map((key) => line(key, keys, draw)) : [el('li.soft', {}, none)]);
        return some.length;
      };
      fill(people, ['person', 'invited'], 'Nobody yet.');
      fill(groups, ['group'], 'There are none yet.');
      fill(programs, ['program'], 'There are none yet. Make one for each program that needs files, and keep the token for yourself.');
      links.parentElement.hidden = !fill(links, ['link'], '');
    } catch (problem) {
      people.replaceChildren(el('li.error', { role: 'alert' }, problem.message));
      groups.replaceChildren();
      programs.replaceChildren();
    }
  };
  const section = (id, title, button, help, list) => el('section.keys', { 'aria-labelledby': id, hidden: list === links },
    el('div.heading', {}, el('h2', { id }, title), button), el('p.soft', {}, help), list);
  main.append(
    section('people', 'People', may('own', '/') && el('button.primary', { type: 'button', onclick: () => invite(null, listGroups(), draw) }, 'Invite a person'),
      'They sign in with their name and a password, or by single sign-on.', people),
    section('groups', 'Groups', may('own', '/') && el('button', { type: 'button', onclick: () => addGroup(keys, draw) }, 'New group'),
      'The rights of a group add to those of its members.', groups),
    section('keys', 'Keys for programs', el('button', { type: 'button', onclick: () => add(draw) }, 'New key'),
      'A key gives access to selected folders. Use it in place of the token, or to sign in here.', programs),
    section('links', 'Links', null, 'Anyone with a share link can open one file or folder, or upload into a folder.', links));
  draw();
}

/** What a key may do, in words. What it owns it may also read and write. */
function rights(key) {
  if (key.is_administrator) return 'owns everything';
  const places = (right) => (key[right] ?? []).filter((place) => right === 'own' || !key.own.includes(place));
  const mark = (place) => (key.asleep.includes(place) && ' (asleep)') || (key.gone.includes(place) && ' (not there)') || '';
  const named = (place) => (place === '/' ? 'everything' : place + mark(place)) + (key.withheld.includes(place) ? ' (limited by its maker)' : '');
  return RIGHTS.filter(([right]) => places(right).length).map(([right]) => `${right}s ${places(right).map(named).join(', ')}`).join(' · ') || (key.groups.length ? 'has no rights of its own' : 'may do nothing');
}

/**
 * @param {{name: string, holder: string, link: ?{name: string}}} key
 * @returns {string}
 */
function describeKey(key) {
  if (key.holder === 'group') return `group ${key.name}`;
  return key.link ? `link to ${last(key.link.name)}` : `key ${key.name}`;
}

function line(key, keys, done) {
  const joined = key.groups.length ? ` · in ${key.groups.join(', ')}` : '';
  const members = key.holder === 'group' ? ` · members: ${listMembers(keys, key.name).join(', ') || 'none'}` : '';
  const until = key.until ? ` · until ${moment(Date.parse(key.until))}` : '';
  const maker = key.maker ? ` · by ${key.maker}` : '';
  const used = key.last_used ? ` · last used ${key.last_used}` : '';
  const provider = (key.account && ` · signs in as ${key.account}`) || (key.claim && ` · at the provider: ${key.claim}`) || '';
  const badge = [key.holder === 'invited' && 'invited', key.is_administrator && 'administrator', key.suspended && 'suspended'].filter(Boolean).map((text) => el('span.badge', {}, text));
  return el('li', {}, key.link ? describeLink(key.link) : el('div', {}, el('b', {}, key.name), badge, el('p.soft', {}, rights(key) + until + maker + joined + members + provider + used)),
    el('div.buttons', {},
      (key.is_administrator ? session.is_owner : may('own', '/')) && !/^(link-|@)/.test(key.name) && el('button', { type: 'button', 'aria-label': `Invite ${key.name} to choose a password`, onclick: () => invite(key.name, [], done) },
        key.holder === 'program' ? 'Invite' : 'Invite again'),
      key.holder === 'group' && may('own', '/') && el('button', { type: 'button', 'aria-label': `Members of ${key.name}`, onclick: () => changeMembers(keys, key.name, done) }, 'Members'),
      !key.link && el('button', { type: 'button', 'aria-label': `Change what ${key.name} may do`, onclick: () => change(key, done) }, 'Change'),
      key.maker && ![key.maker, key.name].includes(session.name) && el('button', { type: 'button', 'aria-label': `Adopt the ${describeKey(key)}`, onclick: () => adopt(key, done) }, 'Adopt'),
      el('button', { type: 'button', 'aria-label': `End the ${describeKey(key)}`, onclick: () => end(key, done) }, 'End')));
}

/** The fields for a folder and the right that is granted there. */
function grant() {
  const { element, input: place } = placeField(session.is_owner ? 'files/' : session.rights.find((right) => right.own)?.place ?? '');
  const right = el('select', {}, RIGHTS.map(([value, label, help]) => el('option', { value }, `${label}: ${help}`)));
  return {
    fields: [element, field('May', right)],
    value: () => ({ [right.value]: [place.value.trim()] }),
  };
}

/** Today's date in the browser's time zone, such as `2027-03-31`. */
function today() {
  return new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

/** The end of a day such as `2027-03-31` in the browser's time zone. The cluster would read a bare date as UTC. */
function endOf(day) {
  const end = new Date(`${day}T00:00`);
  end.setDate(end.getDate() + 1);
  return end.toISOString();
}

function add(done) {
  const holder = spelledField('key', { label: 'For whom', help: 'A short name, such as camera.' });
  const until = el('input', { type: 'date', min: today() });
  const { fields, value } = grant();
  ask({
    title: 'New key', button: 'Make the key',
    content: [holder.element, fields, field('Until', until, 'The last day on which the key is valid. Leave empty for no expiry.')],
    act: async (form, dialog) => {
      const name = await holder.value();
      const { key } = await request('POST', '/api/keys', { name, read: [], write: [], own: [], ...value(), until: until.value ? endOf(until.value) : undefined });
      const result = copyable(key, 'The new key');
      form.replaceWith(el('div', {}, el('p', { role: 'status' }, `Give this to ${name}. It is shown only once: the cluster does not know it.`), result));
      dialog.querySelector('h2').textContent = `The key for ${name}`;
      result.querySelector('input').focus();
      done();
      return 'stay';
    },
  });
}

function change(key, done) {
  const places = RIGHTS.flatMap(([right]) => (key[right] ?? []).map((place) => ({ right, place })));
  const boxes = places.map(({ right, place }) => ({ place, box: el('input', { type: 'checkbox', checked: true }), label: `${right} ${place}` }));
  const { fields, value } = grant();
  const more = el('details', {}, el('summary', {}, 'Allow something else'), fields);
  // While its section is closed, the required field is disabled, or it would block the form unseen.
  const place = fields[0].querySelector('input');
  place.disabled = true;
  more.addEventListener('toggle', () => { place.disabled = !more.open; });
  ask({
    title: `What ${key.name} may do`, button: 'Save',
    content: [el('fieldset', {}, el('legend', {}, 'Clear the rights to revoke'), boxes.map(({ box, label }) => el('label.check', {}, box, label))), more],
    act: async () => {
      const gone = new Set(boxes.filter(({ box }) => !box.checked).map((one) => one.place));
      // Revoking a folder removes all rights to it and to everything in it, so the rights that stay are granted again in the same change.
      const isRevoked = (at) => [...gone].some((outer) => outer === '/' || outer === at || (outer.endsWith('/') && at.startsWith(outer)));
      const kept = {};
      places.forEach(({ right, place: at }, index) => { if (isRevoked(at) && boxes[index].box.checked) (kept[right] ??= []).push(at); });
      if (more.open) for (const [right, some] of Object.entries(value())) kept[right] = [...kept[right] ?? [], ...some];
      const answer = await request('PATCH', `/api/keys/${encodeURIComponent(key.name)}`, { grant: kept, revoke: [...gone] });
      showRemaining(`${key.name} still has access`, answer);
      done();
    },
  });
}

/**
 * @param {{name: string, maker: string, link: ?{name: string}}} key
 * @param {() => void} done
 */
function adopt(key, done) {
  ask({
    title: `Adopt the ${describeKey(key)}?`, button: 'Adopt',
    content: el('p', {}, `Its rights and its end then depend on yours, and no longer on those of ${key.maker}.`),
    act: () => request('POST', `/api/adoptions/${encodeURIComponent(key.name)}`).then(done),
  });
}

function end(key, done) {
  const [kind, effect] = {
    link: ['link', 'It stops working at once.'],
    group: ['group', 'Its members lose its rights immediately.'],
  }[key.link || key.holder === 'group' ? key.holder : ''] ?? ['key', 'Everyone who uses it is signed out immediately.'];
  ask({
    title: `End the ${describeKey(key)}?`, button: `End the ${kind}`, danger: true,
    content: [
      el('p', {}, effect, ' The files that were stored with it stay.'),
      key.dependents.length > 0 && el('p', {}, `These keys and links end with it, unless you adopt them first: ${key.dependents.join(', ')}.`),
    ],
    act: async () => {
      showRemaining(`What ${key.name} has set up stays`, await request('DELETE', `/api/keys/${encodeURIComponent(key.name)}`));
      done();
    },
  });
}
