/** BLAKE3, by which the cluster identifies content. Browsers do not have it. Section 2 of its specification explains the names. */

const IV = Int32Array.of(0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19);
const PERMUTATION = [2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8];
const ROUNDS = 7;
const BLOCK_BYTES = 64;
const CHUNK_BYTES = 1024;
const [CHUNK_START, CHUNK_END, PARENT, ROOT] = [1, 2, 4, 8];

/** How much is read and hashed at a time. In between, the browser handles clicks. */
const SLICE_BYTES = 1024 * CHUNK_BYTES;

/** The order of the words of a block, for one round after the other. */
const SCHEDULE = new Uint8Array(16 * ROUNDS);
for (let at = 0; at < SCHEDULE.length; at += 1) SCHEDULE[at] = at < 16 ? at : PERMUTATION[SCHEDULE[at - 16]];

// Every device that has a browser is little-endian, as BLAKE3 is.
const block = new Int32Array(16);
const blockBytes = new Uint8Array(block.buffer);

/** @type {(word: number, bits: number) => number} */
const rotate = (word, bits) => (word >>> bits) | (word << (32 - bits));

/**
 * Compresses `block` into a chaining value. Each two lines of a round are the function G. With the state in an array, it would take several
 * times as long, and longer than sending the content again.
 * @type {(value: Int32Array, counter: number, length: number, flags: number) => void}
 */
const compress = (value, counter, length, flags) => {
  let v0 = value[0], v1 = value[1], v2 = value[2], v3 = value[3], v4 = value[4], v5 = value[5], v6 = value[6], v7 = value[7];
  let v8 = IV[0], v9 = IV[1], v10 = IV[2], v11 = IV[3], v12 = counter | 0, v13 = (counter / 2 ** 32) | 0, v14 = length, v15 = flags;
  for (let due = 0; due < 16 * ROUNDS; due += 16) {
    v0 = (v0 + v4 + block[SCHEDULE[due + 0]]) | 0; v12 = rotate(v12 ^ v0, 16); v8 = (v8 + v12) | 0; v4 = rotate(v4 ^ v8, 12);
    v0 = (v0 + v4 + block[SCHEDULE[due + 1]]) | 0; v12 = rotate(v12 ^ v0, 8); v8 = (v8 + v12) | 0; v4 = rotate(v4 ^ v8, 7);
    v1 = (v1 + v5 + block[SCHEDULE[due + 2]]) | 0; v13 = rotate(v13 ^ v1, 16); v9 = (v9 + v13) | 0; v5 = rotate(v5 ^ v9, 12);
    v1 = (v1 + v5 + block[SCHEDULE[due + 3]]) | 0; v13 = rotate(v13 ^ v1, 8); v9 = (v9 + v13) | 0; v5 = rotate(v5 ^ v9, 7);
    v2 = (v2 + v6 + block[SCHEDULE[due + 4]]) | 0; v14 = rotate(v14 ^ v2, 16); v10 = (v10 + v14) | 0; v6 = rotate(v6 ^ v10, 12);
    v2 = (v2 + v6 + block[SCHEDULE[due + 5]]) | 0; v14 = rotate(v14 ^ v2, 8); v10 = (v10 + v14) | 0; v6 = rotate(v6 ^ v10, 7);
    v3 = (v3 + v7 + block[SCHEDULE[due + 6]]) | 0; v15 = rotate(v15 ^ v3, 16); v11 = (v11 + v15) | 0; v7 = rotate(v7 ^ v11, 12);
    v3 = (v3 + v7 + block[SCHEDULE[due + 7]]) | 0; v15 = rotate(v15 ^ v3, 8); v11 = (v11 + v15) | 0; v7 = rotate(v7 ^ v11, 7);
    v0 = (v0 + v5 + block[SCHEDULE[due + 8]]) | 0; v15 = rotate(v15 ^ v0, 16); v10 = (v10 + v15) | 0; v5 = rotate(v5 ^ v10, 12);
    v0 = (v0 + v5 + block[SCHEDULE[due + 9]]) | 0; v15 = rotate(v15 ^ v0, 8); v10 = (v10 + v15) | 0; v5 = rotate(v5 ^ v10, 7);
    v1 = (v1 + v6 + block[SCHEDULE[due + 10]]) | 0; v12 = rotate(v12 ^ v1, 16); v11 = (v11 + v12) | 0; v6 = rotate(v6 ^ v11, 12);
    v1 = (v1 + v6 + block[SCHEDULE[due + 11]]) | 0; v12 = rotate(v12 ^ v1, 8); v11 = (v11 + v12) | 0; v6 = rotate(v6 ^ v11, 7);
    v2 = (v2 + v7 + block[SCHEDULE[due + 12]]) | 0; v13 = rotate(v13 ^ v2, 16); v8 = (v8 + v13) | 0; v7 = rotate(v7 ^ v8, 12);
    v2 = (v2 + v7 + block[SCHEDULE[due + 13]]) | 0; v13 = rotate(v13 ^ v2, 8); v8 = (v8 + v13) | 0; v7 = rotate(v7 ^ v8, 7);
    v3 = (v3 + v4 + block[SCHEDULE[due + 14]]) | 0; v14 = rotate(v14 ^ v3, 16); v9 = (v9 + v14) | 0; v4 = rotate(v4 ^ v9, 12);
    v3 = (v3 + v4 + block[SCHEDULE[due + 15]]) | 0; v14 = rotate(v14 ^ v3, 8); v9 = (v9 + v14) | 0; v4 = rotate(v4 ^ v9, 7);
  }
  value[0] = v0 ^ v8; value[1] = v1 ^ v9; value[2] = v2 ^ v10; value[3] = v3 ^ v11;
  value[4] = v4 ^ v12; value[5] = v5 ^ v13; value[6] = v6 ^ v14; value[7] = v7 ^ v15;
};

