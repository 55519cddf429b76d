// npm's oidc-provider on loopback: provider.mjs MODULES PORT REDIRECT_URL ACCOUNTS.
// ACCOUNTS is a JSON file with the groups of each account that is enabled, and is read at each request. Any password is right.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const [modules, port, redirect, accounts] = process.argv.slice(2);
const { default: Provider } = createRequire(`${modules}/`)('oidc-provider');

/**
 * @param {unknown} _context
 * @param {string} id
 */
function findAccount(_context, id) {
  const groups = JSON.parse(readFileSync(accounts, 'utf8'))[id];
  return groups && { accountId: id, claims: () => ({ sub: id, preferred_username: id, groups }) };
}

new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: 'gossamer', client_secret: 'secret', redirect_uris: [redirect], grant_types: ['authorization_code', 'refresh_token'] }],
  claims: { profile: ['preferred_username'], groups: ['groups'] },
  findAccount,
}).listen(Number(port), '127.0.0.1');
