/**
 * How a consumer waits for a job. Alone, it watches the queue. If many did that, each new job would wake them all, so consumers that have met a rival
 * form a wait queue: the first one watches the jobs, and each other one the consumer ahead of it.
 *
 * The wait queue only saves work, and any consumer may claim any job. The first one may have crashed or be frozen, so the others read the queue every few
 * seconds too.
 */
import { WaitScope } from '../../calls/wait.js';
import type { KeyValue } from '../../data/key-value.js';
import { del, type Operations } from '../../operations/operation.js';
import type { WatchEvent } from '../../watch/watch.js';
import type { Attempt, QueuePosition } from '../owner-key.js';
import {
  abandonQueue,
  isPosition,
  joinQueue,
  readWaiters,
  untilChanged,
} from '../queue-position.js';
import type { View } from './backlog.js';
import { isFull, POLL_MS, type QueueContext } from './context.js';
import type { Part } from './keys.js';

/** A consumer for whose position a quota has no room waits as if it were the first. */
function unlessFull(error: unknown): undefined {
  if (!isFull(error)) throw error;
  return undefined;
}

export class IdleConsumer {
  readonly #context: QueueContext;
  readonly #attempt: Attempt;
  readonly #name: string;
  #position: QueuePosition | undefined;
  /** Whether an event has announced a job that this consumer did not get. */
  #wasWoken = false;
  /** The consumer that was first during the whole of the last wait. */
  #overslept: string | undefined;
  #isFirst = false;

  constructor(context: QueueContext, attempt: Attempt) {
    this.#context = context;
    this.#attempt = attempt;
    this.#name = `${context.keys.name}/idle`;
  }

  /**
   * Returns when the queue is worth reading again. Call it with a view that has no candidates, or with `hasLost` after rivals have claimed them.
   * If it was woken by new tickets and by nothing else, it resolves with those.
   */
  async wait(view: View, hasLost: boolean): Promise<readonly KeyValue[]> {
    const hasRivals = hasLost || this.#wasWoken || view.firstIdle !== undefined;
    this.#wasWoken = false;
    this.#overslept = undefined;
    const ahead = hasRivals ? await this.#consumerAhead(view).catch(unlessFull) : undefined;
    this.#isFirst = hasRivals && ahead === undefined;
    if (ahead !== undefined) {
      const { key, revision } = ahead;
      // The second consumer reads the jobs more often than those behind it.
      const pollMs = key === (view.firstIdle ?? key) ? POLL_MS : 3 * POLL_MS;
      const hasLeft = await this.#within(pollMs, (signal) =>
        untilChanged(this.#context.client, key, {
          afterRevision: revision,
          only: 'delete',
          signal,
        }),
      );
      if (hasLeft !== true) this.#overslept = view.firstIdle;
    } else if (!hasLost && view.validMs > 0) {
      return (await this.#within(view.validMs, (signal) => this.#untilJob(view, signal))) ?? [];
    }
    return [];
  }

  /** Whether the view shows a consumer that has waited longer, and that is not known to be asleep. */
  isBehind({ firstIdle }: View): boolean {
    if (this.#isFirst || this.#overslept === firstIdle) return false;
    return firstIdle !== undefined && firstIdle !== this.#position?.key;
  }

  /** The operations that go with a claim: the consumer leaves the wait queue, and removes a first one that has missed this job. */
  leaving({ firstIdle }: View): Operations {
    const own = this.#position?.key;
    if (own === undefined) return [];
    const isAsleep = firstIdle !== undefined && firstIdle === this.#overslept && firstIdle !== own;
    return isAsleep ? [del(own), del(firstIdle)] : [del(own)];
  }

  /** Call it when the operations of `leaving` have been applied. */
  left(): void {
    this.#position?.unreserve?.();
    this.#position = undefined;
    this.#isFirst = false;
    this.#wasWoken = false;
  }

  /** Leaves the wait queue without a job. It never rejects. */
  async giveUp(): Promise<void> {
    const position = this.#position;
    this.#position = undefined;
    if (position !== undefined) await abandonQueue(this.#context.client, position);
  }

  /** Joins the wait queue if necessary. Resolves with undefined for its first consumer. */
  async #consumerAhead(view: View): Promise<{ key: string; revision: number } | undefined> {
    const { client, signal } = this.#attempt;
    if (this.#position?.key === view.firstIdle && view.firstIdle !== undefined) return undefined;
    const isNew = this.#position === undefined;
    const position = (this.#position ??= await joinQueue(this.#attempt, this.#name, ''));
    // This saves a read. If another consumer has joined in between, both wake up once.
    if (isNew && view.lastIdle !== undefined && view.lastIdle !== position.key) {
      return { key: view.lastIdle, revision: view.claims.revision };
    }
    const options = {
      signal,
      order: 'descending',
      maxCreateRevision: position.createRevision,
    } as const;
    const { waiters, revision } = await readWaiters(client, this.#name, 2, options);
    const [own, ahead] = waiters;
    if (own !== undefined && isPosition(own, position))
      return ahead && { key: ahead.keyText(), revision };
    // Another consumer has removed this one, or the store was restored.
    this.left();
    return this.#consumerAhead({ ...view, lastIdle: undefined });
  }

  async #untilJob({ claims: { revision } }: View, signal: AbortSignal): Promise<KeyValue[]> {
    const { client, keys } = this.#context;
    let tickets: KeyValue[] = [];
    const matches = (events: readonly WatchEvent[]): boolean => {
      const changed = (type: WatchEvent['type'], ...parts: readonly Part[]): KeyValue[] =>
        events
          .filter((event) => event.type === type)
          .map(({ kv }) => kv)
          .filter((kv) => parts.some((part) => kv.keyText().startsWith(keys.key(part, ''))));
      const count = (...filter: Parameters<typeof changed>): number => changed(...filter).length;
      if (count('put', 'ready', 'values') === events.length) tickets = changed('put', 'ready');
      this.#wasWoken = count('put', 'ready', 'items') > 0;
      if (this.#wasWoken || count('put', 'scheduled', 'retry') > 0) return true;
      // A holder has gone without finishing its job, or the retry of an item of the inbox is due.
      return count('delete', 'leases', 'delays') > count('delete', 'active', 'held', 'items');
    };
    const options = { afterRevision: revision, signal };
    await untilChanged(client, { prefix: `${keys.name}/` }, options, matches);
    return tickets;
  }

  /** Resolves with undefined after `limitMs`. */
  async #within<Result>(
    limitMs: number,
    wait: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result | undefined> {
    const { signal } = this.#attempt;
    using scope = new WaitScope(
      this.#context.client.raw.clock,
      limitMs,
      () => 'no job came',
      signal,
    );
    try {
      return await wait(scope.signal);
    } catch (error) {
      if (signal.aborted || !scope.signal.aborted) throw error;
      return undefined;
    }
  }
}