/** @type {(chunk: Uint8Array, number: number, root: number) => Int32Array} */
const hashChunk = (chunk, number, root) => {
  const value = IV.slice();
  const words = new Int32Array(chunk.buffer, chunk.byteOffset, chunk.length >> 2);
  const blocks = Math.max(1, Math.ceil(chunk.length / BLOCK_BYTES));
  for (let index = 0; index < blocks; index += 1) {
    const start = index * BLOCK_BYTES;
    const length = Math.min(BLOCK_BYTES, chunk.length - start);
    if (length < BLOCK_BYTES) blockBytes.fill(0).set(chunk.subarray(start));
    else for (let at = 0; at < 16; at += 1) block[at] = words[16 * index + at];
    compress(value, number, length, (index === 0 ? CHUNK_START : 0) | (index === blocks - 1 ? CHUNK_END | root : 0));
  }
  return value;
};

/** @type {(left: Int32Array, right: Int32Array, root: number) => Int32Array} */
const hashParent = (left, right, root) => {
  const value = IV.slice();
  block.set(left);
  block.set(right, 8);
  compress(value, 0, BLOCK_BYTES, PARENT | root);
  return value;
};

/**
 * @param {Blob} content
 * @returns {Promise<string>} its hash in hexadecimal
 */
export async function blake3(content) {
  const chunks = Math.max(1, Math.ceil(content.size / CHUNK_BYTES));
  /** @type {Int32Array[]} the subtrees that lack their right neighbours */
  const stack = [];
  let slice = new Uint8Array();
  for (let number = 0; number < chunks; number += 1) {
    const start = number * CHUNK_BYTES;
    const offset = start % SLICE_BYTES;
    if (offset === 0) slice = new Uint8Array(await content.slice(start, start + SLICE_BYTES).arrayBuffer());
    const isLast = number === chunks - 1;
    let value = hashChunk(slice.subarray(offset, offset + CHUNK_BYTES), number, chunks === 1 ? ROOT : 0);
    // Each zero at the end of the number of chunks stands for a subtree that is complete now.
    for (let count = number + 1; isLast ? stack.length > 0 : count % 2 === 0; count /= 2) {
      const left = /** @type {Int32Array} */ (stack.pop());
      value = hashParent(left, value, isLast && !stack.length ? ROOT : 0);
    }
    stack.push(value);
  }
  const bytes = [...stack[0]].flatMap((word) => [0, 8, 16, 24].map((shift) => (word >>> shift) & 255));
  return bytes.map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
