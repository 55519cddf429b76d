/** The signed-in user, their rights, and the sign-in form. */

import { ask, Problem, SECRET } from './api.js';
import { el, showError } from './elements.js';
import { findProvider } from './provider.js';

/** The last answer of `/api/session`. */
export let session = { signed_in: false, open: false, name: '', is_owner: false, is_administrator: false, has_password: false, is_bound: false, awaits_review: false, takes_passwords: false, has_root_user: false, needs: 'key', rights: [] };

/** The entry of the browser's storage that changes when somebody signs in or out. */
export const CHANGED = 'signed in or out';

/** The form of a key, and of the token. */
const KEY = /^[\w@-]+\.[a-z2-7]{58}$/i;

/** The host of a URL that has an IP address in place of a name. */
const ADDRESS = /^(\[|[\d.]+$)/;

const signOutListeners = new Set();

/**
 * Calls `listener` whenever the signed-in user is gone: signed out here or in another tab, expired, or replaced by somebody else.
 * @param {() => void} listener
 */
export function onSignOut(listener) {
  signOutListeners.add(listener);
}

function setSession(next) {
  const hasLeft = session.signed_in && (!next.signed_in || next.name !== session.name);
  session = next;
  if (hasLeft) for (const listener of signOutListeners) listener();
}

/** Asks who is signed in. */
export async function refresh() {
  setSession({ rights: [], ...await ask('GET', '/api/session') });
  return session;
}

/** Lets other tabs know that somebody has signed in or out. They have the same cookie. */
function announce() {
  localStorage.setItem(CHANGED, Date.now());
}

/**
 * Signs this browser in, or throws the reason.
 * @param {{key: string} | {name: string, password: string} | {invitation: string, password: string}} proof
 */
export async function signIn(proof) {
  await keepSession(await ask('POST', '/api/session', { ...proof, second_secret: true }));
}

/**
 * Takes the answer that has signed this browser in.
 * @param {?{secret: string}} answer
 */
export async function keepSession(answer) {
  localStorage.setItem(SECRET, answer?.secret ?? '');
  await refresh();
  if (!session.signed_in) throw new Problem('The browser did not keep the sign-in. Allow cookies for this address, then try again.', 'invalid');
  announce();
}

export async function signOut() {
  await ask('DELETE', '/api/session');
  localStorage.removeItem(SECRET);
  announce();
  // The cookie is gone, so the user is signed out even if the machine does not answer now.
  await refresh().catch(() => setSession({ signed_in: false, name: '', needs: 'key', rights: [] }));
}

/** Whether a right (`read`, `write` or `own`) holds for a file or a whole folder. */
export function may(right, place) {
  return session.is_owner || session.rights.some((one) => (one[right] || one.own) && (one.place === '/' || one.place === '' || one.place === place
    || (one.place.endsWith('/') && place.startsWith(one.place))));
}

/** Whether a right holds anywhere. */
export function mayAnywhere(right) {
  return session.is_owner || session.rights.some((one) => one[right] || one.own);
}

/** The folder for files that are stored at the top: `files/`, as with `gossamer put`, or else the first that the key may write. */
export function usualFolder() {
  const own = session.rights.find((one) => (one.write || one.own) && one.place.endsWith('/'));
  return may('write', 'files/') || !own ? 'files/' : own.place;
}

/** The sign-in form or, if signing in is not possible on this connection, what to do instead. `done` is called after a sign-in. */
export function signInPanel(done) {
  if (session.needs !== 'key' && location.protocol === 'https:') return unknownProxy();
  if (session.needs === 'https') return encrypted();
  return session.needs === 'tls' ? unencrypted() : form(done);
}

function form(done) {
  const name = el('input', { id: 'person', name: 'username', autocomplete: 'username', autocapitalize: 'none', spellcheck: 'false' });
  const key = el('input', { id: 'key', type: 'password', name: 'password', autocomplete: 'current-password', required: true, spellcheck: 'false', 'aria-describedby': 'key-help key-error' });
  const error = el('p.error', { id: 'key-error', role: 'alert' });
  const button = el('button.primary', {}, 'Sign in');
  const submit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    error.textContent = '';
    try {
      // A password manager may have filled in a name beside a key.
      const isKey = !name.value.trim() || KEY.test(key.value.trim());
      await signIn(isKey ? { key: key.value.trim() } : { name: name.value, password: key.value });
      done();
    } catch (problem) {
      showError(error, problem);
      key.focus();
      key.select();
    } finally {
      button.disabled = false;
    }
  };
  const elsewhere = el('div', { hidden: true });
  // The form does not wait for this, because the token works while the cluster does not answer.
  findProvider().then((provider) => {
    if (!provider) return;
    elsewhere.append(el('a.button.primary', { href: `#/sign-in/to${location.hash.slice(1)}` }, `Sign in with ${provider.host}`));
    elsewhere.hidden = false;
  }, () => {});
  const hasName = session.takes_passwords || session.has_root_user;
  return el('form.door', { onsubmit: submit, 'aria-labelledby': 'door-title' },
    el('h2', { id: 'door-title' }, 'Sign in to see files'),
    elsewhere,
    hasName && [el('label', { for: 'person' }, 'Your name'), name],
    el('label', { for: 'key' }, hasName ? 'Your key or password' : 'Your key'),
    el('div.copyable', {}, key, button),
    error,
    session.has_root_user && el('p', {}, 'Sign in with ', el('code', {}, 'MINIO_ROOT_USER'), ' and ', el('code', {}, 'MINIO_ROOT_PASSWORD'), '.'),
    el('p.soft', { id: 'key-help' }, session.takes_passwords
      ? 'A key needs no name. For a first or a forgotten password, whoever runs this cluster sends you an invitation'
      : 'Personal passwords need https. An administrator can make you a key',
      '. If that is you, the token works too: ', el('code', {}, 'gossamer token'), ' prints it.'));
}

