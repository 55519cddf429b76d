/** The keys of people and programs: lists, creates, changes and revokes them. */

import { ask as request } from './api.js';
import { ask, field } from './dialog.js';
import { copyable, el } from './elements.js';
import { moment } from './format.js';
import { invite } from './invite.js';
import { may, session } from './session.js';

const RIGHTS = [
  ['read', 'Read', 'see and fetch files'],
  ['write', 'Write', 'store, replace and delete files'],
  ['own', 'Own', 'both, and give keys to others'],
];

export function show(main) {
  const list = el('ul.lines', {}, el('li', {}, 'Reading …'));
  const draw = async () => {
    try {
      const keys = await request('GET', '/api/keys');
      list.replaceChildren(...keys.length ? keys.map((key) => line(key, draw))
        : [el('li', {}, 'There are none yet. Make one for each person or program that needs files, and keep the token for yourself.')]);
    } catch (problem) {
      list.replaceChildren(el('li.error', { role: 'alert' }, problem.message));
    }
  };
  main.append(el('section', { 'aria-labelledby': 'keys' },
    el('div.heading', {}, el('h2', { id: 'keys' }, 'Keys'), el('div.buttons', {},
      may('own', '/') && el('button', { type: 'button', onclick: () => invite(null, draw) }, 'Invite a person'),
      el('button.primary', { type: 'button', onclick: () => add(draw) }, 'New key'))),
    el('p.soft', {}, 'A key opens some folders to a person or a program. It is typed into this page, or given to gossamer as a token.'), list));
  draw();
}

/** What a key may do, in words. What it owns it may also read and write. */
function rights(key) {
  const places = (right) => (key[right] ?? []).filter((place) => right === 'own' || !key.own.includes(place));
  const mark = (place) => (key.asleep.includes(place) && ' (asleep)') || (key.gone.includes(place) && ' (not there)') || '';
  const named = (place) => (place === '/' ? 'everything' : place + mark(place));
  return RIGHTS.filter(([right]) => places(right).length).map(([right]) => `${right}s ${places(right).map(named).join(', ')}`).join(' · ') || 'may do nothing';
}

function line(key, done) {
  const until = key.until ? ` · until ${moment(Date.parse(key.until))}` : '';
  return el('li', {}, el('div', {}, el('b', {}, key.name), el('p.soft', {}, rights(key) + until)),
    el('div.buttons', {},
      may('own', '/') && !/^(link-|@)/.test(key.name) && el('button', { type: 'button', 'aria-label': `Invite ${key.name} to choose a password`, onclick: () => invite(key.name, done) }, 'Invite'),
      el('button', { type: 'button', 'aria-label': `Change what ${key.name} may do`, onclick: () => change(key, done) }, 'Change'),
      el('button', { type: 'button', 'aria-label': `End the key ${key.name}`, onclick: () => end(key, done) }, 'End')));
}

/** The fields for a folder and the right that is granted there. */
function grant() {
  const place = el('input', { required: true, value: session.is_owner ? 'files/' : session.rights.find((right) => right.own)?.place ?? '', autocomplete: 'off', spellcheck: 'false' });
  const right = el('select', {}, RIGHTS.map(([value, label, help]) => el('option', { value }, `${label}: ${help}`)));
  return {
    fields: [field('Folder', place, 'Such as photos/ or photos/2026/, or / for everything.'), field('May', right)],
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
  const name = el('input', { required: true, pattern: '[a-z0-9][a-z0-9_\\-]{0,31}', title: 'Small letters, digits, - and _', autocomplete: 'off', autofocus: true });
  const until = el('input', { type: 'date', min: today() });
  const { fields, value } = grant();
  ask({
    title: 'New key', button: 'Make the key',
    content: [field('For whom', name, 'A short name, such as anna or camera.'), fields, field('Until', until, 'The last day on which it works. Empty: until you end it.')],
    act: async (form, dialog) => {
      const { key } = await request('POST', '/api/keys', { name: name.value, read: [], write: [], own: [], ...value(), until: until.value ? endOf(until.value) : undefined });
      const result = copyable(key, 'The new key');
      form.replaceWith(el('div', {}, el('p', { role: 'status' }, `Give this to ${name.value}. It is shown only now: the cluster does not know it.`), result));
      dialog.querySelector('h2').textContent = `The key for ${name.value}`;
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
    content: [el('fieldset', {}, el('legend', {}, 'Clear what it should no longer do'), boxes.map(({ box, label }) => el('label.check', {}, box, label))), more],
    act: async () => {
      const gone = new Set(boxes.filter(({ box }) => !box.checked).map((one) => one.place));
      // Revoking a folder removes all rights to it and to everything in it, so the rights that stay are granted again in the same change.
      const isRevoked = (at) => [...gone].some((outer) => outer === '/' || outer === at || (outer.endsWith('/') && at.startsWith(outer)));
      const kept = {};
      places.forEach(({ right, place: at }, index) => { if (isRevoked(at) && boxes[index].box.checked) (kept[right] ??= []).push(at); });
      if (more.open) for (const [right, some] of Object.entries(value())) kept[right] = [...kept[right] ?? [], ...some];
      await request('PATCH', `/api/keys/${encodeURIComponent(key.name)}`, { grant: kept, revoke: [...gone] });
      done();
    },
  });
}

function end(key, done) {
  ask({
    title: `End the key ${key.name}?`, button: 'End the key', danger: true,
    content: el('p', {}, 'Whoever uses it is signed out at once, everywhere. The files that were stored with it stay.'),
    act: async () => {
      await request('DELETE', `/api/keys/${encodeURIComponent(key.name)}`);
      done();
    },
  });
}
