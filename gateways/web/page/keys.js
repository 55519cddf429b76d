/** The People screen: people, groups, keys for programs and links. `#/keys/audit` is the audit log. */

import { coded, el } from './elements.js';
import { addGroup } from './groups.js';
import { invite } from './invite.js';
import { showAuditLog } from './keys-audit.js';
import { addKey } from './keys-change.js';
import { describeForSearch, drawKeys, indexKeys } from './keys-table.js';
import { LiveSection } from './live.js';
import { may, session } from './session.js';
import { makeFilter } from './table.js';

/** @typedef {import('./keys-table.js').Key} Key */

/** The machine looks up the folder of every right, so the list is read rarely. In ms. */
const EVERY_MS = 10_000;

const PARTS = {
  people: { title: 'People', holders: ['person', 'invited'], help: 'They sign in with their name and a password, or by single sign-on.', none: 'Nobody yet.' },
  groups: { title: 'Groups', holders: ['group'], help: 'The rights of a group add to those of its members.', none: 'There are none yet.' },
  programs: {
    title: 'Keys for programs', holders: ['program'], help: 'A key gives access to selected folders or topics. Use it in place of the token, or to sign in here.',
    none: 'There are none yet. Make one for each program that needs files, and keep the token for yourself.',
  },
  links: { title: 'Links', holders: ['link'], help: 'Anyone with a share link can open one file or folder, or upload into a folder.', none: '' },
};

/**
 * @param {HTMLElement} main
 * @param {string} path
 * @returns {() => void}
 */
export function show(main, path) {
  if (path === 'audit') return showAuditLog(main);
  if (session.open) {
    main.append(el('p.empty', {}, coded('This cluster has no token, so everybody may do everything. People and keys require one, as `gossamer up` creates it. '),
      el('a', { href: '#/keys/audit' }, 'Audit log')));
    return () => {};
  }
  const ownsAll = may('own', '/');
  let isInviteDue = path === 'invite' && ownsAll;
  const filter = makeFilter('Find a name or folder', () => live.redraw());
  const done = () => live.refresh();

  /** @param {Key[]} keys */
  const draw = (keys) => {
    const index = indexKeys(keys);
    const found = keys.filter((key) => filter.matches(describeForSearch(key, index)));
    const groups = keys.filter(({ holder }) => holder === 'group').map(({ name }) => name);
    const inviteNew = () => invite(null, groups, done);
    if (isInviteDue) {
      isInviteDue = false;
      history.replaceState(null, '', '#/keys');
      inviteNew();
    }
    /**
     * @param {typeof PARTS.people} part
     * @param {unknown} [button]
     */
    const drawPart = ({ title, holders, help, none }, button) => {
      const hasAny = keys.some(({ holder }) => holders.includes(holder));
      const some = found.filter(({ holder }) => holders.includes(holder));
      return (hasAny || none !== '') && el('section.keys', { 'aria-label': title },
        el('div.heading', {}, el('h2', {}, title), button), el('p.soft', {}, help),
        drawKeys({ label: title, keys: some, empty: hasAny ? 'None matches.' : none }, index, done));
    };
    return [
      drawPart(PARTS.people, ownsAll && el('button.primary', { type: 'button', onclick: inviteNew }, 'Invite a person')),
      drawPart(PARTS.groups, ownsAll && el('button', { type: 'button', onclick: () => addGroup(keys, done) }, 'New group')),
      drawPart(PARTS.programs, el('button', { type: 'button', onclick: () => addKey(done) }, 'New key')),
      drawPart(PARTS.links),
    ];
  };
  const live = new LiveSection('/api/keys', draw, { everyMs: EVERY_MS });
  main.append(el('div.heading', {}, filter.element, ownsAll && el('a.button', { href: '#/keys/audit' }, 'Audit log')), live.element);
  return () => live.stop();
}
