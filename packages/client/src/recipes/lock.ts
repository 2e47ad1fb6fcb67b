/**
 * Locks, which have one owner at a time, in order of arrival. `held.ts` has the protection against an owner that was
 * paused.
 */
import { checkName } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import type { Bytes } from '../data/data.js';
import type { WaitLimits } from '../calls/wait.js';
import { Held } from './held.js';
import { namingHolder } from './holder.js';
import { underLease, type LeaseOptions } from './lease-scope.js';
import type { Attempt } from './owner-key.js';
import { joinEmptyQueue, waitInLine } from './queue-position.js';
import { recipeClientOf, type ClientParts } from './recipe-client.js';

/** Options for acquiring a lock. `timeoutMs` limits the wait, and defaults to Infinity. */
export interface LockOptions extends LeaseOptions, WaitLimits {
  /** A value that is stored with the lock, such as the name of the host. The console and the timeouts of other callers show it. */
  readonly value?: Bytes;
}

/** A lock that is held. `release` it, or declare it with `await using`. */
export class Lock extends Held {}

/** Waits for the lock with this name. `Client.lock` is the shorter form, and describes it. */
export async function acquireLock(
  parts: ClientParts,
  name: string,
  options: LockOptions = {},
): Promise<Lock> {
  const client = recipeClientOf(parts);
  const lockName = checkLockName(name);
  checkLockOptions(options);
  const what = `lock "${lockName}" was not acquired`;
  const waiting = underLease(client, options, what, async (attempt) => {
    const position = await waitInLine(attempt, lockName, options.value ?? '');
    return new Lock(client, position, attempt.ownsLease);
  });
  return namingHolder(client, { name: lockName, folders: [''] }, options, waiting);
}

/**
 * Acquires the lock if no other caller holds it or waits for it, and otherwise resolves with undefined.
 * `Client.tryLock` is the shorter form.
 */
export async function tryAcquireLock(
  parts: ClientParts,
  name: string,
  options: LockOptions = {},
): Promise<Lock | undefined> {
  const client = recipeClientOf(parts);
  const lockName = checkLockName(name);
  checkLockOptions(options);
  const what = `the attempt to acquire lock "${lockName}" did not finish`;
  const act = async (attempt: Attempt): Promise<Lock | undefined> => {
    const { lease, ownsLease } = attempt;
    const position = await joinEmptyQueue(attempt, lockName, options.value ?? '');
    if (position !== undefined) return new Lock(client, position, ownsLease);
    if (ownsLease) await lease.close();
    return undefined;
  };
  return underLease(client, options, what, act, true);
}

function checkLockName(name: unknown): string {
  if (Array.isArray(name))
    throw new TypeError(
      'the name of a lock must be a string: for several locks, use `lockAll(names)`',
    );
  return checkName('the name of a lock', name);
}

export function checkLockOptions(options: unknown): void {
  // Other libraries take the critical section as a callback. Here it would never run, and the lock would never be released.
  if (typeof options === 'function') {
    throw new TypeError(
      'a lock takes no callback: write `await using lock = await client.lock(name)`, or call `release` when the work is done',
    );
  }
  checked(options, 'lock');
}
