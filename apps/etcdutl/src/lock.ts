/** Waits until no member has a database open, for `--timeout`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { retry } from '@kv/base';
import { ExitError } from '@kv/ctl/internal';
import { MvccError } from '@kv/mvcc';
import { lockEtcdDatabase } from '@kv/mvcc/offline';
import { logTo, type Utility } from './utility.js';

const RETRY_MS = 100;
const PANICKED = 2;

/** Repeats `work`, which takes the lock itself, while it throws MvccError `in-use`. Exit 2 when the store stays in use, as etcdutl. */
export function withLock<T>(
  { flags, io }: Utility,
  path: string,
  work: () => Promise<T>,
): Promise<T> {
  const timeoutMs = Number(flags.duration('timeout') / 1_000_000n);
  const deadlineMs = timeoutMs === 0 ? Infinity : performance.now() + timeoutMs;
  return retry(work, (error) => {
    if (!(error instanceof MvccError && error.code === 'in-use')) throw error;
    const leftMs = deadlineMs - performance.now();
    // This is Node's timer, because one of the clock port would not keep the process alive.
    if (leftMs > 0) return sleep(Math.min(RETRY_MS, Math.max(1, leftMs)));
    logTo(io, 'error', 'failed to open database', { path, error: 'timeout' });
    throw new ExitError(PANICKED, `timeout: a member has ${path} open. Stop it first`);
  });
}

/** As `withLock`, for a database of etcd: etcd's own lock is held during the work. */
export function withEtcdLock<T>(
  utility: Utility,
  path: string,
  work: () => Promise<T>,
): Promise<T> {
  return withLock(utility, path, async () => {
    using _lock = lockEtcdDatabase(path, utility.flags.bool('assume-etcd-stopped'));
    return await work();
  });
}
