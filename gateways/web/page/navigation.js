/** The links to the screens, in two groups. A phone shows the first two and the open one, and has all of them in a menu. */

import { el, icon } from './elements.js';
import { menu } from './menu.js';
import { VIEWS } from './views.js';

const ON_PHONES = ['', 'files'];

/**
 * @param {string} current the name of the open screen
 * @returns {HTMLElement[]}
 */
export function drawNavigation(current) {
  const names = Object.keys(VIEWS).filter((name) => VIEWS[name].group && VIEWS[name].who());
  /** @param {string} name */
  const drawLink = (name) => {
    const isOnPhones = ON_PHONES.includes(name) || name === current;
    return el(isOnPhones ? 'a' : 'a.roomy', { href: addressOf(name), 'aria-current': name === current && 'page' }, VIEWS[name].title);
  };
  const groups = ['everyday', 'administration'].map((group) => el(`div.${group}`, {}, names.filter((name) => VIEWS[name].group === group).map(drawLink)));
  if (names.every((name) => ON_PHONES.includes(name))) return groups;
  const items = names.map((name) => [VIEWS[name].title, () => { location.hash = addressOf(name); }]);
  const showAll = () => menu('Go to', items, all).classList.add('screens');
  /** @type {HTMLElement} */
  const all = el('button.quiet.only-icon.narrow', { type: 'button', 'aria-label': 'Menu', 'aria-haspopup': 'menu', onclick: showAll }, icon('list'));
  return [...groups, all];
}

/** @param {string} name */
function addressOf(name) {
  return name === 'files' ? '#/files/' : `#/${name}`;
}
