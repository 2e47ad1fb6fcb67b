/** Streams of bytes that end with their SHA-256, as etcd's snapshot files do. `hash` may already cover bytes that precede the stream. */
import type { Hash } from 'node:crypto';

export const DIGEST_BYTES = 32;

export async function* appendDigest(
  chunks: AsyncIterable<Uint8Array>,
  hash: Hash,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/**
 * Yields a stream without its digest. The last 32 bytes received are always held back, because they may turn out to be the digest. A
 * mismatch throws the result of `damaged` only after the last chunk, so the caller must not trust any chunk before then.
 */
export async function* stripDigest(
  chunks: AsyncIterable<Uint8Array>,
  hash: Hash,
  damaged: (isTooShort: boolean) => Error,
): AsyncGenerator<Uint8Array> {
  let held: Uint8Array = new Uint8Array(0);
  for await (const chunk of chunks) {
    const all = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
    const end = Math.max(0, all.length - DIGEST_BYTES);
    held = all.subarray(end);
    if (end === 0) continue;
    hash.update(all.subarray(0, end));
    yield all.subarray(0, end);
  }
  if (!hash.digest().equals(held)) throw damaged(held.length < DIGEST_BYTES);
}
