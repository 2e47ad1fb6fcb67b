/**
 * The payload of an age file: chunks of 64 KiB, each sealed with ChaCha20-Poly1305. A chunk's nonce is its number, and a flag for the last
 * chunk. So a chunk cannot be changed, moved, dropped or appended without the decryption failing.
 *
 * This uses Node's cipher, because the library's is written in JavaScript and is several times slower.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import { AgeError } from './errors.js';

/** The length of the random value between the header and the first chunk. */
export const SALT_BYTES = 16;
export const CHUNK_BYTES: number = 64 * 1024;
export const TAG_BYTES = 16;

const CIPHER = 'chacha20-poly1305';
const OPTIONS = { authTagLength: TAG_BYTES };

/**
 * Node's cipher allocates a buffer for each result. Freeing it at once lets the next chunk reuse that memory. If it were left to the garbage
 * collector, the page faults of new memory would cost almost as much as the cipher.
 */
function moveTo(output: Uint8Array, result: Buffer<ArrayBuffer>): void {
  output.set(result);
  if (result.length === CHUNK_BYTES && result.buffer.byteLength === CHUNK_BYTES)
    result.buffer.transfer(0);
}

/** Seals or opens the chunks of one file, in their order. */
export class ChunkCipher {
  readonly #key: Uint8Array;
  #count = 0;

  constructor(fileKey: Uint8Array, salt: Uint8Array) {
    this.#key = new Uint8Array(hkdfSync('sha256', fileKey, salt, 'payload', 32));
  }

  /** Writes the sealed chunk to the start of `output`, and returns its length. */
  seal(chunk: Uint8Array, isLast: boolean, output: Uint8Array): number {
    const cipher = createCipheriv(CIPHER, this.#key, this.#nextNonce(isLast), OPTIONS);
    moveTo(output, cipher.update(chunk));
    cipher.final();
    output.set(cipher.getAuthTag(), chunk.length);
    return chunk.length + TAG_BYTES;
  }

  /** Checks the chunk's tag, then writes its plain text to the start of `output`, and returns its length. Throws AgeError `damaged`. */
  open(chunk: Uint8Array, isLast: boolean, output: Uint8Array): number {
    const length = chunk.length - TAG_BYTES;
    // Only an empty file may end with an empty chunk.
    if (length < (this.#count === 0 ? 0 : 1)) throw new AgeError('damaged', 'it is truncated');
    const cipher = createDecipheriv(CIPHER, this.#key, this.#nextNonce(isLast), OPTIONS);
    cipher.setAuthTag(chunk.subarray(length));
    const plain = cipher.update(chunk.subarray(0, length));
    try {
      cipher.final();
    } catch (cause) {
      const message = `it was changed or truncated, in its encrypted chunk ${this.#count}`;
      throw new AgeError('damaged', message, { cause });
    }
    moveTo(output, plain);
    return length;
  }

  /** The number has 11 bytes. Its lower 6 are enough for 2^64 bytes of data. */
  #nextNonce(isLast: boolean): Uint8Array {
    const nonce = Buffer.alloc(12);
    nonce.writeUIntBE(this.#count++, 5, 6);
    nonce[11] = isLast ? 1 : 0;
    return nonce;
  }
}

/** Cuts a stream into chunks of one size. A chunk is passed on only when a further byte shows that it is not the last. */
export class Chunker {
  readonly #held: Uint8Array;
  #length = 0;

  constructor(chunkBytes: number) {
    this.#held = new Uint8Array(chunkBytes);
  }

  /** The bytes that have not been passed on. At the end of the stream, this is the last chunk. */
  get rest(): Uint8Array {
    return this.#held.subarray(0, this.#length);
  }

  /** The argument of `onChunk` is valid only during that call. */
  push(bytes: Uint8Array, onChunk: (chunk: Uint8Array) => void): void {
    const size = this.#held.length;
    for (let at = 0; at < bytes.length;) {
      if (this.#length === size) {
        onChunk(this.#held);
        this.#length = 0;
      }
      const part = bytes.subarray(at, at + size - this.#length);
      at += part.length;
      if (part.length === size && at < bytes.length) onChunk(part);
      else {
        this.#held.set(part, this.#length);
        this.#length += part.length;
      }
    }
  }
}
