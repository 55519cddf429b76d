/** Topics: follow a filter live, and write to one under a name. */

import { ask, query, refusal, ROOT, usualHeaders } from './api.js';
import { ask as askUser } from './dialog.js';
import { el, say, showError } from './elements.js';
import { counted } from './format.js';
import { TOPICS } from './rights.js';
import { may, session } from './session.js';

/** Maximum number of messages that are shown; the oldest are dropped. */
const KEPT = 500;

/** The pause before a broken connection is made again, in ms. */
const AGAIN_MS = 2000;

/** After this silence, in ms, a connection counts as lost. A machine sends something at least every 15 s. */
const SILENT_MS = 40_000;

/** If more messages than this come at once, they are not read aloud. */
const SPOKEN = 1;

const TIME = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });

export function show(main) {
  // Several people may use this browser.
  const stored = (key, fallback) => localStorage.getItem(`${key} of ${session.name}`) ?? fallback;
  const store = (key, value) => localStorage.setItem(`${key} of ${session.name}`, value);
  const granted = listGranted();
  const input = (id, value, more = {}) => el('input', { id, value, autocomplete: 'off', spellcheck: 'false', ...more });
  const filter = input('filter', stored('filter', granted[0] ?? '#'), { required: true, 'aria-describedby': 'filter-help' });
  const state = el('p.soft', { role: 'status' });
  const error = el('p.error', { role: 'alert' });
  const log = el('div.log', { role: 'log', 'aria-label': 'Messages', tabindex: 0 });
  const unseen = el('button.primary.unseen', { type: 'button', hidden: true, onclick: () => { log.scrollTop = log.scrollHeight; } });
  const topic = input('topic', stored('topic', ''), { required: true, placeholder: 'press/notes' });
  const name = input('name', stored('name', session.name), { placeholder: 'nobody' });
  const text = el('textarea', { id: 'text', rows: 2, required: true, dir: 'auto' });
  const retain = el('input', { type: 'checkbox', id: 'retain' });
  const failure = el('p.error', { role: 'alert' });

  let stop = new AbortController();
  let incoming = [];
  let missed = 0;
  const below = () => log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  log.addEventListener('scroll', () => {
    if (!below()) return;
    missed = 0;
    unseen.hidden = true;
  });

  /** Draws new messages in batches, a few times a second, however many arrive. */
  const timer = setInterval(() => {
    if (!incoming.length) return;
    const follows = below();
    const some = incoming.splice(0).slice(-KEPT);
    log.setAttribute('aria-live', some.length > SPOKEN ? 'off' : 'polite');
    log.append(...some.map(line));
    while (log.children.length > KEPT) log.firstChild.remove();
    if (follows) log.scrollTop = log.scrollHeight;
    else {
      missed += some.length;
      say(unseen, `${counted(missed, 'new message')} ↓`);
      unseen.hidden = false;
    }
  }, 250);

  const follow = async (event) => {
    event?.preventDefault();
    stop.abort();
    const mine = new AbortController();
    stop = mine;
    error.textContent = '';
    log.replaceChildren();
    incoming = [];
    const wanted = filter.value.trim();
    const opened = () => {
      store('filter', wanted);
      say(state, `Following ${wanted === '#' ? 'all topics' : wanted}.`);
    };
    while (!mine.signal.aborted) {
      try {
        await read(`/api/topics${query({ filter: wanted })}`, mine.signal, opened, (message) => {
          incoming.push(message);
          if (incoming.length > 2 * KEPT) incoming = incoming.slice(-KEPT);
        });
        say(state, 'The connection ended. Connecting again …');
      } catch (failed) {
        if (mine.signal.aborted) return;
        if (failed.kind === 'denied') {
          say(state, granted.length ? `You may not follow ${wanted}. Choose one of your topics.` : 'You may not follow any topics yet. An administrator can allow that under People.');
          return;
        }
        if (failed.status && !failed.passes) {
          say(state, '');
          showError(error, failed);
          return;
        }
        say(state, 'The machine does not answer. Some messages may be missing. Connecting again …');
      }
      await new Promise((resolve) => { setTimeout(resolve, AGAIN_MS); });
    }
  };

  let isSending = false;
  const send = async (event) => {
    event.preventDefault();
    if (isSending) return;
    isSending = true;
    failure.textContent = '';
    store('topic', topic.value);
    store('name', name.value);
    const message = { topic: topic.value.trim(), text: text.value, retain: retain.checked, from: name.value.trim() || undefined };
    try {
      await ask('POST', '/api/topics', message);
      // The user may have begun the next message.
      if (text.value.startsWith(message.text)) text.value = text.value.slice(message.text.length);
    } catch (refused) {
      showError(failure, refused.kind === 'denied' ? `You may not send to ${message.topic}.` : refused);
    }
    isSending = false;
    text.focus();
  };
  text.addEventListener('keydown', (event) => {
    // In Safari, only this code tells that the key completes a character, such as a Chinese one.
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing || event.keyCode === 229) return;
    event.preventDefault();
    text.form.requestSubmit();
  });

  const field = (label, control) => el('div.field', {}, el('label', { for: control.id }, label), control);
  const choose = (one) => {
    filter.value = one;
    follow();
  };
  main.append(el('section.topics', { 'aria-label': 'Topics' },
    el('form', { onsubmit: follow }, field('Follow', filter), el('button', {}, 'Follow'),
      el('p.soft', { id: 'filter-help' }, el('code', {}, '#'), ' is every topic, ', el('code', {}, 'press/#'), ' all below press, ', el('code', {}, '+/temperature'), ' one level of any name.')),
    granted.length > 0 && el('div.buttons', { role: 'group', 'aria-label': 'Your topics' }, granted.map((one) => el('button', { type: 'button', onclick: () => choose(one) }, one))),
    error, state, el('div.log-box', {}, log, unseen),
    el('form', { onsubmit: send, 'aria-label': 'Write a message' }, field('Write to', topic), field('Your name', name),
      el('div.field.text', {}, el('label', { for: 'text' }, 'Message'), text), el('label.check', {}, retain, 'Retain for later subscribers'),
      el('button.primary', {}, 'Send'), failure)));
  follow();
  return () => {
    stop.abort();
    clearInterval(timer);
  };
}

