/** The settings of the cluster: the common ones first, and the others folded away. */

import { el } from './elements.js';
import { COMMON, followSettings } from './settings-field.js';

/** @typedef {import('./settings-field.js').SettingField} SettingField */

/** @param {HTMLElement} main */
export function show(main) {
  const form = el('div', {});
  const live = followSettings((fields) => form.replaceChildren(drawCommon(fields), drawRare(fields)));
  main.append(el('section', { 'aria-labelledby': 'settings' }, el('h2', { id: 'settings' }, 'Settings'),
    el('p.soft', {}, 'These settings apply to every machine of the cluster.'), live.element, form));
  return () => live.stop();
}

/** @param {Map<string, SettingField>} fields */
function drawCommon(fields) {
  return el('ul.lines.settings', {}, [...COMMON.keys()].map((name) => fields.get(name)?.element));
}

/** @param {Map<string, SettingField>} fields */
function drawRare(fields) {
  const rare = [...fields.values()].filter(({ stored }) => !COMMON.has(stored.name));
  const groups = [...new Set(rare.map(({ stored }) => stored.group))];
  rare.sort((one, other) => one.stored.name.localeCompare(other.stored.name));
  return el('details.settings', {}, el('summary', {}, 'Rare settings'), groups.map((group) => [
    el('h3', {}, group),
    el('ul.lines', {}, rare.filter(({ stored }) => stored.group === group).map(({ element }) => element)),
  ]));
}
