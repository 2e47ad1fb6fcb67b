/** Counting semaphores: a fixed number of owners at a time, in order of arrival. */
import { checkName } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import { patiently, WaitScope, type WaitLimits } from '../calls/wait.js';
import type { KeyValue } from '../data/key-value.js';
import type { WatchEvent } from '../watch/watch.js';
import { coveringRanges } from './covering-ranges.js';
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

/** The most watches of one waiter, however many permits there are. */
const WATCHES_MAX = 8;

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
   * Returns true if the position is among the first `permits`. Otherwise it waits until that may have changed, and returns false.
   *
   * A caller can only get a permit after one of the `permits` callers directly ahead of it has left. So a caller far back watches only those, and a
   * release costs the same however many wait.
   */
  async #isAmongFirst(position: QueuePosition, signal: AbortSignal): Promise<boolean> {
    const { permits } = this;
    const count = 2 * permits + 1;
    const { waiters, revision } = await readWaiters(this.#client, this.name, count, {
      signal,
      order: 'descending',
      maxCreateRevision: position.createRevision,
    });
    const other = waiters.findLast((kv) => kv.text() !== String(permits));
    if (other !== undefined) {
      const message = `semaphore "${this.name}" has ${other.text()} permits for ${other.keyText()}, not ${permits}`;
      throw new KvError('config', message, { outcome: 'definite' });
    }
    const [own, ...ahead] = waiters;
    if (own === undefined || !isPosition(own, position)) throw lost(`the place ${position.key}`);
    if (ahead.length < permits) return true;
    if (waiters.length === count)
      await this.#untilAnyLeaves(waiters.slice(0, permits + 1), revision, signal);
    else
      await this.#untilFewAhead(
        position,
        ahead.map((kv) => kv.keyText()),
        revision,
        signal,
      );
    return false;
  }

  async #untilAnyLeaves(
    waiters: readonly KeyValue[],
    afterRevision: number,
    signal: AbortSignal,
  ): Promise<void> {
    const over = new AbortController();
    using scope = new WaitScope(this.#client.raw.clock, Infinity, () => '', signal, over.signal);
    const options = { afterRevision, only: 'delete', signal: scope.signal } as const;
    const keys = new Set(waiters.map((kv) => kv.keyText()));
    const hasLeft = (events: readonly WatchEvent[]): boolean =>
      events.some(({ kv }) => keys.has(kv.keyText()));
    const ranges = coveringRanges(
      waiters.map(({ key }) => key),
      WATCHES_MAX,
    );
    try {
      await Promise.race(
        ranges.map((range) => untilChanged(this.#client, range, options, hasLeft)),
      );
    } finally {
      over.abort();
    }
  }

  /** Follows the deletions, without a read for each. */
  async #untilFewAhead(
    position: QueuePosition,
    keys: readonly string[],
    afterRevision: number,
    signal: AbortSignal,
  ): Promise<void> {
    const ahead = new Set(keys);
    const options = { afterRevision, only: 'delete', signal } as const;
    await untilChanged(this.#client, { prefix: `${this.name}/` }, options, (events) => {
      const deleted = events.map(({ kv }) => kv.keyText());
      for (const key of deleted) ahead.delete(key);
      return ahead.size < this.permits || deleted.includes(position.key);
    });
  }
}
