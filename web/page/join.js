/** The command that adds a machine to the cluster, also as a QR code. It contains the token, so it is shown for only a minute. */

import { ask } from './api.js';
import { open } from './dialog.js';
import { copyable, el, svg } from './elements.js';

const SHOWN_S = 60;

/** The width of the white margin around a QR code, in modules. Scanners need it. */
const QUIET = 4;

export async function addMachine(event) {
  const button = event.currentTarget;
  button.disabled = true;
  const content = el('div', {});
  try {
    const { line, svg: code, size } = await ask('POST', '/api/join', {}).finally(() => {
      button.disabled = false;
      // A button loses the focus while it is disabled, and the dialog restores the focus only to where it was when it opened.
      button.focus();
    });
    const until = Date.now() + SHOWN_S * 1000;
    const time = el('span', {}, `${SHOWN_S} s`);
    content.append(
      el('p', {}, 'Install Gossamer on the new machine, then run this line there:'),
      copyable(line, 'Line for the new machine'),
      code && svg('svg.code', { viewBox: `${-QUIET} ${-QUIET} ${size + 2 * QUIET} ${size + 2 * QUIET}`, role: 'img', 'aria-label': 'The same line as a QR code' },
        svg('path', { d: code })),
      el('p.soft', {}, 'It holds the token, which opens everything: show it to nobody else. It disappears in ', time, '.'));
    const dialog = open('Add a machine', content, { closed: () => clearInterval(timer) });
    const timer = setInterval(() => {
      // Browsers run this only once a minute in a hidden tab, so it cannot count the seconds.
      const left = Math.ceil((until - Date.now()) / 1000);
      time.textContent = `${left} s`;
      if (left <= 0) dialog.close();
    }, 1000);
  } catch (problem) {
    open('Add a machine', el('p.error', { role: 'alert' }, problem.message));
  }
}
