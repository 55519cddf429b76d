/** The way to the OpenID Connect provider. `sign-in.js` is the way back. */

import { ask, ROOT } from './api.js';

/** The entry of the browser's storage with the sign-ins that are under way, the latest first. Another tab may finish them. */
const SIGN_INS = `sign-ins${ROOT}`;

/** How many of them are kept. Abandoned ones would pile up. */
const MAX_SIGN_INS = 8;

/** @typedef {{state: ?string, ticket: string, next: string}} SignIn */

/** @returns {SignIn[]} */
function readSignIns() {
  return JSON.parse(localStorage.getItem(SIGN_INS) ?? '[]');
}

/**
 * Removes the sign-in to which an answer of the provider belongs, and returns it.
 * @param {?string} state Some providers leave it out of an error, which then is about the latest one.
 * @returns {SignIn | undefined}
 */
export function takeSignIn(state) {
  const all = readSignIns();
  const found = all.find((one) => state === null || one.state === state);
  localStorage.setItem(SIGN_INS, JSON.stringify(all.filter((one) => one !== found)));
  return found;
}

/**
 * The provider, or null if the cluster has none.
 * @returns {Promise<?{host: string, page: string}>}
 */
export async function findProvider() {
  const provider = await ask('GET', '/api/provider');
  return provider && { host: new URL(provider.issuer).host, page: new URL(provider.page).href };
}

/**
 * Leaves for the provider. That sends people back to one address, so at any other this view is first opened there.
 * @param {{target?: 'command_line', invitation?: string}} purpose
 * @param {string} [next] the view that opens afterwards
 */
export async function leaveForProvider(purpose, next = '#/files/') {
  const provider = await findProvider();
  if (!provider) throw new Error('This cluster has no single sign-on. Sign in with a password or a key. A key for the command line is under Account.');
  if (provider.page !== `${location.origin}${ROOT}/`) {
    location.replace(provider.page + location.hash);
    return;
  }
  const { url, ticket } = await ask('POST', '/api/sign-in', purpose);
  const begun = { state: new URL(url).searchParams.get('state'), ticket, next };
  localStorage.setItem(SIGN_INS, JSON.stringify([begun, ...readSignIns()].slice(0, MAX_SIGN_INS)));
  location.replace(url);
}
