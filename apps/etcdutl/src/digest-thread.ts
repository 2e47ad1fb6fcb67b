/** Internal entry point. The worker thread that computes the SHA-256 of a backup file. `withDigest` starts it. It imports little, so that it starts quickly. */
import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync } from 'node:fs';
import { serveJob } from '@kv/threads/worker';

export interface DigestTask {
  readonly path: string;
  /** How many bytes from the start of the file the digest covers. */
  readonly bytes: number;
  readonly expected: Uint8Array;
  /** A shared flag that the thread sets to 1 if the digest differs from `expected`. The reader sees it even while it is not awaiting anything. */
  readonly isWrong: Int32Array<SharedArrayBuffer>;
}

/** The digest, or the message of the error that prevented computing it. */
export type DigestAnswer = Uint8Array | string;

const CHUNK_BYTES = 1024 * 1024;

function digestOf({ path, bytes }: DigestTask): Uint8Array {
  const hash = createHash('sha256');
  const chunk = new Uint8Array(CHUNK_BYTES);
  const file = openSync(path, 'r');
  try {
    for (let at = 0; at < bytes;) {
      const count = readSync(file, chunk, 0, Math.min(CHUNK_BYTES, bytes - at), at);
      if (count === 0) throw new Error(`${path}: the file was truncated while it was read`);
      hash.update(chunk.subarray(0, count));
      at += count;
    }
  } finally {
    closeSync(file);
  }
  return hash.digest();
}

serveJob((task: DigestTask): Uint8Array => {
  const found = digestOf(task);
  if (Buffer.compare(found, task.expected) !== 0) Atomics.store(task.isWrong, 0, 1);
  return found;
});
