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

/** `timeoutMs` is the longest wait for a permit, by default Infinity. */
export interface PermitOptions extends LeaseOptions, WaitLimits {}

/** A permit that is held. `release` it, or declare it with `await using`. */
export class Permit extends Held {}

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
   * Waits for a permit. Rejects with `deadline`, the signal's reason, `lost` if the lease was lost while waiting, or `config` if another
   * caller uses the semaphore with a different number of permits.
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

  /** Looks at those ahead; when they are too many, waits until one of the line leaves, and gives false. */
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
