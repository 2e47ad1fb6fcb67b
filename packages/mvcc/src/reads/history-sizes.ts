/** Estimates how much space a compaction would free, from the key index alone. */
import type { Steps } from '../api/work-meter.js';
import type { StoreCore } from '../core/store-core.js';
import type { Key } from '../model.js';

/** The most records that one step visits. That takes about half a millisecond. */
const STEP_RECORDS_MAX = 5000;
/** The estimated size of a stored record beyond its encoded KeyValue. */
const RECORD_OVERHEAD_BYTES = 40;

/** The last record that a step has visited. `replacedAt` is its revision, which has replaced the next older record of its key. */
interface Position {
  readonly key: Key;
  readonly seq: number;
  readonly replacedAt: number;
}

export function* measureHistory(core: StoreCore, revisions: readonly number[]): Steps<number[]> {
  const freed = new Float64Array(revisions.length + 1);
  const step = (from: Position | undefined): Position | undefined => {
    core.guard();
    const { index, large } = core;
    let visits = 0;
    let at: Position | undefined;
    index.walk(from?.key ?? ('' as Key), undefined, (entry) => {
      const isResumed = visits === 0 && index.key(entry) === from?.key;
      let replacedAt = isResumed ? from.replacedAt : undefined;
      index.forEachRecordBelow(entry, isResumed ? from.seq : Infinity, (main, signedSeq, bytes) => {
        const seq = Math.abs(signedSeq);
        // A tombstone at exactly the compact revision stays.
        const freedAt = signedSeq < 0 ? main + 1 : replacedAt;
        if (freedAt !== undefined) {
          const position = firstAtLeast(revisions, freedAt);
          const size = large.bytesOf(seq) ?? (bytes || index.keyLength(entry));
          freed[position] = (freed[position] ?? 0) + size + RECORD_OVERHEAD_BYTES;
        }
        replacedAt = main;
        if (++visits >= STEP_RECORDS_MAX) at = { key: index.key(entry), seq, replacedAt };
        return visits < STEP_RECORDS_MAX;
      });
      return visits < STEP_RECORDS_MAX;
    });
    return at;
  };
  for (let at = step(undefined); at !== undefined; at = step(at)) yield;
  let sum = 0;
  return revisions.map((_, position) => (sum += freed[position] ?? 0));
}

/** Returns the length of the list if all its numbers are lower. */
function firstAtLeast(ascending: readonly number[], value: number): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((ascending[middle] ?? 0) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
