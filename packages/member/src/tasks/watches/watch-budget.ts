/**
 * Charges watch streams to the member's memory budget. Watchers count as long-lived reservations, and queued responses
 * as bytes in transit.
 *
 * While the budget is tight (nearly used up), no events are queued for a client that already holds much memory, and
 * large events are queued for one stream at a time. The other watchers catch up from the store's revision history
 * later, so a change with many watchers slows them down but cancels none.
 */
import type { Clock } from '@kv/base';
import type { BudgetAccount, BudgetHolder, MemoryBudget } from '@kv/load';
import { RpcCode, RpcError } from '@kv/rpc';
import type { StreamMemory } from '@kv/watch';

/**
 * Even while the memory budget is nearly used up, events up to this size are queued for any client that holds little
 * memory.
 */
const SMALL_EVENTS_BYTES = 16 * 1024;
/**
 * A stream with fewer queued bytes than this is not charged for them. Most responses are sent at once, and counting
 * them would cost time for each watcher and event.
 */
const UNCOUNTED_BYTES = 2048;
/**
 * A stream is charged at most this fraction of the budget. Otherwise its watchers could never get past a revision that
 * is larger than the budget.
 */
const STREAM_PART = 1 / 4;
/** The interval at which streams that were refused memory are retried, and the most streams that one retry examines. */
const RETRY_MS = 10;
const RETRIED_MAX = 256;

/**
 * The error for a watch stream that is ended to free memory. Its status is UNAVAILABLE, because clients resume their
 * watches after that status.
 */
const SHED_ERROR = new RpcError(
  RpcCode.unavailable,
  'etcdserver: watch stream ended to free memory for other clients; read events promptly, or use fewer watchers',
);

/** The methods of a watch stream's gRPC call that the memory budget uses. */
export interface BudgetedWatch {
  /** Closes the watch stream and fails the call with this error. */
  abandon(error: RpcError): void;
  /** Sends the stream's queued responses to the client, which also lets its watchers catch up. */
  pump(): void;
}

export class WatchBudget {
  readonly budget: MemoryBudget;
  readonly #clock: Clock;
  /** The streams that were refused memory for events, longest waiting first. */
  readonly #starved = new Set<WatchAccount>();
  #isRetryDue = false;

  constructor(budget: MemoryBudget, clock: Clock) {
    this.budget = budget;
    this.#clock = clock;
  }

  addStarved(account: WatchAccount): void {
    this.#starved.add(account);
    this.#retryLater();
  }

  forget(account: WatchAccount): void {
    this.#starved.delete(account);
  }

  /**
   * Schedules the next retry of the streams that were refused memory. This has to poll: a flood of requests can keep
   * the budget tight indefinitely, and there is no notification when one client's own usage drops.
   */
  #retryLater(): void {
    if (this.#isRetryDue || this.#starved.size === 0) return;
    this.#isRetryDue = true;
    this.#clock.after(RETRY_MS, () => {
      this.#isRetryDue = false;
      this.#retry();
      this.#retryLater();
    });
  }

  #retry(): void {
    let left = Math.min(RETRIED_MAX, this.#starved.size);
    let isPassGiven = false;
    for (const account of this.#starved) {
      if (left-- === 0) return;
      const needsPass = this.budget.isTight && account.wantedBytes > SMALL_EVENTS_BYTES;
      // Each retry lets only one stream queue large events. This stream keeps its position in the queue for the next
      // retry.
      if (needsPass && isPassGiven) continue;
      this.#starved.delete(account);
      if (account.shouldWait) this.#starved.add(account);
      else {
        isPassGiven ||= needsPass;
        account.retry(needsPass);
      }
    }
  }
}

/** Tracks how much of the memory budget one watch stream uses. */
export class WatchAccount implements StreamMemory, BudgetHolder {
  readonly client: string;
  /** The size in bytes of the events for which memory was last refused. */
  wantedBytes = 0;
  readonly #watches: WatchBudget;
  readonly #watch: BudgetedWatch;
  readonly #account: BudgetAccount;
  #heldBytes = 0;
  /** Whether the stream may queue large events once, although the memory budget is nearly used up. */
  #hasPass = false;

  constructor(watches: WatchBudget, client: string, watch: BudgetedWatch) {
    this.client = client;
    this.#watches = watches;
    this.#watch = watch;
    this.#account = watches.budget.open(this);
  }

  get what(): string {
    return 'watchers and their unread events';
  }

  get shouldWait(): boolean {
    return this.#account.shouldWait;
  }

  reserve(bytes: number): boolean {
    return this.#account.reserve(bytes);
  }

  release(bytes: number): void {
    this.#account.release(bytes);
  }

  hold(bytes: number): void {
    const counted = bytes < UNCOUNTED_BYTES ? 0 : bytes;
    if (counted === this.#heldBytes) return;
    if (counted < this.#heldBytes) this.#account.progress();
    this.#heldBytes = counted;
    this.#account.hold(Math.min(counted, STREAM_PART * this.#watches.budget.limitBytes));
  }

  admits(bytes: number): boolean {
    if (!this.#watches.budget.isTight) return true;
    if (!this.shouldWait && (bytes <= SMALL_EVENTS_BYTES || this.#hasPass)) {
      if (bytes > SMALL_EVENTS_BYTES) this.#hasPass = false;
      return true;
    }
    this.wantedBytes = bytes;
    this.#watches.addStarved(this);
    return false;
  }

  retry(hasPass: boolean): void {
    this.#hasPass = hasPass;
    this.#watch.pump();
  }

  shed(): void {
    this.#watch.abandon(SHED_ERROR);
  }

  close(): void {
    this.#account.close();
    this.#watches.forget(this);
  }
}
