/** Encrypts and decrypts whole age files as streams, in constant memory. */
import { randomBytes } from 'node:crypto';
import { AgeError } from './errors.js';
import { headerLength, type Header } from './header.js';
import type { Identities } from './identities.js';
import { CHUNK_BYTES, ChunkCipher, Chunker, SALT_BYTES, TAG_BYTES } from './payload.js';

/** Produces one age file. The results of all calls, in order, are its bytes. A result may be empty, and is valid only until the next call. */
export class Encrypter {
  readonly #cipher: ChunkCipher;
  readonly #chunker = new Chunker(CHUNK_BYTES);
  #output: Uint8Array;
  /** How many bytes of `#output` have not been returned yet. */
  #length: number;

  constructor({ bytes, fileKey }: Header) {
    const salt = randomBytes(SALT_BYTES);
    this.#cipher = new ChunkCipher(fileKey, salt);
    this.#output = Buffer.concat([bytes, salt]);
    this.#length = this.#output.length;
  }

  update(plain: Uint8Array): Uint8Array {
    this.#reserve(Math.floor((this.#chunker.rest.length + plain.length) / CHUNK_BYTES));
    this.#chunker.push(plain, (chunk) => {
      this.#seal(chunk, false);
    });
    return this.#take();
  }

  final(): Uint8Array {
    this.#reserve(1);
    this.#seal(this.#chunker.rest, true);
    return this.#take();
  }

  #reserve(chunks: number): void {
    const needed = this.#length + chunks * (CHUNK_BYTES + TAG_BYTES);
    if (needed <= this.#output.length) return;
    const larger = new Uint8Array(needed);
    larger.set(this.#output.subarray(0, this.#length));
    this.#output = larger;
  }

  #seal(chunk: Uint8Array, isLast: boolean): void {
    this.#length += this.#cipher.seal(chunk, isLast, this.#output.subarray(this.#length));
  }

  #take(): Uint8Array {
    const result = this.#output.subarray(0, this.#length);
    this.#length = 0;
    return result;
  }
}

/** Yields an age file. Each piece is valid only until the next is asked for, because its memory is reused. */
export async function* encrypt(
  chunks: AsyncIterable<Uint8Array>,
  header: Header,
): AsyncGenerator<Uint8Array> {
  const encrypter = new Encrypter(header);
  for await (const chunk of chunks) {
    const sealed = encrypter.update(chunk);
    if (sealed.length > 0) yield sealed;
  }
  yield encrypter.final();
}

/**
 * Yields the plain text of an age file. Each piece is authentic, but only the end of the stream proves that the file is complete. Throws
 * AgeError `wrongKey` or `damaged`, and whatever `identities` throws.
 */
export async function* decrypt(
  chunks: AsyncIterable<Uint8Array>,
  identities: Identities,
): AsyncGenerator<Uint8Array> {
  const chunker = new Chunker(CHUNK_BYTES + TAG_BYTES);
  let start: Uint8Array = new Uint8Array();
  let cipher: ChunkCipher | undefined;
  for await (const chunk of chunks) {
    let payload = chunk;
    if (cipher === undefined) {
      start = Buffer.concat([start, chunk]);
      const length = headerLength(start);
      if (length === undefined || start.length < length + SALT_BYTES) continue;
      const fileKey = await identities.fileKeyOf(start.subarray(0, length));
      cipher = new ChunkCipher(fileKey, start.subarray(length, length + SALT_BYTES));
      payload = start.subarray(length + SALT_BYTES);
    }
    const opened = openAll(chunker, cipher, payload);
    if (opened.length > 0) yield opened;
  }
  if (cipher === undefined) throw new AgeError('damaged', 'it is truncated');
  const last = new Uint8Array(chunker.rest.length);
  yield last.subarray(0, cipher.open(chunker.rest, true, last));
}

function openAll(chunker: Chunker, cipher: ChunkCipher, payload: Uint8Array): Uint8Array {
  const chunks = Math.floor((chunker.rest.length + payload.length) / (CHUNK_BYTES + TAG_BYTES));
  const output = new Uint8Array(chunks * CHUNK_BYTES);
  let length = 0;
  chunker.push(payload, (chunk) => {
    length += cipher.open(chunk, false, output.subarray(length));
  });
  return output.subarray(0, length);
}
