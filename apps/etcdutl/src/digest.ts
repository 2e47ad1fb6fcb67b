/** Checks the SHA-256 at the end of a backup file. A worker thread computes it while the main thread reads the contents of the backup. */
import { createHash } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { BoltError, BoltReader, FileSource } from '@kv/bolt';
import { isDatabase, type ByteSource } from '@kv/snapshot';
import { runJob } from '@kv/threads';
import { DIGEST_BYTES, hasDigest, isStore } from './database-file.js';
import type { DigestAnswer, DigestTask } from './digest-thread.js';
import { failure, Hint } from './utility.js';

export interface DigestCheck {
  /** Wraps a source so that reading from it fails as soon as the digest is known to be wrong. */
  guard(source: ByteSource): ByteSource;
  /** Rejects if the digest is wrong. The caller must await this before it commits anything that was made from the backup. */
  passed(): Promise<void>;
}

/** Runs `work`, which reads the backup at `path`. If `work` fails and the digest is wrong, the digest's error is thrown, because it names the cause. */
export async function withDigest<T>(
  path: string,
  isSkipped: boolean,
  work: (digest: DigestCheck) => Promise<T>,
): Promise<T> {
  if (!existsSync(path)) throw failure(`open ${path}: no such file or directory`);
  if (isSkipped) return work({ guard: (source) => source, passed: () => Promise.resolve() });
  if (statSync(path).isDirectory()) throw failure(MISSING_HASH, new Hint(STORE_FOLDER));
  const digest = new DigestThread(path);
  try {
    return await work(digest);
  } catch (error) {
    await digest.passed();
    throw error;
  } finally {
    await digest.close();
  }
}

const MISSING_HASH = 'snapshot missing hash but --skip-hash-check=false';
const STORE_FOLDER =
  'this folder is the store of a member, which has no hash: give --skip-hash-check. Its records and rows are verified all the same.';
const STORE_FILE =
  'this file is the store of a member, which has no hash: give --skip-hash-check. Its records and rows are verified all the same.';
const WHOLE_DATABASE =
  'this database is complete, but has no hash at its end, like a copy of member/snap/db: give --skip-hash-check.';
const TRUNCATED =
  'a backup ends with its hash: this one is truncated, so fetch it again or use another. --skip-hash-check is only for a copy of a whole store.';
const NO_SNAPSHOT =
  'this file does not begin like a snapshot. If another program has packed, encoded or encrypted it, undo that first.';
const DAMAGED = 'the file is damaged: use another copy of it, or another backup.';

const CHUNK_BYTES = 1024 * 1024;

/**
 * Returns a hint if the file is a sound snapshot that other bytes follow, such as a script's messages or padding. It reads the whole file
 * on the main thread, so it is called only when the command is about to fail.
 */
function trailingBytesHint(path: string): string | undefined {
  using source = new FileSource(path);
  let end: number;
  try {
    end = new BoltReader(source).bytes;
  } catch (error) {
    if (error instanceof BoltError) return undefined;
    throw error;
  }
  const size = end + DIGEST_BYTES;
  if (source.bytes <= size) return undefined;
  const hash = createHash('sha256');
  for (let at = 0; at < end; at += CHUNK_BYTES)
    hash.update(source.read(at, Math.min(CHUNK_BYTES, end - at)));
  if (!hash.digest().equals(source.read(end, DIGEST_BYTES))) return undefined;
  return `the snapshot matches its hash, but other bytes follow it. Copy the snapshot alone with \`head -c ${size}\`, and use that copy.`;
}

function whyNoDigest(path: string, source: FileSource): string {
  if (isStore(path)) return STORE_FILE;
  if (!isDatabase(path)) return source.bytes === 0 ? TRUNCATED : NO_SNAPSHOT;
  const trailing = trailingBytesHint(path);
  if (trailing !== undefined) return trailing;
  try {
    return source.bytes % new BoltReader(source).meta.pageBytes === 0 ? WHOLE_DATABASE : TRUNCATED;
  } catch (error) {
    // The reader refuses a file that lacks some of its pages.
    if (error instanceof BoltError) return TRUNCATED;
    throw error;
  }
}

class DigestThread implements DigestCheck {
  readonly #path: string;
  readonly #expected: Uint8Array;
  readonly #isWrong = new Int32Array(new SharedArrayBuffer(4));
  readonly #closing = new AbortController();
  readonly #result: Promise<DigestAnswer>;

  constructor(path: string) {
    this.#path = path;
    const source = new FileSource(path);
    const bytes = source.bytes - DIGEST_BYTES;
    try {
      if (!hasDigest(source.bytes)) {
        throw failure(MISSING_HASH, new Hint(whyNoDigest(path, source)));
      }
      this.#expected = source.read(bytes, DIGEST_BYTES);
    } finally {
      source.close();
    }
    const task: DigestTask = { path, bytes, expected: this.#expected, isWrong: this.#isWrong };
    // The module is resolved by its package name, because a worker thread runs compiled code only.
    const module = createRequire(import.meta.url).resolve('@kv/etcdutl/digest-thread');
    const options = { module, name: 'the digest thread', signal: this.#closing.signal };
    this.#result = runJob<Uint8Array>(options, task).catch((error: unknown) =>
      error instanceof Error ? error.message : String(error),
    );
  }

  guard(source: ByteSource): ByteSource {
    return {
      name: source.name,
      bytes: source.bytes,
      read: (at, length) => {
        if (Atomics.load(this.#isWrong, 0) === 1) throw failure('the digest does not match');
        return source.read(at, length);
      },
    };
  }

  async passed(): Promise<void> {
    const found = await this.#result;
    if (typeof found === 'string') throw failure(found);
    if (Buffer.compare(found, this.#expected) === 0) return;
    const text = `expected sha256 [${this.#expected.join(' ')}], got [${found.join(' ')}]`;
    throw failure(text, new Hint(trailingBytesHint(this.#path) ?? DAMAGED));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#result;
  }
}
