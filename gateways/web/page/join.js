/** The command that adds a machine to the cluster, also as a QR code. It contains the token, so it is shown for only a minute. */

import { ask as request } from './api.js';
import { ask, field, open } from './dialog.js';
import { coded, copyable, el } from './elements.js';
import { qrCode } from './qr.js';

const SHOWN_S = 60;

/** Asks for the token again, because being signed in must not be enough to learn it. */
export function addMachine() {
  const token = el('input', { type: 'password', name: 'password', autocomplete: 'current-password', required: true, autofocus: true });
  const far = el('input', { type: 'checkbox' });
  ask({
    title: 'Add a machine',
    button: 'Show the command',
    content: [
      field('The token', token, 'The command contains the token, so enter the token again.'),
      el('label.check', {}, far, 'It stands at another site, as a far replica'),
      el('p.soft', {}, 'A far replica keeps all files safe from fire and theft. No write waits for it. It needs a VPN to the other machines.'),
    ],
    act: async (_form, dialog, signal) => {
      const answer = await request('POST', '/api/join', { token: token.value, far: far.checked }, { signal });
      dialog.close();
      show(answer);
    },
  });
}

/** @param {{line: string, svg: string, size: number}} answer */
function show({ line, ...code }) {
  const until = Date.now() + SHOWN_S * 1000;
  const time = el('span', {}, `${SHOWN_S} s`);
  const content = el('div', {},
    el('p', {}, 'Install Gossamer on the new machine, then run this command there as root:'),
    copyable(line, 'Command for the new machine'),
    el('p.soft', {}, coded('Gossamer then starts at every boot. Without the Debian package and systemd, leave out `--service`.')),
    qrCode(code, 'The command as a QR code'),
    el('p.soft', {}, 'It contains the token, which grants full access. Keep it secret. It disappears in ', time, '.'));
  const dialog = open('Add a machine', content);
  const timer = setInterval(() => {
    // Browsers run this only once a minute in a hidden tab, so it cannot count the seconds.
    const left = Math.ceil((until - Date.now()) / 1000);
    time.textContent = `${left} s`;
    if (left <= 0) dialog.close();
  }, 1000);
  dialog.addEventListener('close', () => clearInterval(timer));
}
