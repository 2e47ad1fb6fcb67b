/**
 * Decides when a member makes room, and which history is protected from that. `findRoom` decides how much goes. Neither reads a clock.
 *
 * It notes the store's revision at regular times. A revision that this member had applied by some time was committed by then, so
 * compacting at the revision noted one protected age ago removes only versions that were replaced at least that long ago. That holds
 * on a lagging member too, and it needs no agreement between clocks. A member that has just started knows the age of nothing, and waits.
 */
import type { Steps } from '@kv/mvcc';
import { findRoom, WORTHWHILE_PART_MIN, type MeasuredStore } from '../../tasks/compaction/room.js';

/** An early policy compacts old history from this part of the quota on. */
const NEAR_PART = 0.7;
/**
 * A member has room again when it is below this part of the levels at which it refuses writes, on disk and in memory.
 * Every policy compacts from here on, or an alarm could stay although old history takes the room.
 */
export const LOWER_MARK = 0.9;
/** Between half of the quota and `NEAR_PART`, an early policy compacts if the quota would be reached within this time. */
const BURST_MS = 60_000;
const BURST_PART = 0.5;
/** The most that the store may exceed its quota by while a compaction is about to make room. */
export const ALLOWANCE_PART_MAX = 0.1;
/** The estimated size of a stored version beyond its key and value. */
const RECORD_OVERHEAD_BYTES = 64;
const MARKS_PER_AGE = 100;
const SEARCHES_PER_AGE = 10;
const REST_MS_MAX = 30_000;

export interface StoreObservation {
  /** A monotonic time. */
  readonly nowMs: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** Whether the records of the last compaction are still being removed. */
  readonly isCompacting: boolean;
  /** The bytes of keys and values that were put. It only rises. */
  readonly putBytes: number;
  readonly usedBytes: number;
  /** The memory in use, as a part of the level at which the member refuses writes. */
  readonly memoryPart: number;
  /** Whether a member has raised NOSPACE, which clears below `LOWER_MARK`. */
  readonly hasAlarm: boolean;
  /** Whether the owner cannot act on a decision now, for example because it is still carrying out the last one. */
  readonly isBusy: boolean;
}

export interface Decision {
  /** The revision at which to compact now, if any. */
  readonly compactAt?: number;
  /** The steps that find that revision, if a compaction would help. */
  readonly search?: Steps<number | undefined>;
  /**
   * The estimated size of the unprotected history that is not removed yet. It does not count towards the quota, so that a write is not
   * refused merely because a compaction takes time.
   */
  readonly allowanceBytes: number;
}

interface Mark {
  readonly atMs: number;
  readonly revision: number;
  readonly writtenBytes: number;
}

export class CompactionPolicy {
  /** The owner updates it, because the default of a follower's quota can grow. */
  quotaBytes: number;
  readonly #store: MeasuredStore;
  readonly #protectedMs: number;
  readonly #isEarly: boolean;
  /** Oldest first, over twice the protected age. */
  #marks: Mark[] = [];
  #compactRevision = -1;
  #begunAtMs = -Infinity;
  #restsUntilMs = -Infinity;
  #wasCompacting = false;
  /** The last compaction that was asked for because memory was short. */
  #forMemory: Pick<Mark, 'atMs' | 'revision'> = { atMs: -Infinity, revision: 0 };
  /** When the last search began, and what it depended on. */
  #searched = { atMs: -Infinity, writtenBytes: -Infinity, inputs: '' };
  /** The size of the unprotected history, and how much had been written by its end. History that was never measured has any size. */
  #old = { bytes: Infinity, writtenBytes: 0 };

  /** `quotaBytes` is Infinity if there is no quota. Unless `isEarly` is set, history stays until writes are about to fail. */
  constructor(store: MeasuredStore, quotaBytes: number, protectedMs: number, isEarly: boolean) {
    this.#store = store;
    this.#isEarly = isEarly;
    this.quotaBytes = quotaBytes;
    this.#protectedMs = protectedMs;
  }

