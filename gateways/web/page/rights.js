/** Rights as people think of them, and the fields that grant them in a folder or for topics. */

import { placeField } from './chooser.js';
import { field } from './dialog.js';
import { el } from './elements.js';
import { may, session } from './session.js';

/** @typedef {'read write' | 'read' | 'write' | 'own'} Rights */
/** @typedef {{fields: HTMLElement[], value: () => Record<string, string[]>}} Fields */

/** What precedes the filter in the place of a right to topics. */
export const TOPICS = '$topics/';

/** @type {Record<Rights, {name: string, help: string}>} */
const CHOICES = {
  'read write': { name: 'Read and write', help: 'see, store and delete files' },
  read: { name: 'Read', help: 'only see and fetch files' },
  write: { name: 'Drop only', help: 'store, replace and delete files unseen, as for a scanner' },
  own: { name: 'Own', help: 'also create the bucket, and give keys' },
};

/** @type {Record<Rights, string>} */
const FOR_TOPICS = { 'read write': 'Follow and send', read: 'Follow', write: 'Send only', own: 'Own' };

export const ALL_RIGHTS = /** @type {Rights[]} */ (Object.keys(CHOICES));

/**
 * @param {Rights} rights
 * @param {string} place
 */
export function nameRights(rights, place) {
  return place.startsWith(TOPICS) ? FOR_TOPICS[rights] : CHOICES[rights].name;
}

/** @param {string} place */
export function namePlace(place) {
  if (place.startsWith(TOPICS)) return `topics ${place.slice(TOPICS.length)}`;
  return place === '/' ? 'everything' : place;
}

/**
 * Each place of a key once, with what it may do there.
 * @param {{read: string[], write: string[], own: string[]}} key
 * @returns {{place: string, rights: Rights}[]}
 */
export function listGrants({ read, write, own }) {
  /** @type {Map<string, Rights>} */
  const all = new Map(read.map((place) => [place, 'read']));
  for (const place of write) all.set(place, all.has(place) ? 'read write' : 'write');
  for (const place of own) all.set(place, 'own');
  return [...all].map(([place, rights]) => ({ place, rights }));
}

/**
 * The fields for one folder.
 * @param {string} folder what the field holds at first
 * @returns {Fields}
 */
export function rightsFields(folder) {
  const { element, input: place } = placeField(folder);
  /** @type {HTMLSelectElement} */
  const choice = el('select', {}, Object.entries(CHOICES).map(([value, { name, help }]) => el('option', { value }, `${name}: ${help}`)));
  return {
    fields: [element, field('May', choice)],
    value: () => Object.fromEntries(choice.value.split(' ').map((right) => [right, [place.value.trim()]])),
  };
}

/**
 * The fields for one folder or, if the user may grant them, for topics.
 * @returns {Fields}
 */
export function grantFields() {
  const places = /** @type {{place: string, own: boolean}[]} */ (session.rights);
  const ownsAll = may('own', '/');
  const folder = rightsFields(ownsAll ? 'files/' : places.find(({ own }) => own)?.place ?? '');
  if (!ownsAll) return folder;
  /** @type {HTMLInputElement} */
  const filter = el('input', { required: true, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' });
  const forFolder = el('fieldset', {}, folder.fields);
  const forTopics = el('fieldset', {}, field('Filter', filter, 'Such as home/# for all below home, or # for all. Allows following and sending.'));
  const adapt = () => {
    showFields(forFolder, kind.value === 'folder');
    showFields(forTopics, kind.value === 'topics');
  };
  /** @type {HTMLSelectElement} */
  const kind = el('select', { onchange: adapt }, el('option', { value: 'folder' }, 'Files'), el('option', { value: 'topics' }, 'Topics'));
  adapt();
  return {
    fields: [field('Access to', kind), forFolder, forTopics],
    value: () => (kind.value === 'folder' ? folder.value() : { topics: [filter.value.trim()] }),
  };
}

/**
 * Hidden fields are disabled, too, or a required one would block the form unseen.
 * @param {HTMLFieldSetElement} fields
 * @param {boolean} isShown
 */
export function showFields(fields, isShown) {
  fields.hidden = !isShown;
  fields.disabled = !isShown;
}
