/** Sends one file of a guest through an upload link, in parts, and repeats what a bad connection loses. All addresses are relative to the link. */

/** How often a request is sent. With the pauses between, that bridges about a minute. */
const ATTEMPTS = 7;
const FIRST_PAUSE_MS = 1000;
/** A request that makes no progress for so long is given up. */
const STALL_MS = 60_000;
/** The answers after which the same request may succeed; 0 stands for none. */
const PASSING = [0, 429, 500, 502, 503, 504];
/** The answer if the cluster no longer has the upload. */
const UPLOAD_IS_OVER = 409;
/** The answer if the limit of the link, or a quota, has no room. */
const NO_ROOM = 507;
/** The entry of this tab's storage with the ids of its unfinished uploads. They count against the limit of the link for a week. */
const UNFINISHED = `unfinished uploads ${location.pathname}`;

/** A request that has failed. */
class Refused extends Error {
  /**
   * @param {number} status
   * @param {string} message
   */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/**
 * @param {XMLHttpRequest} request
 * @returns {Refused}
 */
function describeFailure(request) {
  if (request.status === 0) return new Refused(0, 'The connection was lost, or the file cannot be read.');
  if (request.status === 401) return new Refused(401, 'Load this page again, and give the password.');
  const isOurs = request.getResponseHeader('content-type')?.startsWith('text/plain');
  return new Refused(request.status, isOurs ? request.responseText : `The server answered ${request.status}.`);
}

/**
 * @param {string} method
 * @param {string} address
 * @param {Blob | string} body
 * @param {(bytes: number) => void} sent
 * @returns {Promise<string>} the answer
 */
function askOnce(method, address, body, sent) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    let stall = setTimeout(() => request.abort(), STALL_MS);
    request.upload.onprogress = (event) => {
      clearTimeout(stall);
      stall = setTimeout(() => request.abort(), STALL_MS);
      sent(event.loaded);
    };
    request.onloadend = () => {
      clearTimeout(stall);
      if (request.status === 200 || request.status === 204) resolve(request.responseText);
      else reject(describeFailure(request));
    };
    request.open(method, address);
    request.send(body);
  });
}

/**
 * @param {string} method
 * @param {string} address
 * @param {Blob | string} body
 * @param {(bytes: number) => void} [sent]
 * @returns {Promise<string>} the answer
 */
async function ask(method, address, body, sent = () => {}) {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await askOnce(method, address, body, sent);
    } catch (problem) {
      if (attempt === ATTEMPTS || !(problem instanceof Refused && PASSING.includes(problem.status))) throw problem;
    }
    await new Promise((resolve) => setTimeout(resolve, FIRST_PAUSE_MS * 2 ** (attempt - 1)));
  }
}

/** @returns {string[]} */
function readUnfinished() {
  try {
    return JSON.parse(sessionStorage.getItem(UNFINISHED) ?? '[]');
  } catch {
    return [];
  }
}

/** @param {string[]} ids */
function writeUnfinished(ids) {
  try {
    sessionStorage.setItem(UNFINISHED, JSON.stringify(ids));
  } catch { /* the browser allows no storage, so the owner of the link has to discard what stays behind */ }
}

/** @param {string} id */
function forget(id) {
  writeUnfinished(readUnfinished().filter((other) => other !== id));
}

/** @param {string} id */
async function abort(id) {
  const answer = await fetch(`uploads/${id}`, { method: 'DELETE', keepalive: true, signal: AbortSignal.timeout(STALL_MS) }).catch(() => null);
  if (answer && !PASSING.includes(answer.status)) forget(id);
}

/** Frees what this tab has begun and not finished, also before it was loaded again. */
function abortUnfinished() {
  return Promise.all(readUnfinished().map(abort));
}

addEventListener('pagehide', abortUnfinished);

/** @type {(problem: unknown, ...statuses: number[]) => boolean} */
const hasStatus = (problem, ...statuses) => problem instanceof Refused && statuses.includes(problem.status);

const makeNonce = () => [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => byte.toString(16).padStart(2, '0')).join('');

/** The upload of one file. After a lost connection, sending it again resumes. */
export class GuestUpload {
  #file;
  #name;
  #nonce = makeNonce();
  /** @type {?{id: string, partBytes: number, storedParts: number}} */
  #begun = null;

  /** @param {File} file */
  constructor(file) {
    this.#file = file;
    // Phones of Apple write accents as letters of their own.
    this.#name = file.name.normalize('NFC');
  }

  /**
   * Resolves once the file is stored.
   * @param {(bytes: number) => void} sent is told how much of it has left this device
   */
  async send(sent) {
    try {
      await this.#sendRest(sent);
    } catch (problem) {
      if (!hasStatus(problem, UPLOAD_IS_OVER)) throw problem;
      // The file may be stored, and only the answer lost. But two copies are better than none.
      await this.#sendRest(sent);
    }
  }

  /** @param {(bytes: number) => void} sent */
  async #sendRest(sent) {
    this.#begun ??= await this.#begin();
    const begun = this.#begun;
    const { id, partBytes } = begun;
    try {
      for (; begun.storedParts < Math.max(1, Math.ceil(this.#file.size / partBytes)); begun.storedParts += 1) {
        const start = begun.storedParts * partBytes;
        await ask('PUT', `uploads/${id}/${begun.storedParts + 1}`, this.#file.slice(start, start + partBytes), (bytes) => sent(start + bytes));
      }
      await ask('POST', `uploads/${id}`, JSON.stringify({ name: this.#name }));
      forget(id);
    } catch (problem) {
      if (hasStatus(problem, ...PASSING)) throw problem;
      this.#begun = null;
      this.#nonce = makeNonce();
      await abort(id);
      throw problem;
    }
  }

  async #begin() {
    const { size, lastModified } = this.#file;
    const plan = JSON.stringify({ name: this.#name, size, modified_ms: lastModified > 0 ? lastModified : null, nonce: this.#nonce });
    const answer = await ask('POST', 'uploads', plan).catch(async (problem) => {
      if (!hasStatus(problem, NO_ROOM) || !readUnfinished().length) throw problem;
      await abortUnfinished();
      return ask('POST', 'uploads', plan);
    });
    const { upload: id, part_bytes: partBytes } = JSON.parse(answer);
    writeUnfinished([...readUnfinished(), id]);
    return { id, partBytes, storedParts: 0 };
  }
}
