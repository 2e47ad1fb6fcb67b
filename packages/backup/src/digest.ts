/**
 * Appends and verifies the checksum of backup files. Like a snapshot of etcd, every file ends with the SHA-256 of the
 * bytes before it.
 */
import { createHash } from 'node:crypto';
import { DamagedFile } from './errors.js';

export const DIGEST_BYTES = 32;

export async function* withDigest(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/**
 * Yields the contents of a file without its digest. A mismatch throws BackupError `damaged` only after the last chunk,
 * so the caller must not trust any chunk before then.
 */
export async function* verified(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  let held: Uint8Array = new Uint8Array(0);
  for await (const chunk of chunks) {
    const all = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
    const end = Math.max(0, all.length - DIGEST_BYTES);
    held = all.subarray(end);
    if (end === 0) continue;
    hash.update(all.subarray(0, end));
    yield all.subarray(0, end);
  }
  if (!hash.digest().equals(held)) {
    throw new DamagedFile(name, 'its SHA-256 does not match');
  }
}
