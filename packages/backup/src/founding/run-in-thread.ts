/** Runs the restore of a founding in a worker thread, so that the member goes on responding to probes and to the other founders. */
import { createRequire } from 'node:module';
import { runJob } from '@kv/threads';
import { BackupError } from '../errors.js';
import type { FoundingRestore, RestoredForFounding } from './restore-for-founding.js';

/** Builds a founder's initial state from a continuous backup. Rejects with a BackupError if the request cannot or must not be restored. */
export function restoreInThread(task: FoundingRestore): Promise<RestoredForFounding> {
  // The module is resolved by its package name, because a worker thread runs compiled code only.
  const module = createRequire(import.meta.url).resolve('@kv/backup/founding-thread');
  return runJob({ module, name: 'the restore thread', errorClasses: [BackupError] }, task);
}