  observe(now: StoreObservation): Decision {
    const writtenBytes = now.putBytes + RECORD_OVERHEAD_BYTES * now.revision;
    this.#mark({ atMs: now.nowMs, revision: now.revision, writtenBytes });
    this.#followCompactions(now);
    const at = this.#marks.findLastIndex(({ atMs }) => now.nowMs - atMs >= this.#protectedMs);
    const target = this.#marks[at];
    const allowanceMax = ALLOWANCE_PART_MAX * this.quotaBytes;
    if (target === undefined) return { allowanceBytes: now.isCompacting ? allowanceMax : 0 };
    const canCompact = target.revision > Math.max(1, now.compactRevision);
    if (!canCompact && !now.isCompacting)
      this.#old = { bytes: 0, writtenBytes: target.writtenBytes };
    // What was written before the next two marks has lost its protection, or will have by the next observation.
    const soonBytes = this.#marks[at + 2]?.writtenBytes ?? writtenBytes;
    const oldBytes = this.#old.bytes + Math.max(0, soonBytes - this.#old.writtenBytes);
    const allowanceBytes = Math.min(oldBytes, allowanceMax);
    // A new compaction makes every member scan from its oldest record again. The rest lets a slower member finish the previous one.
    const rests = now.nowMs < this.#restsUntilMs && now.usedBytes < this.quotaBytes;
    if (!canCompact || now.isCompacting || now.isBusy || rests) return { allowanceBytes };
    if (this.#isMemoryDue(now, target)) return { allowanceBytes, compactAt: target.revision };
    const markBytes = this.#markBytes(now, target, writtenBytes);
    if (now.usedBytes < markBytes || !this.#isSearchDue(now, target, writtenBytes)) {
      return { allowanceBytes };
    }
    return { allowanceBytes, search: this.#search(now, target, markBytes) };
  }

  /** Lets the next observation search again, although nothing has changed. Call it if a search or its compaction has failed. */
  retry(): void {
    this.#searched = { atMs: -Infinity, writtenBytes: -Infinity, inputs: '' };
  }

  *#search(now: StoreObservation, target: Mark, markBytes: number): Steps<number | undefined> {
    const { compactAt, oldBytes } = yield* findRoom(this.#store, target.revision, {
      usedBytes: now.usedBytes,
      markBytes,
      limitBytes: this.quotaBytes,
      resumeBytes: now.hasAlarm ? LOWER_MARK * this.quotaBytes : undefined,
    });
    this.#old = { bytes: oldBytes, writtenBytes: target.writtenBytes };
    // If another member has compacted meanwhile, the size of the store is outdated.
    return this.#store.compactRevision === now.compactRevision ? compactAt : undefined;
  }

  /** Memory does not follow the size of the history, so all of it goes that is not protected, once per protected age. */
  #isMemoryDue({ nowMs, memoryPart, compactRevision }: StoreObservation, target: Mark): boolean {
    const { atMs, revision } = this.#forMemory;
    const hasCompacted = nowMs - atMs < this.#protectedMs && compactRevision >= revision;
    if (memoryPart < LOWER_MARK || hasCompacted) return false;
    this.#forMemory = { atMs: nowMs, revision: target.revision };
    return true;
  }

  #markBytes({ nowMs }: StoreObservation, target: Mark, writtenBytes: number): number {
    const { quotaBytes } = this;
    if (!this.#isEarly) return LOWER_MARK * quotaBytes;
    const recent = this.#marks.at(-2) ?? target;
    const bytesPerMs = (writtenBytes - recent.writtenBytes) / Math.max(1, nowMs - recent.atMs);
    const burstMark = Math.max(BURST_PART * quotaBytes, quotaBytes - bytesPerMs * BURST_MS);
    return Math.min(NEAR_PART * quotaBytes, burstMark);
  }

  /** A search visits the whole key index. A deletion frees much more than it writes, so time makes a search due too. */
  #isSearchDue(now: StoreObservation, target: Mark, writtenBytes: number): boolean {
    const last = this.#searched;
    const inputs = [now.revision, target.revision, now.compactRevision, now.hasAlarm].join();
    const isDue =
      now.nowMs - last.atMs >= this.#protectedMs / SEARCHES_PER_AGE ||
      writtenBytes - last.writtenBytes >= (WORTHWHILE_PART_MIN * this.quotaBytes) / 2;
    if (!isDue || inputs === last.inputs) return false;
    this.#searched = { atMs: now.nowMs, writtenBytes, inputs };
    return true;
  }

  #mark(mark: Mark): void {
    // The revision falls only if the store was replaced by one with another history, to which the marks do not apply.
    if (mark.revision < (this.#marks.at(-1)?.revision ?? 0)) this.#marks = [];
    const lastMs = this.#marks.at(-1)?.atMs ?? -Infinity;
    if (mark.atMs - lastMs < this.#protectedMs / MARKS_PER_AGE) return;
    this.#marks.push(mark);
    if (this.#marks.length > 2 * MARKS_PER_AGE) this.#marks.shift();
  }

  /** Follows all compactions, also those of other members and of clients. */
  #followCompactions({ nowMs, compactRevision, isCompacting }: StoreObservation): void {
    if (compactRevision !== this.#compactRevision) {
      this.#compactRevision = compactRevision;
      this.#begunAtMs = nowMs;
    }
    if (this.#wasCompacting && !isCompacting) {
      this.#restsUntilMs = nowMs + Math.min(nowMs - this.#begunAtMs, REST_MS_MAX);
    }
    this.#wasCompacting = isCompacting;
  }
}
