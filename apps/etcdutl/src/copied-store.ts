/** Advice for an operator who has copied a member's store by hand, as recovery runbooks do when no snapshot can be taken. */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { findEngine } from '@kv/engine';
import { MvccError } from '@kv/mvcc';
import { describeDamage } from '@kv/mvcc/internal';
import { failure, Hint } from './utility.js';

/** Where the store is, seen from the data directory, from `member` and from `member/snap`. */
const PLACES_OF_STORE = ['member/snap/db', 'snap/db', 'db'] as const;

/** Fails, and says what to give instead, if this folder holds a store or is only a part of one. */
export function refuseFolderAroundStore(folder: string): void {
  const store = PLACES_OF_STORE.map((place) => join(folder, place)).find(
    (path) => findEngine(path) !== undefined,
  );
  if (store !== undefined) {
    throw failure(
      `${folder} is not a backup, but it holds a store: give ${store} with --skip-hash-check`,
    );
  }
  // RocksDB and LevelDB both keep a file of this name.
  if (['CURRENT', 'data/CURRENT'].some((name) => existsSync(join(folder, name)))) {
    const what = `${folder} is only a part of a store: copy the whole folder member/snap/db, with its file "engine" and its folder "data"`;
    throw failure(`${what}, and give it with --skip-hash-check`);
  }
}

const COPY_AGAIN =
  'a copy that was made while the member wrote, or that is incomplete, cannot be used. Copy the store again, if possible while the member is ' +
  'stopped, and with the file db-wal beside it if there is one. If that fails too, the store is damaged: use that of another member, or a backup.';

/**
 * Turns an error from reading `scratch`, our own copy of the store at `path`, into one that names `path`. The store's own message would
 * advise rebuilding a member, but the likely cause here is a torn copy.
 */
export function explainUnreadable(error: unknown, path: string, scratch: string): unknown {
  if (!(error instanceof MvccError)) return error;
  // The other engines report a file that is missing from their folder as a failed read.
  const isIncomplete = error.code === 'io' && statSync(path).isDirectory();
  if (error.code !== 'corrupt' && error.code !== 'not-a-store' && !isIncomplete) return error;
  return failure(describeDamage(error).replaceAll(scratch, path), new Hint(COPY_AGAIN));
}
