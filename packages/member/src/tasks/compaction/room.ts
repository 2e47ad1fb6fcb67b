/**
 * The one rule by which members and followers make room: discard the oldest history, only as much as is needed, and only if that helps.
 * It reads no clock, and changes nothing.
 */
import type { MvccStore, Steps } from '@kv/mvcc';

/** A compaction leads this part of the limit below the mark, so that the next one is not due at once. */
const MARGIN_PART = 0.05;
/** History keeps this part of the space that the current keys leave. It is above a half, because sizes are estimates. */
const KEPT_PART = 0.55;
/** A compaction reads all older records, so it must free a quarter of the remaining room, within these parts of the limit. */
const WORTHWHILE_PART_MAX = 0.04;
export const WORTHWHILE_PART_MIN = 0.01;
/** One measurement divides a range of revisions into this many parts. */
const PARTS = 256;
/** A part is divided again if it has more than this part of the bytes to free. */
const PRECISION = 0.05;

export interface Space {
  readonly usedBytes: number;
  /** The size from which the store makes room. */
  readonly markBytes: number;
  /** The size that the store must not reach. */
  readonly limitBytes: number;
  /** Set while writes are refused. They resume below this size. */
  readonly resumeBytes?: number | undefined;
}

export interface Room {
  /** The revision at which to compact, or undefined if no compaction would help. */
  readonly compactAt: number | undefined;
  /** The estimated size of all history that may be discarded. */
  readonly oldBytes: number;
}

export type MeasuredStore = Pick<MvccStore, 'measureHistory'> & {
  readonly compactRevision: number;
};

/** Finds the lowest revision, up to `newest`, at which a compaction makes enough room. */
export function* findRoom(store: MeasuredStore, newest: number, space: Space): Steps<Room> {
  let from = Math.max(1, store.compactRevision);
  if (newest <= from) return { compactAt: undefined, oldBytes: 0 };
  let revisions = divide(from, newest);
  let freed = yield* store.measureHistory([...revisions, Infinity]);
  const [oldBytes = 0, historyBytes = 0] = freed.slice(-2);
  const wanted = bytesToFree(space, historyBytes, oldBytes);
  if (wanted === 0) return { compactAt: undefined, oldBytes };
  for (;;) {
    const found = freed.findIndex((bytes) => bytes >= wanted);
    // Another compaction has made the room meanwhile.
    if (found < 0) return { compactAt: undefined, oldBytes };
    const compactAt = revisions[found] ?? newest;
    from = revisions[found - 1] ?? from;
    const excess = (freed[found] ?? 0) - wanted;
    if (compactAt - from <= 1 || excess <= PRECISION * wanted) return { compactAt, oldBytes };
    revisions = divide(from, compactAt);
    freed = yield* store.measureHistory(revisions);
  }
}

function bytesToFree(space: Space, historyBytes: number, oldBytes: number): number {
  const { usedBytes, markBytes, limitBytes, resumeBytes = Infinity } = space;
  const marginBytes = MARGIN_PART * limitBytes;
  // Writes matter more than history, provided that giving it up lets them resume.
  if (usedBytes >= resumeBytes && usedBytes - oldBytes < resumeBytes) {
    return Math.min(oldBytes, usedBytes - resumeBytes + marginBytes);
  }
  const roomBytes = limitBytes - usedBytes;
  const spareBytes = historyBytes - KEPT_PART * (historyBytes + roomBytes);
  const bytes = Math.min(usedBytes - markBytes + marginBytes, spareBytes, oldBytes);
  const worthwhileBytes = Math.max(
    WORTHWHILE_PART_MIN * limitBytes,
    Math.min(roomBytes / 4, WORTHWHILE_PART_MAX * limitBytes),
  );
  return bytes >= worthwhileBytes ? bytes : 0;
}

/** Returns evenly spaced revisions above `from`, the last of which is `to`. */
function divide(from: number, to: number): readonly number[] {
  const length = Math.min(PARTS, to - from);
  return Array.from(
    { length },
    (_, n) => to - Math.floor(((length - 1 - n) * (to - from)) / length),
  );
}
