/** Converts a database in etcd's file format into a store in a worker thread, so that the calling thread stays responsive. */
import { createRequire } from 'node:module';
import { MvccError } from '@kv/mvcc';
import { runJob, ThreadError } from '@kv/threads';
import type { ImportTask } from './import-thread.js';
import type { StoreChanges } from './read-database.js';

/**
 * Reads the etcd database or snapshot in the file `path`, and durably writes its contents as a store into the new file `target`. Throws
 * MvccError `not-a-store` for any problem with the source, and `disk-full` or `io` for a problem with the disk. Aborting `signal` stops
 * the conversion. After a failure, the caller removes what is left of `target`.
 */
export async function importDatabase(
  path: string,
  target: string,
  changes: StoreChanges = {},
  signal?: AbortSignal,
): Promise<void> {
  const task: ImportTask = { path, target, changes };
  // The module is resolved by its package name, because a worker thread runs compiled code only.
  const module = createRequire(import.meta.url).resolve('@kv/snapshot/import-thread');
  try {
    await runJob({ module, name: 'the import thread', errorClasses: [MvccError], signal }, task);
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof ThreadError)) throw error;
    throw new MvccError('io', `${path}: ${error.message}`, { cause: error });
  }
}
