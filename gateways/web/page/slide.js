/** What the viewer shows of one file: a picture, sound, a film, a text or a PDF. */

import { Problem, unreachable } from './api.js';
import { decodeText } from './charset.js';
import { el } from './elements.js';
import { bytes, kind, last } from './format.js';
import { fetchFile } from './source.js';
import { hasThumbnail, toPicture } from './thumbnails.js';
import { takeOrientation, turnUpright } from './upright.js';

/** @typedef {import('./source.js').Listed} Listed */
/** @typedef {import('./source.js').Source} Source */

/** How much of a text is shown. */
const TEXT_BYTES = 256 * 1024;
/** Largest PDF that is shown: it has to be held in memory. */
const PDF_BYTES = 50_000_000;
/** Shortest time between two tickets for one film. */
const RENEW_MS = 60_000;
/** Pause before a preview is asked for again, while its file is being saved or the machine is busy. */
const AGAIN_MS = 2000;
/** Asks for the first byte, to learn whether the file can be read. */
const PROBE = { headers: { Range: 'bytes=0-0' } };

export const PREVIEW = { parameters: { thumbnail: 'preview' } };

/**
 * Whether a file is shown by its preview. That of a GIF would not move.
 * @param {Listed} file
 * @returns {boolean}
 */
export function hasPreview(file) {
  return hasThumbnail(file) && file.type !== 'image/gif';
}

export class Slide {
  /**
   * @param {Source} source
   * @param {Listed} file
   */
  constructor(source, file) {
    this.source = source;
    this.file = file;
    this.stop = new AbortController();
    this.element = el('div.content', {}, el('p.soft.waiting', {}, 'Reading …'));
    /** Whether a preview stands in for the picture. */
    this.isReduced = false;
    /** Settles when there is something to see. */
    this.filled = this.fill().catch((error) => this.fail(error));
  }

  end() {
    this.stop.abort();
    this.element.remove();
  }

  async fill() {
    const { file } = this;
    const type = kind(file);
    // A file without a size is not in the list of its folder, so it may not exist.
    if (file.size === undefined) await this.fetch(PROBE);
    if (hasPreview(file)) await this.showPreview();
    else if (type === 'image') await this.showOriginal();
    else if (type === 'video' || type === 'audio') await this.showPlayer(type);
    else if (type === 'text') await this.showText();
    else if (type === 'pdf' && (file.size ?? 0) <= PDF_BYTES && navigator.pdfViewerEnabled) await this.showPdf();
    else this.show(el('p.empty', {}, 'There is no preview for this kind of file. Download it to open it.'));
  }

  /** @param {...(Node | false)} nodes */
  show(...nodes) {
    if (!this.stop.signal.aborted) this.element.replaceChildren(...nodes.filter((node) => node !== false));
  }

  /** @param {Parameters<typeof fetchFile>[3]} [options] */
  fetch(options) {
    return fetchFile(this.source, this.file, this.stop.signal, options);
  }

  /**
   * @param {Blob} blob
   * @returns {string} a URL that ends with the slide
   */
  toUrl(blob) {
    this.stop.signal.throwIfAborted();
    const url = URL.createObjectURL(blob);
    this.stop.signal.addEventListener('abort', () => URL.revokeObjectURL(url));
    return url;
  }

  /** @param {unknown} error */
  fail(error) {
    const { kind: why, message } = error instanceof Problem ? error : unreachable('');
    this.show(el('p.error', { role: 'alert' }, why === 'missing' ? `There is no file ${this.file.name}. It may have been moved or deleted.` : message));
  }

  /** An image or video element does not say why it has failed, but the machine's answer does. */
  explain() {
    const cannot = () => this.show(el('p.empty', {}, 'This browser cannot show the file. Download it to open it.'));
    return this.fetch(PROBE).then(cannot, (error) => this.fail(error));
  }

  /** @param {string} src */
  picture(src) {
    return el('img', { src, alt: last(this.file.name), draggable: 'false', onerror: () => this.explain() });
  }

  async showPreview() {
    for (;;) {
      try {
        this.show(this.picture(this.toUrl(await toPicture(await this.fetch(PREVIEW)))));
        this.isReduced = true;
        return;
      } catch (error) {
        if (!(error instanceof Problem)) throw error;
        // The browser may be able to show what has no preview.
        if (error.kind !== 'busy') return this.showOriginal();
        this.show(el('p.soft', { role: 'status' }, error.message));
        await new Promise((resolve) => { setTimeout(resolve, AGAIN_MS); });
      }
    }
  }

  async showOriginal() {
    // Unlike an animation, a still WebP has a preview, and that is upright.
    const isStillWebp = this.isReduced && this.file.type === 'image/webp';
    const picture = isStillWebp ? await this.fetchUpright() : await this.loadDirectly();
    this.stop.signal.addEventListener('abort', () => picture.removeAttribute('src'));
    // The preview stays until the original is complete.
    if (this.isReduced) await picture.decode().catch(() => {});
    this.isReduced = false;
    this.show(picture);
  }

  async loadDirectly() {
    const src = await this.source.direct(this.file);
    this.stop.signal.throwIfAborted();
    return this.picture(src);
  }

  async fetchUpright() {
    const content = await (await this.fetch()).arrayBuffer();
    const orientation = takeOrientation(content);
    const picture = this.picture(this.toUrl(new Blob([content], { type: 'image/webp' })));
    turnUpright(picture, this.element, orientation);
    return picture;
  }

  /**
   * A player that goes on with a new ticket when a film outlasts its own.
   * @param {'audio' | 'video'} type
   */
  async showPlayer(type) {
    let renewed = Date.now();
    let plays = false;
    const renew = async () => {
      renewed = Date.now();
      const { currentTime } = media;
      Object.assign(media, { autoplay: plays, src: await this.source.direct(this.file), currentTime });
    };
    const media = el(type, {
      src: await this.source.direct(this.file), controls: true, preload: 'metadata', playsinline: true,
      onplay: () => { plays = true; },
      onpause: () => { plays &&= Boolean(media.error); },
      onerror: () => (Date.now() - renewed < RENEW_MS ? this.explain() : renew().catch(() => this.explain())),
    });
    this.show(media);
  }

  async showText() {
    const { size = 0 } = this.file;
    const response = await this.fetch({ headers: { Range: `bytes=0-${TEXT_BYTES - 1}` } });
    // `text()` would read all as UTF-8.
    const [, charset] = /charset="?([^";,\s]+)/i.exec(response.headers.get('Content-Type') ?? '') ?? [];
    const content = new Uint8Array(await response.arrayBuffer());
    const text = decodeText(content, charset, content.length < TEXT_BYTES ? 'whole' : 'beginning');
    this.show(el('pre', { tabindex: 0, dir: 'auto' }, new Text(text)),
      size > TEXT_BYTES && el('p.soft', {}, `These are the first ${bytes(TEXT_BYTES)} of ${bytes(size)}.`));
  }

  async showPdf() {
    // The type is set here, so that the content can be nothing but a PDF to the browser.
    const blob = new Blob([await (await this.fetch()).arrayBuffer()], { type: 'application/pdf' });
    this.show(el('iframe', { src: this.toUrl(blob), title: last(this.file.name) }));
  }
}
