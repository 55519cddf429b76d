/** Shows a file over its folder: images, audio, video, text and PDF; arrows go to the next file. */

import { Problem, query, refusal, unreachable, ROOT, usualHeaders } from './api.js';
import { decodeText } from './charset.js';
import { open } from './dialog.js';
import { addressOf, download } from './download.js';
import { el, icon } from './elements.js';
import { bytes, encoded, kind, last, moment } from './format.js';
import { linkTo } from './links.js';
import { may } from './session.js';

/** How much of a text is shown, in bytes. */
const TEXT_BYTES = 256 * 1024;

/** The header that asks for the first byte, to learn whether the file can be read. */
const PROBE = { Range: 'bytes=0-0' };

/** Largest PDF that is shown, in bytes: it has to be held in memory. */
const PDF_BYTES = 50_000_000;

/** Shortest time between two tickets for one film, in ms. */
const RENEW_MS = 60_000;

/** Opens a file. `all` are the files of the folder that are loaded so far; `closed` is called when the user closes the preview. */
export function preview(file, all, closed) {
  const { name } = file;
  const at = all.indexOf(file);
  const stop = new AbortController();
  const go = (to) => { if (all[to]) location.replace(`#/files/${encoded(all[to].name)}`); };
  const arrow = (label, to) => el('button.quiet.only-icon', { type: 'button', disabled: !all[to], 'aria-label': label, onclick: () => go(to) }, icon(label.split(' ')[0].toLowerCase()));
  const content = el('div.content', {});
  const facts = [bytes(file.size), moment(file.modified_ms)].filter(Boolean).join(' · ');
  const dialog = open(last(name), [content, el('div.actions', {}, el('span.soft', {}, facts), at >= 0 && el('div.buttons', {}, arrow('Previous file', at - 1), arrow('Next file', at + 1)),
    may('own', name) && !file.view && el('button', { type: 'button', onclick: () => linkTo(name) }, 'Get a link'),
    el('button.primary', { type: 'button', onclick: () => download(name, file.view) }, 'Download'))], {
    wide: true,
    closed: () => {
      stop.abort();
      if (!byPage) closed();
    },
  });
  let byPage = false;
  dialog.classList.add('preview');
  dialog.addEventListener('keydown', (event) => {
    if (event.target.matches('video, audio, pre')) return;
    if (event.key === 'ArrowLeft') go(at - 1);
    if (event.key === 'ArrowRight') go(at + 1);
  });
  const failed = (error) => {
    if (stop.signal.aborted) return;
    const { kind: why, message } = error instanceof Problem ? error : unreachable('');
    content.replaceChildren(el('p.error', { role: 'alert' }, why === 'missing' ? `There is no file ${name}. It may have been moved or deleted.` : message));
  };
  fill(content, file, stop.signal, failed).catch(failed);
  return {
    name,
    close: () => {
      byPage = true;
      dialog.close();
    },
  };
}

async function fill(content, file, signal, failed) {
  const address = `${ROOT}/files/${encoded(file.name)}${query(file.view ?? {})}`;
  const type = kind(file);
  // An image or video element does not say why it failed, but the machine's answer does.
  const cannot = () => get(address, signal, PROBE).then(() => content.replaceChildren(el('p.empty', {}, 'This browser cannot show the file. Download it to open it.')), failed);
  // A file without a size is not in the list of its folder, so it may not exist.
  if (file.size === undefined) await get(address, signal, PROBE);
  if (type === 'image') content.append(el('img', { src: await addressOf(file.name, file.view), alt: last(file.name), onerror: cannot }));
  else if (type === 'video' || type === 'audio') content.append(await player(type, file, cannot));
  else if (type === 'text') {
    const response = await get(address, signal, { Range: `bytes=0-${TEXT_BYTES - 1}` });
    content.append(el('pre', { tabindex: 0, dir: 'auto' }, new Text(await decoded(response))));
    if (file.size > TEXT_BYTES) content.append(el('p.soft', {}, `These are the first ${bytes(TEXT_BYTES)} of ${bytes(file.size)}.`));
  } else if (type === 'pdf' && file.size <= PDF_BYTES && navigator.pdfViewerEnabled) {
    // The type is set here, so that the content can be nothing but a PDF to the browser.
    const blob = new Blob([await (await get(address, signal)).arrayBuffer()], { type: 'application/pdf' });
    const url = URL.createObjectURL(blob);
    signal.addEventListener('abort', () => URL.revokeObjectURL(url));
    content.append(el('iframe', { src: url, title: last(file.name) }));
  } else content.append(el('p.empty', {}, 'There is no preview for this kind of file. Download it to open it.'));
}

/**
 * A player that goes on with a new ticket when a film outlasts its own.
 * @param {'audio' | 'video'} type
 * @param {{name: string, view?: import('./versions.js').View}} file
 * @param {() => void} cannot is called if a new ticket does not help
 * @returns {Promise<HTMLMediaElement>}
 */
async function player(type, { name, view }, cannot) {
  let renewed = Date.now();
  let plays = false;
  const renew = async () => {
    renewed = Date.now();
    const { currentTime } = media;
    Object.assign(media, { autoplay: plays, src: await addressOf(name, view), currentTime });
  };
  const media = el(type, {
    src: await addressOf(name, view), controls: true, preload: 'metadata',
    onplay: () => { plays = true; },
    onpause: () => { plays &&= Boolean(media.error); },
    onerror: () => (Date.now() - renewed < RENEW_MS ? cannot() : renew().catch(cannot)),
  });
  return media;
}

/** The text of an answer. `text()` would read all as UTF-8. */
async function decoded(response) {
  const [, charset] = /charset="?([^";,\s]+)/i.exec(response.headers.get('Content-Type')) ?? [];
  const content = new Uint8Array(await response.arrayBuffer());
  return decodeText(content, charset, content.length < TEXT_BYTES ? 'whole' : 'beginning');
}

async function get(address, signal, headers = {}) {
  const response = await fetch(address, { signal, headers: { ...usualHeaders(), ...headers } });
  // An empty file has no range that could be sent.
  if (!response.ok && response.status !== 416) throw refusal(response.status, await response.text());
  return response.status === 416 ? new Response('') : response;
}
