/** The screens of the web UI, by their names in the address, and who may see each. */

import * as cluster from './cluster.js';
import { mayAnywhere, session } from './session.js';

/**
 * A screen is loaded when it is first opened. One without a `group` is not in the navigation.
 * @typedef {{title: string, group?: 'everyday' | 'administration', who: () => boolean, load: () => Promise<object>}} View
 */

const everybody = () => true;
const isSignedIn = () => session.signed_in;
// A cluster without a token lets all users of its machine in.
const hasAccount = () => session.signed_in && !session.open;
const isAdministrator = () => session.signed_in && session.is_administrator;

/** @type {Record<string, View>} */
export const VIEWS = {
  '': { title: 'Cluster', group: 'everyday', who: everybody, load: async () => cluster },
  files: { title: 'Files', group: 'everyday', who: isSignedIn, load: () => import('./files.js') },
  topics: { title: 'Topics', group: 'everyday', who: isSignedIn, load: () => import('./topics.js') },
  connect: { title: 'Connect', group: 'everyday', who: hasAccount, load: () => import('./connect.js') },
  account: { title: 'Account', group: 'everyday', who: hasAccount, load: () => import('./account.js') },
  machines: { title: 'Machines', group: 'administration', who: isAdministrator, load: () => import('./machines.js') },
  storage: { title: 'Storage', group: 'administration', who: isAdministrator, load: () => import('./storage.js') },
  backups: { title: 'Backups', group: 'administration', who: isAdministrator, load: () => import('./backups.js') },
  shares: { title: 'Shares', group: 'administration', who: isAdministrator, load: () => import('./shares.js') },
  keys: { title: 'People', group: 'administration', who: () => isSignedIn() && mayAnywhere('own'), load: () => import('./keys.js') },
  alerts: { title: 'Alerts', group: 'administration', who: isAdministrator, load: () => import('./alerts.js') },
  settings: { title: 'Settings', group: 'administration', who: isAdministrator, load: () => import('./settings.js') },
  invitation: { title: 'Invitation', who: everybody, load: () => import('./invitation.js') },
  'sign-in': { title: 'Sign in', who: everybody, load: () => import('./sign-in.js') },
};
