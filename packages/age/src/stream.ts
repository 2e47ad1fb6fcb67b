/** Encrypts and decrypts whole age files as streams, in constant memory. */
import { randomBytes } from 'node:crypto';
import { AgeError } from './errors.js';
import { headerLength, type Header } from './header.js';
import type { Identities } from './identities.js';
import { CHUNK_BYTES, ChunkCipher, Chunker, SALT_BYTES, TAG_BYTES } from './payload.js';

/** Produces one age file. The results of all calls, in order, are its bytes. A result may be empty. */
export class Encrypter {
  readonly #cipher: ChunkCipher;
  readonly #chunker = new Chunker(CHUNK_BYTES);
  readonly #output: Uint8Array[];

  constructor({ bytes, fileKey }: Header) {
    const salt = randomBytes(SALT_BYTES);
    this.#cipher = new ChunkCipher(fileKey, salt);
    this.#output = [bytes, salt];
  }

  update(plain: Uint8Array): Uint8Array {
    this.#chunker.push(plain, (chunk) => this.#output.push(...this.#cipher.seal(chunk, false)));
    return Buffer.concat(this.#output.splice(0));
  }

  final(): Uint8Array {
    return Buffer.concat([...this.#output, ...this.#cipher.seal(this.#chunker.rest, true)]);
  }
}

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
  yield cipher.open(chunker.rest, true);
}

function openAll(chunker: Chunker, cipher: ChunkCipher, payload: Uint8Array): Uint8Array {
  const opened: Uint8Array[] = [];
  chunker.push(payload, (chunk) => opened.push(cipher.open(chunk, false)));
  return Buffer.concat(opened);
}
