/** Reads text in the encoding in which it was saved. Windows uses UTF-16 and its own code pages, and stores no charset with a file. */

/**
 * @param {Uint8Array} bytes the text, or its beginning
 * @param {string | undefined} declared the charset in its content type, where UTF-8 is only the default
 * @param {'whole' | 'beginning'} extent a beginning may end within a character
 * @returns {string}
 */
export function decodeText(bytes, declared, extent) {
  const stream = extent === 'beginning';
  try {
    return new TextDecoder(evident(bytes) ?? declared, { fatal: true }).decode(bytes, { stream });
  } catch {
    const text = new TextDecoder(evident(bytes)).decode(bytes, { stream });
    // Whole characters beyond ASCII are rarely chance: this is UTF-8 with some damage.
    return evident(bytes) || /[\u0080-\ufffc]/.test(text) ? text : new TextDecoder('windows-1252').decode(bytes);
  }
}

/**
 * The encoding that a byte order mark shows, or the zeros in the first two characters.
 * @param {Uint8Array} bytes
 * @returns {string | undefined}
 */
function evident([first, second, third, fourth]) {
  if ((first === 0xff && second === 0xfe) || (first && second === 0 && fourth === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second && third === 0)) return 'utf-16be';
  return first === 0xef && second === 0xbb && third === 0xbf ? 'utf-8' : undefined;
}
