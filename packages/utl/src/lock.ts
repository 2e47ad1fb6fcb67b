/** Waits until no member has a database open, for `--timeout`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ExitError } from '@kv/ctl';
import { MvccError } from '@kv/mvcc';
import { lockEtcdDatabase } from '@kv/mvcc/offline';
import { logTo, type Utility } from './utility.js';

const RETRY_MS = 100;
const PANICKED = 2;

/** Repeats `work`, which takes the lock itself, while it throws MvccError `in-use`. Exit 2 when the store stays in use, as etcdutl. */
export async function withLock<T>(
  { flags, io }: Utility,
  path: string,
  work: () => Promise<T>,
): Promise<T> {
  const timeoutMs = Number(flags.duration('timeout') / 1_000_000n);
  const deadlineMs = timeoutMs === 0 ? Infinity : performance.now() + timeoutMs;
  for (;;) {
    const result = await unlessInUse(work);
    if (result !== undefined) return result.value;
    if (performance.now() >= deadlineMs) break;
    await sleep(Math.min(RETRY_MS, Math.max(1, deadlineMs - performance.now())));
  }
  logTo(io, 'error', 'failed to open database', { path, error: 'timeout' });
  throw new ExitError(PANICKED, `timeout: a member has ${path} open. Stop it first`);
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

/** Undefined when a member has the store open. */
async function unlessInUse<T>(work: () => Promise<T>): Promise<{ readonly value: T } | undefined> {
  try {
    return { value: await work() };
  } catch (error) {
    if (error instanceof MvccError && error.code === 'in-use') return undefined;
    throw error;
  }
}
