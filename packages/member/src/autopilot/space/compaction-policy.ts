/**
 * Decides when a member compacts to make room, and up to which revision. It is a pure function of what it has observed, and reads no clock.
 *
 * It notes the store's revision at regular times. A revision that this member had applied by some time was committed by then, so
 * compacting at the revision noted one protected age ago removes only versions that were replaced at least that long ago. That holds
 * on a lagging member too, and it needs no agreement between clocks. A member that has just started knows the age of nothing, and waits.
 */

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
/** A compaction reads the whole store, so it should free this part of the quota, or a quarter of the remaining room. */
const WORTHWHILE_PART = 0.05;
/** The most that the store may exceed its quota by while a compaction is about to make room. */
export const ALLOWANCE_PART_MAX = 0.1;
/** The estimated size of a stored version beyond its key and value. */
const RECORD_OVERHEAD_BYTES = 64;
const MARKS_PER_AGE = 100;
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
}

export interface Decision {
  /** The revision at which to compact now, if any. */
  readonly compactAt: number | undefined;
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
  readonly #protectedMs: number;
  readonly #isEarly: boolean;
  /** Oldest first, over twice the protected age. */
  #marks: Mark[] = [];
  #compactRevision = -1;
  /** The bytes written up to the last compaction that was begun, and that was finished. History from before the start has any size. */
  #begunBytes = -Infinity;
  #finishedBytes = -Infinity;
  #begunAtMs = -Infinity;
  #restsUntilMs = -Infinity;
  #wasCompacting = false;

  /** `quotaBytes` is Infinity if there is no quota. Unless `isEarly` is set, history stays until writes are about to fail. */
  constructor(quotaBytes: number, protectedMs: number, isEarly: boolean) {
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
    if (target === undefined) {
      return { compactAt: undefined, allowanceBytes: now.isCompacting ? allowanceMax : 0 };
    }
    // What was written before the next two marks has lost its protection, or will have by the next observation.
    const soonBytes = this.#marks[at + 2]?.writtenBytes ?? writtenBytes;
    const canCompact = target.revision > Math.max(1, now.compactRevision);
    const isSettled = !canCompact && !now.isCompacting && this.#finishedBytes === -Infinity;
    const pendingBytes = isSettled ? 0 : Math.max(0, soonBytes - this.#finishedBytes);
    const isDue = canCompact && !now.isCompacting && this.#isDue(now, target, writtenBytes);
    return {
      compactAt: isDue ? target.revision : undefined,
      allowanceBytes: Math.min(pendingBytes, allowanceMax),
    };
  }

  #isDue(now: StoreObservation, target: Mark, writtenBytes: number): boolean {
    const quotaBytes = this.quotaBytes;
    const roomBytes = quotaBytes - now.usedBytes;
    // A new compaction makes every member scan from its oldest record again. The rest lets a slower member finish the previous one.
    if (now.nowMs < this.#restsUntilMs && roomBytes > 0) return false;
    const isStale = now.nowMs - this.#begunAtMs >= this.#protectedMs;
    if (now.memoryPart >= LOWER_MARK && isStale) return true;
    if (now.usedBytes < (this.#isEarly ? BURST_PART : LOWER_MARK) * quotaBytes) return false;
    if (now.usedBytes < NEAR_PART * quotaBytes) {
      const recent = this.#marks.at(-2) ?? target;
      const bytesPerMs =
        (writtenBytes - recent.writtenBytes) / Math.max(1, now.nowMs - recent.atMs);
      if (bytesPerMs * BURST_MS < roomBytes) return false;
    }
    // A deletion frees much more than it writes, so a compaction is also due once per protected age.
    const freedBytes = target.writtenBytes - this.#finishedBytes;
    return isStale || freedBytes >= Math.min(WORTHWHILE_PART * quotaBytes, roomBytes / 4);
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
      const mark = this.#marks.findLast(({ revision }) => revision <= compactRevision);
      this.#begunBytes = mark?.writtenBytes ?? this.#begunBytes;
    }
    if (!isCompacting) this.#finishedBytes = this.#begunBytes;
    if (this.#wasCompacting && !isCompacting) {
      this.#restsUntilMs = nowMs + Math.min(nowMs - this.#begunAtMs, REST_MS_MAX);
    }
    this.#wasCompacting = isCompacting;
  }
}
