/**
 * Runs one read in steps, no faster than its client receives the response. It owns the pinned revisions and the memory
 * that the read holds between steps, and releases them however the read ends.
 */
import type { Timer } from '@kv/base';
import type { BudgetAccount } from '@kv/load';
import { WorkMeter } from '@kv/mvcc';
import type { FixedView, Pin, Steps } from '@kv/mvcc';
import type { ReaderMemory } from '@kv/mvcc/internal';
import { RpcCode, RpcError } from '@kv/rpc';
import type { UnaryCall } from '@kv/rpc';
import {
  COMPACTION_HOLD_MS_MAX,
  KEPT_BYTES_MAX,
  PART_BYTES_MAX,
  READER_STALL_MS,
  READER_STALL_MS_MAX,
  STEP_US,
} from '../../ports/request-limits.js';
import { isReplaced, rpcErrorOf } from '../../pipeline/status.js';
import { ROOM_WAIT_MS, type LongReadPorts, type SharedReadLimits } from './shared-read-limits.js';

type Call = Pick<UnaryCall, 'metadata' | 'peer' | 'cancelled' | 'onCancel' | 'fail'>;

/**
 * A read may always cache and reserve this many bytes, so that small reads still work while the memory budget is nearly
 * used up.
 */
const SMALL_BYTES = 16 * 1024;
/** The estimated memory of a read's own objects, without any key-value pairs. */
const READ_OVERHEAD_BYTES = 2048;
/** How often a read that waits for room checks whether it may continue without. */
const ROOM_CHECK_MS = ROOM_WAIT_MS / 4;
/** The memory budget is ample while less than this part of it is used. */
const AMPLE_PART = 1 / 4;
/** How often a read that is blocked on a slow client checks whether it must be aborted. */
const STALL_CHECK_MS = 1000;

/**
 * Fails a call after the store has thrown. Both errors have the code UNAVAILABLE, so they are safe for a committed write. Unless a snapshot
 * merely replaced the store, the member must stop, because it cannot read its data.
 */
export function failAfterStoreError(call: Call, error: unknown, ports: LongReadPorts): void {
  const wasReplaced = isReplaced(error);
  call.fail(rpcErrorOf(wasReplaced ? 'leaderChanged' : 'stopped'));
  if (!wasReplaced) ports.onError(error);
}

export class LongRead implements ReaderMemory {
  readonly meter: WorkMeter = new WorkMeter();
  readonly keptBytesMax: number = KEPT_BYTES_MAX;
  readonly listBytesMin: number;
  readonly #limits: SharedReadLimits;
  readonly #call: Call;
  readonly #isCommitted: boolean;
  #steps: Steps<void> | undefined;
  #onCancel: (() => void) | undefined;
  #pins: Pin[] = [];
  #pinnedRevision = Infinity;
  #account: BudgetAccount | undefined;
  #heldBytes = READ_OVERHEAD_BYTES;
  #keptBytes = 0;
  #reservedBytes = 0;
  #waitsFor: 'client' | 'room' | undefined;
  #timer: Timer | undefined;
  #stopWaitingForRoom: (() => void) | undefined;
  #isRunning = false;
  #hasPaused = false;
  #hasEnded = false;

  /** Set `isCommitted` if this read builds the response to a write that has already been applied. */
  constructor(limits: SharedReadLimits, call: Call, isCommitted = false) {
    this.#limits = limits;
    this.#call = call;
    this.#isCommitted = isCommitted;
    // The response to a write cannot be requested again. Once its pairs are kept, neither a compaction nor a snapshot can abort it.
    this.listBytesMin = isCommitted ? Infinity : PART_BYTES_MAX;
  }

  get isBudgetTight(): boolean {
    return this.#limits.ports.budget.isTightForResponses;
  }

  get isBudgetAmple(): boolean {
    const { budget } = this.#limits.ports;
    return budget.usedBytes < AMPLE_PART * budget.limitBytes && !this.isBudgetTight;
  }