/** The browser encrypts, but the machine does not know that. */
function unknownProxy() {
  return el('section.door', { 'aria-labelledby': 'door-title' },
    el('h2', { id: 'door-title' }, 'The cluster does not trust this proxy yet'),
    el('p', {}, 'The proxy has to send ', el('code', {}, 'X-Forwarded-Proto'), ', and whoever runs the cluster has to name it: ', el('code', {}, 'gossamer config set proxies ADDRESS')));
}

/** A link to the same page by HTTPS, at the same port. */
function encrypted() {
  const here = `https://${location.hostname}:${location.port || 80}`;
  const link = el('a.button.primary', { href: `${here}/${location.hash}` }, `Open ${here}`);
  const trust = el('p.soft', { hidden: true }, 'If the browser warns there, ', el('a', { href: 'trust' }, 'let this device trust the cluster'), ' first.');
  Promise.all([ask('GET', '/api/cluster'), fetch('trust', { method: 'HEAD' })]).then(async ([{ urls }, roots]) => {
    if (!roots.ok) return;
    trust.hidden = false;
    // Browsers trust the cluster's own certificates only for its names. So another host gives way to one of them, if this device knows it.
    const names = urls.filter((url) => !ADDRESS.test(new URL(url).hostname));
    if (!names.length || names.some((url) => new URL(url).hostname === location.hostname)) return;
    const url = await Promise.any(names.map((name) => ask('GET', '/api/cluster', undefined, { base: name.replace('https:', 'http:') }).then(() => name)));
    Object.assign(link, { href: `${url}/${location.hash}`, textContent: `Open ${url}` });
  }).catch(() => {});
  return el('section.door', { 'aria-labelledby': 'door-title' },
    el('h2', { id: 'door-title' }, 'Sign in on the encrypted page'),
    el('p', {}, 'This connection is not encrypted, so anybody in the network could read your key.'),
    el('div', {}, link), trust);
}

function unencrypted() {
  const port = location.port ? `:${location.port}` : '';
  return el('section.door', { 'aria-labelledby': 'door-title' },
    el('h2', { id: 'door-title' }, 'Signing in is off here'),
    el('p', {}, 'This connection is not encrypted, so anybody in the network could read your key. The person who runs this machine can change that:'),
    el('dl.ways', {},
      el('dt', {}, 'Encrypt it'), el('dd', {}, el('code', {}, 'gossamer config set lan tls')),
      el('dt', {}, 'Or trust the network'), el('dd', {}, el('code', {}, 'gossamer config set lan plain')),
      el('dt', {}, 'Or sit at the machine'), el('dd', {}, 'open ', el('code', {}, `http://localhost${port}`), ' there')));
}
