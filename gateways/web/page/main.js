/**
 * Starts the page: the health line on top, the navigation, and the view that the address names. `#/` is the cluster, `#/files/photos/` a
 * folder, and `#/topics`, `#/keys` and so on the views of those names.
 */

import { noteActivity } from './activity.js';
import { signedOut } from './api.js';
import { guardClicks } from './clicks.js';
import { closeAll, closeIdle, open } from './dialog.js';
import { coded, el, say, showError } from './elements.js';
import { follow, isAtCluster, now, start } from './health.js';
import { drawNavigation } from './navigation.js';
import { drawRemedies } from './remedies.js';
import { CHANGED, onSignOut, refresh, signInPanel, session, signOut } from './session.js';
import { VIEWS } from './views.js';

const $ = (id) => document.getElementById(id);

/** The pause before the machine is asked again who is signed in, in ms. */
const AGAIN_MS = 3000;

let view = null;
let leave = () => {};
let turn = 0;
let lastNews = '';

/** Shows what the address names. A view that is open already gets only its new path. */
async function route() {
  const [, name = '', path = ''] = /^#\/([^/?]*)\/?(.*)$/.exec(location.hash) ?? [];
  const asked = Object.hasOwn(VIEWS, name) ? name : '';
  // A suspended person would otherwise see only empty folders.
  const next = asked === 'files' && session.awaits_review ? 'account' : asked;
  if (next === view && leave.follow) return leave.follow(path);
  turn += 1;
  const mine = turn;
  const main = $('main');
  const first = view === null;
  leave();
  leave = () => {};
  closeIdle();
  view = next;
  navigation();
  document.body.dataset.view = next || 'cluster';
  main.replaceChildren(el('h1.hidden', {}, VIEWS[next].title));
  if (!VIEWS[next].who()) {
    main.append(session.signed_in ? el('p.empty', {}, explainRefusal()) : signInPanel(restart));
  } else {
    try {
      const module = await VIEWS[next].load();
      if (mine === turn) leave = module.show(main, path) ?? leave;
    } catch (error) {
      if (mine !== turn) return;
      view = null;
      main.append(el('p.empty', { role: 'alert' }, 'This part of the page could not be loaded. ', el('button', { type: 'button', onclick: again }, 'Try again')));
      console.error(error);
    }
  }
  if (!first) main.focus({ preventScroll: true });
}

function explainRefusal() {
  if (session.open) return 'This cluster has no token, so it has no accounts.';
  return 'Your key does not give access to this page. Ask the person who created it, or sign in with another one.';
}

/** Reloads the page, because Chromium remembers a failed import. That works only while the machine that served the page answers. */
function again() {
  if (now.base === '') location.reload();
  else route();
}

/** Redraws everything after the user has signed in or out. */
function restart() {
  view = null;
  route();
}

function navigation() {
  $('nav').replaceChildren(...drawNavigation(view));
  // A cluster without a token lets all users of its machine in, so the page needs no button to sign out.
  $('who').replaceChildren(...session.signed_in && !session.open
    ? [el('span.name', {}, session.name || 'owner'), el('button.quiet', { type: 'button', onclick: out }, 'Sign out')]
    : []);
}

async function out() {
  try {
    await signOut();
  } catch (problem) {
    open('You are still signed in', showError(el('p.error', { role: 'alert' }), problem));
    return;
  }
  location.hash = '#/';
  restart();
}

const MARKS = { good: '#00807f', warning: '#b07400', bad: '#c62f25' };