  /**
   * Pins the revision of this view of the store, so that compaction keeps its records until the read ends. A pin also
   * protects all later revisions.
   */
  pin(view: FixedView): void {
    if (view.revision >= this.#pinnedRevision) return;
    this.#pins.push(view.pin());
    this.#pinnedRevision = view.revision;
  }

  /**
   * Releases the pinned revisions, so that compaction can proceed. Call it once the read needs nothing more from the
   * store.
   */
  unpin(): void {
    for (const pin of this.#pins) pin.release();
    this.#pins = [];
    this.#pinnedRevision = Infinity;
  }

  /**
   * Adds memory that this read has already allocated to its count for the memory budget. A negative number releases
   * memory.
   */
  hold(bytes: number): void {
    this.#heldBytes += bytes;
  }

  keep(bytes: number): boolean {
    const total = this.#keptBytes + bytes;
    if (total > SMALL_BYTES && (total > KEPT_BYTES_MAX || !this.#limits.hasRoomToKeep(bytes))) {
      return false;
    }
    this.#keptBytes = total;
    this.#limits.keptBytes += bytes;
    return true;
  }

  drop(bytes: number): void {
    this.#keptBytes -= bytes;
    this.#limits.keptBytes -= bytes;
  }

  addGarbage(bytes: number): void {
    this.#limits.addGarbage(bytes);
  }

  reserve(bytes: number): boolean {
    this.#reservedBytes += bytes;
    if (this.#reservedBytes > SMALL_BYTES) return this.#openAccount().reserve(bytes);
    this.hold(bytes);
    return true;
  }

  /**
   * Starts the read. `steps` must respond to the call or fail it. `onCancel` is called if the client cancels before
   * that.
   */
  run(steps: Steps<void>, onCancel?: () => void): void {
    this.#steps = steps;
    this.#onCancel = onCancel;
    if (!this.#isCommitted) this.#step();
    else if (this.#limits.mayStartAtOnce) {
      this.#step();
      this.#limits.startedAtOnce(STEP_US - this.meter.leftUs);
    } else this.#pause();
  }

  /** Makes the read pause at its next `yield` until `drained` is called. */
  waitForClient(): void {
    this.#waitsFor = 'client';
  }

  /**
   * Waits until the memory budget has room. All waiting reads wake up together, and the first ones may use the room up, so each checks again.
   * After `ROOM_WAIT_MS` the read may continue without room, so that clients that keep the budget nearly full cannot starve it.
   */
  *whenRoom(): Steps<void> {
    const { clock } = this.#limits.ports;
    const sinceMs = clock.monotonicMs();
    while (this.isBudgetTight) {
      const isOverdue = clock.monotonicMs() - sinceMs >= ROOM_WAIT_MS;
      if (isOverdue && this.#limits.takeTurnWithoutRoom(this.#call.peer.address)) return;
      this.#waitsFor = 'room';
      yield;
    }
  }

  /** Resumes a read that waits for its client. Call it when the client has received the data written so far. */
  drained(): void {
    if (this.#waitsFor === 'client') this.#continue();
  }

  /**
   * Fails the call and ends the read. An error such as RESOURCE_EXHAUSTED tells a client that nothing has changed,
   * which is false for a committed write. That client gets UNAVAILABLE instead of `code`: etcd's clients treat it as an
   * unknown outcome and do not repeat the write.
   */
  fail(code: RpcCode, message: string): void {
    const reason = message.replace(/^etcdserver: /, '');
    this.#call.fail(
      this.#isCommitted
        ? new RpcError(
            RpcCode.unavailable,
            `etcdserver: the request was applied, but its response was abandoned: ${reason}`,
          )
        : new RpcError(code, message),
    );
    this.#end();
  }

  readonly #step = (): void => {
    if (this.#hasEnded) return;
    if (this.#hasPaused && this.#abandonIfOverdue()) return;
    this.meter.refill(STEP_US);
    if (this.#advance()) this.#pause();
    else this.#end();
  };

  /** Runs one step, and returns whether more steps remain. */
  #advance(): boolean {
    this.#isRunning = true;
    try {
      return this.#steps?.next().done === false && !this.#hasEnded;
    } catch (error) {
      failAfterStoreError(this.#call, error, this.#limits.ports);
      return false;
    } finally {
      this.#isRunning = false;
    }
  }

  #pause(): void {
    const { scheduler, clock, budget } = this.#limits.ports;
    if (this.#call.cancelled) {
      this.#end();
      return;
    }
    if (!this.#hasPaused) {
      this.#hasPaused = true;
      this.#call.onCancel(() => {
        this.#onCancel?.();
        this.#end();
      });
    }
    const account = this.#openAccount();
    account.hold(this.#heldBytes + this.#keptBytes);
    account.progress();
    if (this.#waitsFor === 'client') {
      let waitedMs = 0;
      this.#timer = clock.every(STALL_CHECK_MS, () => {
        this.#checkStall((waitedMs += STALL_CHECK_MS));
      });
    } else if (this.#waitsFor === 'room') {
      const proceed = (): void => {
        this.#continue();
      };
      this.#timer = clock.after(ROOM_CHECK_MS, proceed);
      this.#stopWaitingForRoom = budget.whenRoomForResponses(proceed);
    } else scheduler.step(this.#call, this.#step);
  }

  #checkStall(waitedMs: number): void {
    if (this.#abandonIfOverdue()) return;
    const { store, budget } = this.#limits.ports;
    const isInTheWay = budget.isTight || this.#pinnedRevision < store.compactRevision;
    if (waitedMs < (isInTheWay ? READER_STALL_MS : READER_STALL_MS_MAX)) return;
    this.#abandon(`the client has read nothing, or very little, for ${waitedMs / 1000} s`);
  }

  #abandonIfOverdue(): boolean {
    if (!this.#limits.isOverdue(this.#pinnedRevision)) return false;
    this.#abandon(
      this.#limits.ports.isOutOfSpace()
        ? 'this read has held back compaction while the store is out of space; retry it'
        : `slow readers have held back compaction for ${COMPACTION_HOLD_MS_MAX / 1000} s; read faster or use a limit`,
    );
    return true;
  }

  #continue(): void {
    this.#stopWaiting();
    this.#limits.ports.scheduler.step(this.#call, this.#step);
  }

  #stopWaiting(): void {
    this.#waitsFor = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#stopWaitingForRoom?.();
    this.#stopWaitingForRoom = undefined;
  }

  #openAccount(): BudgetAccount {
    return (this.#account ??= this.#limits.ports.budget.open({
      client: this.#call.peer.address,
      what: 'a read in progress',
      shed: () => {
        this.fail(RpcCode.unavailable, 'etcdserver: the member is short of memory for responses');
      },
    }));
  }

  #abandon(reason: string): void {
    this.#limits.ports.logger.log('warn', 'abandoned a response', {
      remote: this.#call.peer.address,
      reason,
    });
    this.fail(RpcCode.unavailable, `etcdserver: ${reason}`);
  }

  #end(): void {
    this.#hasEnded = true;
    // A step that is still running may pin more revisions and cache more pairs. Release nothing yet: `#step` calls this
    // method again when the step returns.
    if (this.#isRunning) return;
    this.#stopWaiting();
    this.#steps = undefined;
    this.unpin();
    this.drop(this.#keptBytes);
    this.#account?.close();
  }
}
