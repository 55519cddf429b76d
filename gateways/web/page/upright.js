/** Turns a WebP upright. Its EXIF says how, which some browsers obey and others do not. */

const RIFF_HEADER_BYTES = 12;
const CHUNK_HEADER_BYTES = 8;
/** Some programs write the prefix that EXIF has in a JPEG. */
const EXIF_PREFIX = 'Exif\0\0';
const IFD_ENTRY_BYTES = 12;
const ORIENTATION_TAG = 0x112;

/** @type {Record<number, string>} by the value of that tag */
const TRANSFORMS = {
  2: 'scaleX(-1)', 3: 'rotate(180deg)', 4: 'scaleY(-1)', 5: 'matrix(0, 1, 1, 0, 0, 0)', 6: 'rotate(90deg)', 7: 'matrix(0, -1, -1, 0, 0, 0)', 8: 'rotate(270deg)',
};
/** From this value on, width and height change places. */
const FIRST_SIDEWAYS = 5;

/**
 * Returns the orientation of a WebP, and sets it to 1 in `content`, so that no browser applies it.
 * @param {ArrayBuffer} content
 * @returns {number}
 */
export function takeOrientation(content) {
  const view = new DataView(content);
  /** @type {(at: number, text: string) => boolean} */
  const has = (at, text) => [...text].every((letter, index) => view.getUint8(at + index) === letter.charCodeAt(0));
  try {
    if (!has(0, 'RIFF')) return 1;
    let chunk = RIFF_HEADER_BYTES;
    while (!has(chunk, 'EXIF')) chunk += CHUNK_HEADER_BYTES + Math.ceil(view.getUint32(chunk + 4, true) / 2) * 2;
    const tiff = chunk + CHUNK_HEADER_BYTES + (has(chunk + CHUNK_HEADER_BYTES, EXIF_PREFIX) ? EXIF_PREFIX.length : 0);
    const isLittleEndian = has(tiff, 'II');
    const directory = tiff + view.getUint32(tiff + 4, isLittleEndian);
    for (let index = 0; index < view.getUint16(directory, isLittleEndian); index += 1) {
      const entry = directory + 2 + index * IFD_ENTRY_BYTES;
      if (view.getUint16(entry, isLittleEndian) !== ORIENTATION_TAG) continue;
      const orientation = view.getUint16(entry + 8, isLittleEndian);
      view.setUint16(entry + 8, 1, isLittleEndian);
      return orientation;
    }
  } catch { /* the file has ended without an orientation */ }
  return 1;
}

/**
 * @param {HTMLElement} picture
 * @param {HTMLElement} frame the element that it has to fit into
 * @param {number} orientation
 */
export function turnUpright(picture, frame, orientation) {
  if (!(orientation in TRANSFORMS)) return;
  picture.style.transform = TRANSFORMS[orientation];
  if (orientation < FIRST_SIDEWAYS) return;
  frame.style.containerType = 'size';
  picture.style.maxWidth = '100cqh';
  picture.style.maxHeight = '100cqw';
}
