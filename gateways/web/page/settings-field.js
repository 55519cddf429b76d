/** The fields of settings. Each shows the stored value and follows it, except while it holds something that is not saved yet. */

import { confirmAndSend } from './confirm.js';
import { el, showError } from './elements.js';
import { LiveSection } from './live.js';

/** @typedef {{name: string, group: string, value: string, default: string, is_default: boolean, help: string, values?: string[]}} Setting */

/** The labels of the common settings, in the order in which they are shown. */
export const COMMON = new Map([
  ['keep', 'Undo period'],
  ['copies', 'Copies of large files'],
  ['lan', 'Access from other devices'],
  ['names', 'Names of the cluster'],
  ['s3', 'S3 for applications'],
  ['mqtt', 'MQTT for devices'],
]);

/**
 * Keeps a field for each setting up to date. The element of the result shows only that they are being read, or why they cannot be.
 * @param {(fields: Map<string, SettingField>) => void} arrange puts the fields on the screen, whenever there are new ones
 * @returns {LiveSection}
 */
export function followSettings(arrange) {
  /** @type {Map<string, SettingField>} */
  const fields = new Map();
  /** @param {Setting[]} settings */
  const update = (settings) => {
    const known = fields.size;
    for (const setting of settings) {
      const field = fields.get(setting.name);
      if (field) field.update(setting);
      else fields.set(setting.name, new SettingField(setting, () => live.refresh()));
    }
    if (fields.size > known) arrange(fields);
  };
  const live = new LiveSection('/api/settings', update);
  return live;
}

/** One setting, which is saved separately. */
export class SettingField {
  /** @type {HTMLElement} */
  element;
  /** What the cluster has stored. */
  stored;
  /** @type {HTMLInputElement | HTMLSelectElement} */
  #input;
  #help;
  #saveButton;
  #resetButton;
  #state = el('p', { role: 'status' });
  #refresh;
  #isSaving = false;

  /**
   * @param {Setting} setting
   * @param {() => Promise<void>} refresh reads the stored values, and passes them to `update`
   */
  constructor(setting, refresh) {
    const { name, values } = setting;
    const id = `setting-${name}`;
    const attributes = { id, 'aria-describedby': `${id}-help`, oninput: () => this.#showEdit() };
    this.stored = setting;
    this.#refresh = refresh;
    this.#input = values
      ? el('select', attributes, values.map((value) => el('option', { value }, value)))
      : el('input', { ...attributes, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', placeholder: 'none' });
    this.#input.value = setting.value;
    this.#help = el('p.soft', { id: `${id}-help` });
    this.#saveButton = el('button.primary', { 'aria-describedby': `${id}-label` }, 'Save');
    this.#resetButton = el('button.quiet', { type: 'button', 'aria-describedby': `${id}-label`, onclick: () => this.#save(null) });
    /** @param {Event} event */
    const submit = (event) => {
      event.preventDefault();
      if (this.#isEdited()) this.#save(this.#input.value);
    };
    const label = COMMON.has(name) ? [COMMON.get(name), ' ', el('code', {}, name)] : name;
    this.element = el('li', {},
      el('div', {}, el('label', { id: `${id}-label`, for: id }, label), this.#help),
      el('form', { onsubmit: submit }, this.#input, this.#saveButton, this.#resetButton, this.#state));
    this.#draw();
  }

  /** @param {Setting} setting what the cluster has stored now */
  update(setting) {
    const wasEdited = this.#isEdited();
    const hasChanged = setting.value !== this.stored.value;
    this.stored = setting;
    if (hasChanged && !wasEdited) this.#input.value = setting.value;
    if (hasChanged && !this.#isSaving) this.#say(wasEdited ? `Meanwhile, this was changed to ${setting.value || 'none'}.` : '');
    this.#draw();
  }

  #isEdited() {
    return this.#input.value !== this.stored.value;
  }

  #showEdit() {
    this.#say('');
    this.#draw();
  }

  #draw() {
    this.#help.textContent = this.stored.help;
    this.#saveButton.hidden = !this.#isEdited();
    this.#resetButton.hidden = this.stored.is_default || this.#isEdited();
    const reset = `Back to ${this.stored.default || 'none'}`;
    if (this.#resetButton.textContent !== reset) this.#resetButton.textContent = reset;
  }

  /** @param {string} text */
  #say(text) {
    this.#state.className = 'soft';
    this.#state.textContent = text;
  }

  /** @param {string | null} value null stands for the default */
  async #save(value) {
    if (this.#isSaving) return;
    this.#isSaving = true;
    // The button would lose the focus when it is hidden.
    this.#input.focus();
    const typed = this.#input.value;
    const { name } = this.stored;
    try {
      const path = `/api/settings/${encodeURIComponent(name)}`;
      const sent = await confirmAndSend({ title: COMMON.get(name) ?? `Change ${name}`, button: 'Change', method: 'PUT', path, body: { value } });
      if (sent) await this.#refresh();
      if (this.#input.value === typed) this.#input.value = this.stored.value;
      this.#say(sent ? 'Saved' : '');
    } catch (problem) {
      this.#state.className = 'error';
      showError(this.#state, problem);
    }
    this.#isSaving = false;
    this.#draw();
  }
}
