/** Counting semaphores: a fixed number of owners at a time, in order of arrival. */
import { checkName } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import { patiently, type WaitLimits } from '../calls/wait.js';
import { Held } from './held.js';
import { underLease, type LeaseOptions } from './lease-scope.js';
import type { QueuePosition } from './owner-key.js';
import {
  abandonQueue,
  isPosition,
  joinQueue,
  lost,
  readWaiters,
  untilChanged,
} from './queue-position.js';
import type { RecipeClient } from './recipe-client.js';

/** Options of `Semaphore.acquire`. `timeoutMs` limits the wait for a permit, and defaults to Infinity. */
export interface PermitOptions extends LeaseOptions, WaitLimits {}

/** A permit that is held. `release` it, or declare it with `await using`. */
export class Permit extends Held {}

/**
 * A counting semaphore, which has at most `permits` owners at a time, in order of arrival. Create it with
 * `client.semaphore`.
 */
export class Semaphore {
  readonly #client: RecipeClient;
  readonly name: string;
  readonly permits: number;

  /** All callers must give the same number of permits. */
  constructor(client: RecipeClient, name: string, permits: number) {
    if (!Number.isSafeInteger(permits) || permits < 1) {
      throw new TypeError(`permits must be a whole number above 0, is ${permits}`);
    }
    this.#client = client;
    this.name = checkName('the name of a semaphore', name);
    this.permits = permits;
  }

  /**
   * Waits for a permit, by default without a time limit.
   *
   * @throws `KvError` with the code `deadline` after `timeoutMs`, or `config` if another caller uses the semaphore with
   * a different number of permits, or the signal's reason. With the option `lease`, it also rejects if that lease is
   * lost.
   */
  async acquire(options: PermitOptions = {}): Promise<Permit> {
    const what = `a permit of "${this.name}" was not acquired`;
    return underLease(this.#client, checked(options, 'acquire'), what, async (attempt) => {
      const { client, ownsLease, signal } = attempt;
      const position = await joinQueue(attempt, this.name, String(this.permits));
      try {
        while (!(await patiently(() => this.#isAmongFirst(position, signal), signal, client.raw)));
      } catch (error) {
        if (!ownsLease) await abandonQueue(client, position);
        throw error;
      }
      return new Permit(this.#client, position, ownsLease);
    });
  }

  /**
   * Returns true if the position is among the first `permits`. Otherwise it waits until a caller leaves the queue, and
   * returns false.
   */
  async #isAmongFirst(position: QueuePosition, signal: AbortSignal): Promise<boolean> {
    const keys = { prefix: `${this.name}/` };
    const { waiters, revision } = await readWaiters(this.#client, this.name, Infinity, {
      signal,
      maxCreateRevision: position.createRevision,
    });
    const other = waiters.find((kv) => kv.text() !== String(this.permits));
    if (other !== undefined) {
      const message = `semaphore "${this.name}" has ${other.text()} permits for ${other.keyText()}, not ${this.permits}`;
      throw new KvError('config', message, { outcome: 'definite' });
    }
    const at = waiters.findIndex((kv) => isPosition(kv, position));
    if (at === -1) throw lost(`the place ${position.key}`);
    if (at < this.permits) return true;
    await untilChanged(this.#client, keys, { afterRevision: revision, only: 'delete', signal });
    return false;
  }
}
