/** Runs the restore of a founding in a worker thread, so that the member goes on responding to probes and to the other founders. */
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { runJob } from '@kv/threads';
import { BackupError } from '../errors.js';
import type { FoundingRestore, RestoredForFounding } from './restore-for-founding.js';

function runInThread<T>(task: FoundingRestore & { readonly isSnapshot?: true }): Promise<T> {
  // The module is resolved by its package name, because a worker thread runs compiled code only.
  const module = createRequire(import.meta.url).resolve('@kv/backup/founding-thread');
  return runJob({ module, name: 'the restore thread', errorClasses: [BackupError] }, task);
}

/**
 * Builds a founder's initial state from a continuous backup, or from a snapshot file, which has no restore point. Rejects with a BackupError
 * if the request cannot or must not be restored.
 */
export function restoreAnyInThread(
  task: FoundingRestore,
): Promise<Omit<RestoredForFounding, 'point'> & Partial<RestoredForFounding>> {
  const { address } = task;
  const isFile =
    !address.startsWith('s3://') && statSync(address, { throwIfNoEntry: false })?.isFile() === true;
  return runInThread(isFile ? { ...task, isSnapshot: true } : task);
}
