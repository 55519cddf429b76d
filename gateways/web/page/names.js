/** Shows names so that what matters is seen: the file rather than its folders, and its true extension. */

/** Characters that reorder the text around them. With one, `retxt.exe` looks like `reexe.txt`. */
const REORDERING = /[\u202a-\u202e\u2066-\u2069]/g;

/** A name of up to this length fits every row and tile. */
const SHORT_NAME_CHARS = 12;

/**
 * @param {string} text
 * @returns {string} the text with a visible sign for each character that would reorder it
 */
export function inOrder(text) {
  return text.replace(REORDERING, '\ufffd');
}

/**
 * Splits a path into the pieces that are shortened one after the other where there is too little room.
 * @param {string} path
 * @returns {{folders: string, stem: string, extension: string}}
 */
export function pieces(path) {
  const folders = path.slice(0, path.slice(0, -1).lastIndexOf('/') + 1);
  const name = path.slice(folders.length);
  const extension = (name.length > SHORT_NAME_CHARS && /\.\w{1,8}$/.exec(name)?.[0]) || '';
  return { folders, stem: name.slice(0, name.length - extension.length), extension };
}