/** The filters that the user was allowed to follow. One who may read everything needs none. */
function listGranted() {
  if (may('read', '/')) return [];
  return session.rights.filter(({ read, place }) => read && place.startsWith(TOPICS)).map(({ place }) => place.slice(TOPICS.length));
}

function line({ topic, text, base64, retained, at_ms: at, from, lost }) {
  const content = text ?? `${counted(Math.floor((base64?.length ?? 0) * 3 / 4), 'byte')} of binary data`;
  // A message to a topic of files would replace the file.
  const isRemovable = retained && !topic.startsWith('$');
  const element = el('p', {}, el('time', {}, at ? TIME.format(new Date(at)) : ''), el('span.topic', {}, topic), from && el('b', {}, from),
    el('span.text', { dir: 'auto' }, content === '' ? el('span.soft', {}, 'empty') : new Text(content)), retained && el('span.soft', {}, 'retained'),
    lost && el('span.soft', {}, `at least ${counted(lost, 'message')} missing before it`),
    isRemovable && el('button.quiet', { type: 'button', 'aria-label': `Remove the retained message of ${topic}`, onclick: () => removeRetained(topic, element) }, 'Remove'));
  return element;
}

/** In MQTT, an empty message does that. */
function removeRetained(topic, element) {
  askUser({
    title: `Remove the retained message of ${topic}?`, button: 'Remove', danger: true,
    content: el('p', {}, 'Later subscribers no longer get the message that is retained there now. Present subscribers get an empty one.'),
    act: async () => {
      try {
        await ask('POST', '/api/topics', { topic, text: '', retain: true });
      } catch (refused) {
        throw refused.kind === 'denied' ? new Error(`You may not change ${topic}.`) : refused;
      }
      element.remove();
    },
  });
}

/** Reads server-sent events. EventSource would hide why a machine refuses. */
async function read(path, signal, opened, received) {
  const connection = new AbortController();
  const end = () => connection.abort();
  signal.addEventListener('abort', end);
  let timer = setTimeout(end, SILENT_MS);
  try {
    const response = await fetch(ROOT + path, { signal: connection.signal, headers: { ...usualHeaders(), Accept: 'text/event-stream' }, cache: 'no-store' });
    if (!response.ok) throw refusal(response.status, await response.text());
    opened();
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      clearTimeout(timer);
      timer = setTimeout(end, SILENT_MS);
      const events = (rest + value).split(/\r?\n\r?\n/);
      rest = events.pop();
      for (const event of events) {
        const data = event.split(/\r?\n/).filter((part) => part.startsWith('data:')).map((part) => part.slice(5)).join('\n');
        if (data) received(JSON.parse(data));
      }
    }
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', end);
  }
}
