/** The settings of the cluster, each saved separately. */

import { ask } from './api.js';
import { ask as askUser } from './dialog.js';
import { el } from './elements.js';

/** @typedef {{name: string, group: string, value: string, default: string, help: string, values?: string[]}} Setting */

/** @param {HTMLElement} main */
export function show(main) {
  const groups = el('div.settings', {}, el('p', {}, 'Reading …'));
  main.append(el('section', { 'aria-labelledby': 'settings' }, el('h2', { id: 'settings' }, 'Settings'),
    el('p.soft', {}, 'These settings apply to every machine of the cluster.'), groups));
  ask('GET', '/api/settings').then((all) => groups.replaceChildren(...showGroups(all)), (problem) => groups.replaceChildren(el('p.error', { role: 'alert' }, problem.message)));
}

/** @param {Setting[]} all */
function showGroups(all) {
  const titles = [...new Set(all.map(({ group }) => group))];
  const sorted = [...all].sort((one, other) => one.name.localeCompare(other.name));
  return titles.flatMap((title) => [el('h3', {}, title), el('ul.lines', {}, sorted.filter(({ group }) => group === title).map(setting))]);
}

/**
 * Shows what a change means. Resolves to whether the user wants it.
 * @param {string} name
 * @param {{consequences: string[], question: string | null}} preview
 * @returns {Promise<boolean>}
 */
function confirmChange(name, { consequences, question }) {
  if (!consequences.length && !question) return Promise.resolve(true);
  const sentence = (text) => text[0].toUpperCase() + text.slice(1);
  const content = [el('ul', {}, consequences.map((line) => el('li', {}, sentence(line)))), question && el('p', {}, `${sentence(question)}?`)];
  return new Promise((resolve) => {
    const { dialog } = askUser({ title: `Change ${name}`, content, button: 'Change', danger: Boolean(question), act: () => resolve(true) });
    dialog.addEventListener('close', () => resolve(false));
  });
}

function setting({ name, value, default: usual, help, values }) {
  const id = `setting-${name}`;
  let saved = value ?? '';
  const attributes = { id, 'aria-describedby': `${id}-help`, oninput: () => changed() };
  const input = values
    ? el('select', attributes, values.map((one) => el('option', { value: one }, one)))
    : el('input', { ...attributes, autocomplete: 'off', spellcheck: 'false', placeholder: 'none' });
  input.value = saved;
  const state = el('p', { role: 'status' });
  const save = el('button.primary', { hidden: true }, 'Save');
  const reset = el('button.quiet', { type: 'button', onclick: () => put(null) }, `Back to ${usual || 'none'}`);
  const changed = () => {
    save.hidden = input.value === saved;
    reset.hidden = saved === (usual ?? '') || !save.hidden;
    state.textContent = '';
  };
  const put = async (next) => {
    save.disabled = reset.disabled = true;
    try {
      const path = `/api/settings/${encodeURIComponent(name)}`;
      const confirmed = await confirmChange(name, await ask('PUT', path, { value: next, dry_run: true }));
      if (confirmed) {
        await ask('PUT', path, { value: next, confirmed });
        saved = next ?? usual ?? '';
      }
      input.value = saved;
      changed();
      state.className = 'soft';
      state.textContent = confirmed ? 'Saved' : '';
    } catch (problem) {
      state.className = 'error';
      state.textContent = problem.message;
    }
    save.disabled = reset.disabled = false;
    input.focus();
  };
  changed();
  return el('li', {}, el('div', {}, el('label', { for: id }, name), el('p.soft', { id: `${id}-help` }, help)),
    el('form', { onsubmit: (event) => { event.preventDefault(); put(input.value); } }, input, save, reset, state));
}
