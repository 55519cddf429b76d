/** What a user may do with a folder, with a selection in it, and with one of its files. */

import { showAccess } from './access.js';
import { newFolder, remove, rename } from './change.js';
import { deleted } from './deleted.js';
import { download, downloadSelection } from './download.js';
import { linkTo, links, mayLink, mayListLinks } from './links.js';
import { chooseMoment } from './past.js';
import { may, mayAnywhere } from './session.js';
import { transfer } from './transfer.js';
import { versions } from './versions.js';

/** @typedef {import('./listing.js').Item} Item */
/** @typedef {import('./toolbar.js').Command} Command */
/** @typedef {import('./files.js').Folder} Folder */

/**
 * @param {(Command | false)[]} commands
 * @returns {Command[]}
 */
function allowed(commands) {
  return commands.filter((command) => command !== false);
}

/**
 * @param {Folder} folder
 * @returns {Command[]}
 */
export function forFolder(folder) {
  const { mayWrite, isGrid, uploader } = folder;
  const mayRead = mayAnywhere('read');
  const reload = () => folder.reload();
  return allowed([
    mayWrite && { label: 'Upload files', act: () => uploader.files.click(), style: '.primary.upload', icon: 'plus' },
    mayWrite && { label: 'Upload a folder', act: () => uploader.folder.click(), shown: 'roomy' },
    mayWrite && { label: 'New folder', act: () => newFolder(folder.prefix), shown: 'roomy' },
    folder.prefix !== '' && mayRead && { label: 'Download as ZIP', act: () => download(folder.prefix), shown: 'roomy' },
    mayWrite && mayRead && { label: 'Deleted files', act: () => deleted(folder.prefix, reload), style: '.quiet', shown: 'roomy' },
    mayRead && { label: 'As it was', act: () => chooseMoment(folder.prefix, reload), style: '.quiet', shown: 'roomy' },
    mayListLinks() && { label: 'Links', act: links, style: '.quiet', shown: 'roomy' },
    may('own', folder.prefix || '/') && { label: 'Access', act: () => showAccess(folder.prefix), style: '.quiet', shown: 'roomy' },
    mayRead && { label: isGrid ? 'List' : 'Grid', act: () => folder.switchLayout(), style: '.quiet.switcher', icon: isGrid ? 'list' : 'grid' },
  ]);
}

/**
 * @param {Folder} folder
 * @returns {Command[]}
 */
export function forSelection(folder) {
  const { selection, mayWrite } = folder;
  const changed = () => folder.changed();
  return allowed([
    { label: 'Download', act: () => downloadSelection(folder.prefix, selection.items.map(({ name }) => name)), icon: 'download' },
    mayAnywhere('write') && { label: 'Copy', act: () => transfer('copy', selection.items, folder.prefix, changed), icon: 'copy' },
    mayWrite && { label: 'Move', act: () => transfer('move', selection.items, folder.prefix, changed), icon: 'move' },
    mayWrite && { label: 'Delete', act: () => remove(selection.items, changed), icon: 'bin' },
    { label: 'Clear selection', act: () => folder.select([]), style: '.quiet.clear', icon: 'close' },
  ]);
}

/**
 * @param {Folder} folder
 * @param {Item} item
 * @returns {Command[]}
 */
export function forItem(folder, item) {
  const mayWrite = may('write', item.name);
  const changed = () => folder.changed();
  return allowed([
    { label: 'Download', act: () => download(item.name) },
    mayLink(item.name) && { label: 'Get a link', act: () => linkTo(item.name) },
    may('own', item.name) && { label: 'Who has access', act: () => showAccess(item.name) },
    !item.folder && { label: 'Versions', act: () => versions(item.name, () => folder.reload()) },
    mayWrite && { label: 'Rename', act: () => rename(item, changed) },
    mayAnywhere('write') && { label: 'Copy', act: () => transfer('copy', [item], folder.prefix, changed) },
    mayWrite && { label: 'Move', act: () => transfer('move', [item], folder.prefix, changed) },
    mayWrite && { label: 'Delete', act: () => remove([item], changed) },
  ]);
}