/** Shows the cluster's health in the top line, and in the tab's title and icon, where it is visible from other tabs. */
function health() {
  const { cluster: answer, base, home } = now;
  const state = base === null ? 'bad' : answer.health.state;
  const silent = () => (hidden(answer, home).length ? `${location.host} does not answer` : 'No machine answers');
  const sentence = base === null ? silent() : answer.health.sentence;
  const advice = base === null
    ? 'Check that this device is in the network of the cluster, and that its machines run. This page reconnects automatically when one answers.'
    : answer.health.advice;
  // An idle screen has to follow when the health changes.
  const news = JSON.stringify([state, sentence, advice, answer?.health.more]);
  if (news !== lastNews) noteActivity();
  lastNews = news;
  document.body.dataset.health = state;
  say($('sentence'), sentence);
  update($('advice'), advice ? coded(advice) : []);
  for (const [id, field] of [['concerns', 'more'], ['kept', 'facts']]) {
    // A machine with an older program sends no such list.
    const lines = base === null ? [] : answer.health[field] ?? [];
    update($(id), lines.map((line) => el('li', {}, coded(line))));
  }
  update($('remedies'), drawRemedies(base === null ? [] : answer.health.remedies ?? []));
  say($('cluster-name'), answer?.name || 'Gossamer');
  const label = `${state === 'good' ? '' : '⚠ '}${answer?.name || 'Gossamer'}${state === 'good' ? '' : `: ${sentence}`}`;
  if (document.title !== label) document.title = label;
  const shape = state === 'good' ? '<circle cx="8" cy="8" r="7"/>' : '<path d="M8 0l8 15H0z"/>';
  const mark = `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16" fill="${MARKS[state]}">${shape}</svg>`)}`;
  if ($('icon').href !== mark) $('icon').href = mark;
  elsewhere(answer, base, home);
}

/** Replaces the children only if they differ, so that neither a link vanishes under a click, nor a selection. */
function update(element, children) {
  const next = el('div', {}, children);
  if (element.innerHTML !== next.innerHTML) element.replaceChildren(...next.childNodes);
}

/** Says that the machine that served this page does not answer, and leads to the pages of others. */
function elsewhere(answer, base, home) {
  const line = $('elsewhere');
  update(line, base === '' ? [] : base === null ? hidden(answer, home) : away(answer, base, home));
  if (line.hidden === line.hasChildNodes()) line.hidden = !line.hidden;
}

function pageAt(address, text = new URL(address).host) {
  return el('a', { href: address, target: '_blank', rel: 'noopener' }, text);
}

/** The notice for when another machine answers. If that machine accepts uploads, users can also sign in there. */
function away(answer, base, home) {
  const gone = answer.machines.find((machine) => machine.id === home);
  const why = `${gone?.label || location.host}, which served this page, does not answer.`;
  const uploads = answer.takes_uploads ? 'Uploads continue through another machine.' : 'Uploads wait until it does.';
  const said = session.signed_in ? `${why} ${uploads}` : why;
  // This name moves, and the session moves with it. At another address, the user would have to sign in again.
  if (isAtCluster()) return [`${said} Another machine takes over ${location.hostname}, and this page reconnects automatically.`];
  return answer.takes_uploads
    ? [`${said} For files and topics, `, pageAt(`${base}/${location.hash}`, `open the web UI at ${new URL(base).host}`), ' and sign in there.']
    : [`${said} Meanwhile, `, pageAt(`${base}/`, `the web UI at ${new URL(base).host}`), ' shows the state of the cluster.'];
}

/**
 * Links to the other machines. An encrypted page can reach only machines whose certificate the browser trusts, but users can still open
 * their pages.
 */
function hidden(answer, home) {
  if (isAtCluster()) return [`If other machines are running, one of them takes over ${location.hostname}, and this page reconnects automatically.`];
  const others = (answer?.machines ?? []).filter((machine) => machine.http && machine.id !== home);
  if (location.protocol !== 'https:' || !others.length) return [];
  return ['From here, the browser asks only machines whose certificate it trusts. Others may answer at ', others.map(({ http }, index) => [index > 0 && ', ', pageAt(http)]), '.'];
}

/** Asks who is signed in until there is an answer. If that has changed, everything is redrawn. */
async function identify() {
  const { signed_in: before, name, needs } = session;
  await refresh().catch(() => { setTimeout(identify, AGAIN_MS); });
  if (session.signed_in !== before || session.name !== name || session.needs !== needs) restart();
}

signedOut.act = identify;
onSignOut(closeAll);
guardClicks();
// The style keeps this much room below the content, so that the tray covers nothing that cannot be scrolled out from under it.
new ResizeObserver(() => document.documentElement.style.setProperty('--tray', `${$('tray').offsetHeight}px`)).observe($('tray'));
addEventListener('storage', ({ key }) => { if (key === CHANGED) identify(); });
$('skip').addEventListener('click', () => $('main').focus());
// A file that is dropped on a view that takes none would replace the page, and end its uploads.
for (const type of ['dragover', 'drop']) addEventListener(type, (event) => event.preventDefault());
addEventListener('hashchange', route);
follow(health);
start();
identify().then(() => { if (view === null) route(); });
