/** The limits that apply to all of a member's in-progress reads together, and the counters that enforce them. */
import type { Clock, Logger } from '@kv/base';
import type { MemoryBudget, Scheduler } from '@kv/load';
import type { MvccStore, Revision } from '@kv/mvcc';
import { COMPACTION_HOLD_MS_MAX, KEPT_BYTES_TOTAL_MAX } from '../../ports/request-limits.js';

export interface LongReadPorts {
  readonly store: MvccStore;
  readonly budget: MemoryBudget;
  readonly scheduler: Pick<Scheduler, 'step' | 'addResponseTime'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly collectYoungGarbage: () => void;
  /** Returns whether the NOSPACE alarm is active, or only a compaction can still prevent it. */
  readonly isOutOfSpace: () => boolean;
  /** Reports that reading the store failed, which stops the member. */
  readonly onError: (error: unknown) => void;
}

/**
 * Responses to writes start reading the store immediately until the estimated cost of that work, in microseconds,
 * reaches this sum. Later responses wait for the scheduler.
 */
const IMMEDIATE_US_MAX = 2000;

/** A minor garbage collection is triggered each time reads have loaded and discarded this many bytes. */
const GARBAGE_BYTES_MAX = 8 * 1024 * 1024;

/** How long a read waits for room in the memory budget before it may continue without. */
export const ROOM_WAIT_MS = 1000;

export class SharedReadLimits {
  readonly ports: LongReadPorts;
  /**
   * The bytes of key-value pairs that reads have cached while measuring their responses, so that they need not load the
   * pairs again to send them.
   */
  keptBytes = 0;
  #immediateUs = 0;
  #garbageBytes = 0;
  /** The clients of which a read has continued without room in the last `ROOM_WAIT_MS`. */
  readonly #hadTurn = new Set<string>();
  /**
   * The time since which reads have delayed the pending compaction. `finished` is the revision of the last completed
   * compaction, and distinguishes one pending compaction from the next.
   */
  #heldBack: { readonly finished: Revision; readonly sinceMs: number } | undefined;

  constructor(ports: LongReadPorts) {
    this.ports = ports;
  }

  /**
   * Whether the response to a write may run its first step immediately. This needs a limit because one applied batch
   * can complete thousands of writes in one event-loop iteration. Other reads are started by the scheduler.
   */
  get mayStartAtOnce(): boolean {
    return this.#immediateUs < IMMEDIATE_US_MAX;
  }

  startedAtOnce(costUs: number): void {
    this.#immediateUs += costUs;
    if (this.mayStartAtOnce) return;
    this.ports.clock.soon(() => {
      this.#immediateUs = 0;
    });
  }

  /**
   * Returns whether a read of this client may continue although the budget has no room. Only one may per `ROOM_WAIT_MS`: all reads of a
   * client that is slow to read become overdue together, and would exceed the budget and be shed.
   */
  takeTurnWithoutRoom(client: string): boolean {
    if (this.#hadTurn.has(client)) return false;
    this.#hadTurn.add(client);
    this.ports.clock.after(ROOM_WAIT_MS, () => {
      this.#hadTurn.delete(client);
    });
    return true;
  }

  addGarbage(bytes: number): void {
    this.#garbageBytes += bytes;
    if (this.#garbageBytes < GARBAGE_BYTES_MAX) return;
    this.#garbageBytes = 0;
    this.ports.collectYoungGarbage();
  }

  /**
   * Returns whether a read may cache this many more bytes of pairs. The cache only saves time, so it must never be the
   * reason why other clients get backpressure.
   */
  hasRoomToKeep(bytes: number): boolean {
    const { budget } = this.ports;
    const bytesMax = Math.min(KEPT_BYTES_TOTAL_MAX, budget.limitBytes / 4);
    return this.keptBytes + bytes <= bytesMax && !budget.isTight;
  }

  /**
   * Returns whether a read at this revision must be aborted so that compaction can proceed. The time limit applies per
   * compaction, not per read. Otherwise a series of slow readers, each starting before the next compaction is
   * scheduled, could block compaction forever. A store that is out of space accepts no writes until it is compacted, so
   * in that case the read is aborted immediately.
   */
  isOverdue(revision: number): boolean {
    const { store, clock } = this.ports;
    if (revision >= store.compactRevision) return false;
    if (this.ports.isOutOfSpace()) return true;
    const finished = store.finishedCompactRevision;
    const nowMs = clock.monotonicMs();
    if (this.#heldBack?.finished !== finished) this.#heldBack = { finished, sinceMs: nowMs };
    return nowMs - this.#heldBack.sinceMs >= COMPACTION_HOLD_MS_MAX;
  }
}
