/**
 * Appends and verifies the checksum of backup files. Like a snapshot of etcd, every file ends with the SHA-256 of the
 * bytes before it.
 */
import { createHash } from 'node:crypto';
import { appendDigest, stripDigest } from '@kv/base';
import { DamagedFile } from './errors.js';

export function withDigest(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  return appendDigest(chunks, createHash('sha256'));
}

/**
 * Yields the contents of a file without its digest. A mismatch throws BackupError `damaged` only after the last chunk,
 * so the caller must not trust any chunk before then.
 */
export function verified(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const damaged = (): Error => new DamagedFile(name, 'its SHA-256 does not match');
  return stripDigest(chunks, createHash('sha256'), damaged);
}
