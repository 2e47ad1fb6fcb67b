/**
 * Implements `PasswordHasher` with bcrypt, in dedicated worker threads. On the main thread, or in libuv's pool that
 * also syncs the WAL, a flood of logins would delay every write, and could cost the member its leadership.
 */
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { systemClock } from '@kv/base';
import { HashQueue } from '@kv/load';
import type { HashRequester, PasswordHasher } from '@kv/member';
import { PASSWORD_BYTES_USED } from '@kv/member/bcrypt';
import { RequestThread } from '@kv/threads';
import type { BcryptTask } from './bcrypt-thread.js';
import { KnownPasswords } from './known-passwords.js';
import { rpcErrorOf } from './wire-error.js';

/** The most threads that compute hashes. They also never take more than half of the CPU cores, but there is at least one. */
const THREADS_MAX = 2;
/** The default bcrypt cost, which is the same as in etcd. */
const COST = 10;
/** The number of characters that the salt and the digest take in a bcrypt hash. */
const HASH_CHARACTERS = 53;

/** Creates a password hasher. Raising `cost` by one doubles the time that a hash takes. */
export function bcryptHasher(cost: number = COST): PasswordHasher {
  const queue = new HashQueue(
    Math.max(1, Math.min(THREADS_MAX, Math.floor(availableParallelism() / 2))),
    () => rpcErrorOf('tooManyRequests'),
  );
  const threads = new BcryptThreads();
  const run = (task: BcryptTask, requester?: HashRequester): Promise<unknown> =>
    queue.run(() => threads.run(task), requester?.peer, requester?.signal);
  const known = new KnownPasswords(() => systemClock.monotonicMs());
  // A login without a stored hash is compared with this dummy, so that its duration does not reveal whether the user exists.
  const decoy = Buffer.from(`$2a$${String(cost).padStart(2, '0')}$${'.'.repeat(HASH_CHARACTERS)}`);
  return {
    hash: (text, requester) =>
      run({ password: usedPartOf(text), cost }, requester).then((hash) =>
        Buffer.from(String(hash)),
      ),
    matches: (text, stored, requester) => {
      const password = usedPartOf(text);
      const verify = async (hash: Uint8Array): Promise<boolean> =>
        (await run({ password, hash: Uint8Array.from(hash) }, requester)) === true;
      if (stored === undefined || stored.length === 0) return verify(decoy).then(() => false);
      return known.isRight(password, stored, () => verify(stored));
    },
  };
}

/** Computes one hash with a given salt of 16 bytes, on a thread that exits afterwards. */
export async function hashWithSalt(
  password: string,
  salt: Uint8Array,
  cost: number = COST,
): Promise<string> {
  const thread = startThread();
  try {
    return String(await thread.request({ password: usedPartOf(password), cost, salt }));
  } finally {
    await thread.close();
  }
}

/** A queued login keeps no more of its password in memory than bcrypt uses. */
function usedPartOf(password: string): Uint8Array {
  const bytes = Buffer.from(password.slice(0, PASSWORD_BYTES_USED + 1));
  return Uint8Array.from(bytes.subarray(0, PASSWORD_BYTES_USED));
}

type BcryptThread = RequestThread<BcryptTask, string | boolean>;

/** A pool that starts a thread only when none is idle, so a member without users has none. The `HashQueue` limits how many are in use. */
class BcryptThreads {
  readonly #idle: BcryptThread[] = [];

  /** Runs the task on an idle thread. If that thread crashes, the task rejects, and the next task gets a new thread. */
  async run(task: BcryptTask): Promise<string | boolean> {
    const thread = this.#idle.pop() ?? startThread();
    try {
      return await thread.request(task);
    } finally {
      if (thread.isOpen) this.#idle.push(thread);
    }
  }
}

function startThread(): BcryptThread {
  // The module is resolved by its package name, because a worker thread runs compiled code only.
  const module = createRequire(import.meta.url).resolve('@kv/server/bcrypt-thread');
  return new RequestThread({ module, name: 'the bcrypt thread' });
}
