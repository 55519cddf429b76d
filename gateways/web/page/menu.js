/** A menu beside a button. It is a dialog, so that the browser gives the focus back when it closes. */

import { el } from './elements.js';

/** Shows `items`, each a label and what it does. Returns the menu. */
export function menu(label, items, button) {
  const close = () => box.close();
  const box = el('dialog.menu', { 'aria-label': label, onclick: close, onclose: () => box.remove() },
    items.map(([name, act]) => el('button.quiet', { type: 'button', onclick: () => { close(); act(); } }, name)));
  box.addEventListener('keydown', (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const all = [...box.children];
    all.at((all.indexOf(document.activeElement) + step) % all.length).focus();
  });
  document.body.append(box);
  box.showModal();
  const { right, bottom, top } = button.getBoundingClientRect();
  const fits = bottom + box.offsetHeight < innerHeight;
  box.style.left = `${Math.max(8, right - box.offsetWidth)}px`;
  box.style.top = `${fits ? bottom : Math.max(8, top - box.offsetHeight)}px`;
  return box;
}
