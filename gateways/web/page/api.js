/** Requests to a machine, and what their failures mean. */

/** Longest wait for an answer, in ms. Without a majority, a machine says so after 20 s. */
const ANSWER_MS = 30_000;

/** The path below which a reverse proxy serves the page, such as `/store`. Usually it is empty. */
export const ROOT = new URL('..', import.meta.url).pathname.slice(0, -1);

/** The entry of the browser's storage with the session's second secret. Unlike a cookie, it reaches no other port of this host. */
export const SECRET = `second secret${ROOT}`;

/**
 * The headers of every request. Only the machine that served the page gets the second secret.
 * @param {string} [base] the address of another machine
 * @returns {Record<string, string>}
 */
export function usualHeaders(base = '') {
  const secret = base ? null : localStorage.getItem(SECRET);
  return { 'X-Gossamer': '1', ...(secret && { 'X-Gossamer-Secret': secret }) };
}

/**
 * A request that failed: the message names the cause and the remedy. Machines put commands and settings between backticks. `marked` keeps
 * those for `showError`, and `message` is plain text.
 */
export class Problem extends Error {
  constructor(message, kind, status = 0) {
    super(message.replace(/`([^`]+)`/g, '“$1”'));
    this.marked = message;
    this.kind = kind;
    this.status = status;
  }

  /** Whether the same request may succeed later, or at another machine. */
  get passes() {
    return this.kind === 'busy' || this.kind === 'unavailable' || this.kind === 'unreachable';
  }
}

/** What the page does when a machine says that the user is not signed in. */
export const signedOut = { act: () => {} };

/** The problem that an answer with an error status describes. */
export function problem(status, text) {
  let answer = {};
  try {
    answer = JSON.parse(text) ?? {};
  } catch { /* not from Gossamer: the status has to do */ }
  const kinds = { 401: 'signed_out', 403: 'denied', 404: 'missing', 409: 'exists', 429: 'busy', 502: 'unavailable', 503: 'unavailable', 504: 'unavailable' };
  const kind = answer.kind ?? kinds[status] ?? 'invalid';
  return new Problem(answer.error ?? `The machine answered with status ${status}. Try again.`, kind, status);
}

/**
 * The problem that an error answer from the page's own machine describes. If the session there has ended, the page asks for a key again.
 */
export function refusal(status, text) {
  const failure = problem(status, text);
  if (failure.kind === 'signed_out') signedOut.act();
  return failure;
}

/** The problem for a machine that gave no answer. */
export function unreachable(base) {
  const host = base ? new URL(base).host : location.host;
  return new Problem(`${host} does not answer. Check that it runs and that this device is in its network.`, 'unreachable');
}

/**
 * Sends a request to a machine and returns its JSON. `base` is the address of a machine other than the one that served the page. Such a
 * machine is sent a ticket, and never a cookie.
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 * @param {{base?: string, ticket?: string, signal?: AbortSignal, timeout?: number, isDryRun?: boolean}} [options]
 */
export async function ask(method, path, body, { base = '', ticket, signal, timeout = ANSWER_MS, isDryRun = false } = {}) {
  const headers = usualHeaders(base);
  if (isDryRun) {
    // The cluster's name may have moved to a machine of 0.4.0, which would make the change. It refuses one without the usual header.
    delete headers['X-Gossamer'];
    headers['X-Gossamer-Dry-Run'] = '1';
  }
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  if (ticket) headers['X-Gossamer-Ticket'] = ticket;
  const limit = AbortSignal.timeout(timeout);
  let response;
  let text;
  try {
    response = await fetch((base || ROOT) + path, {
      method, headers, cache: 'no-store', credentials: base ? 'omit' : 'same-origin',
      body: body === undefined ? undefined : JSON.stringify(body),
      signal: signal ? either(signal, limit) : limit,
    });
    text = await response.text();
  } catch (error) {
    if (signal?.aborted) throw error;
    throw unreachable(base);
  }
  if (!response.ok) throw (base || path === '/api/session' ? problem : refusal)(response.status, text);
  return text ? JSON.parse(text) : null;
}

/** A signal that fires when either of two does; `AbortSignal.any` is missing in browsers of 2023. */
function either(one, other) {
  const both = new AbortController();
  for (const signal of [one, other]) {
    if (signal.aborted) both.abort();
    signal.addEventListener('abort', () => both.abort(), { once: true });
  }
  return both.signal;
}

/** `query({a: 1, b: null})` → `?a=1`. */
export function query(values) {
  const given = Object.entries(values).filter(([, value]) => value !== null && value !== undefined && value !== '');
  return given.length ? `?${new URLSearchParams(given)}` : '';
}
