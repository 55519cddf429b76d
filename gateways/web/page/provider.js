/** The way to the OpenID Connect provider. `sign-in.js` is the way back. */

import { ask, ROOT } from './api.js';

/** The entry of the browser's storage with the ticket of the sign-in that is under way. Another tab may finish it. */
export const TICKET = `sign-in${ROOT}`;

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
 */
export async function leaveForProvider(purpose) {
  const provider = await findProvider();
  if (!provider) throw new Error('This cluster has no single sign-on. Sign in with a password or a key. A key for the command line is under Account.');
  if (provider.page !== `${location.origin}${ROOT}/`) {
    location.replace(provider.page + location.hash);
    return;
  }
  const { url, ticket } = await ask('POST', '/api/sign-in', purpose);
  localStorage.setItem(TICKET, ticket);
  location.replace(url);
}
