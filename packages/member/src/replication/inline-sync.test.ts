import { describe, expect, it } from 'vitest';
import {
  BATCH_SYNC_MS,
  INLINE_BYTES_MAX,
  INLINE_ENTRIES_MAX,
  InlineSyncs,
  QUICK_SYNC_MS,
  QUICK_SYNCS_MIN,
} from './inline-sync.js';

const bytes = 300;

/** Returns an `InlineSyncs` that has observed `count` syncs of this duration in the thread pool. */
function afterQuick(count: number, tookMs = QUICK_SYNC_MS): InlineSyncs {
  const syncs = new InlineSyncs();
  for (let i = 0; i < count; i++) syncs.observe(tookMs, false);
  return syncs;
}

describe('syncs on the thread of the loop', () => {
  it('begin once the disk has been quick for long enough', () => {
    expect(afterQuick(0).allow(1, bytes)).toBe(false);
    expect(afterQuick(QUICK_SYNCS_MIN - 1).allow(1, bytes)).toBe(false);
    expect(afterQuick(QUICK_SYNCS_MIN).allow(1, bytes)).toBe(true);
  });

  it('are for what is small, or for a vote', () => {
    const syncs = afterQuick(QUICK_SYNCS_MIN, 0.1);
    expect(syncs.allow(0, 0)).toBe(true);
    expect(syncs.allow(1, INLINE_BYTES_MAX)).toBe(true);
    expect(syncs.allow(2, INLINE_BYTES_MAX + 1)).toBe(false);
    expect(syncs.allow(INLINE_ENTRIES_MAX, bytes)).toBe(true);
    expect(syncs.allow(INLINE_ENTRIES_MAX + 1, bytes)).toBe(false);
  });

  it('are for several entries only while they take next to no time on average', () => {
    const syncs = afterQuick(QUICK_SYNCS_MIN, BATCH_SYNC_MS + 0.1);
    expect(syncs.allow(2, bytes)).toBe(false);
    // The measured time of a sync in the thread pool includes scheduling delays, so the shortest such time is the best
    // estimate of the disk's speed.
    syncs.observe(BATCH_SYNC_MS / 2, false);
    expect(syncs.allow(2, bytes)).toBe(true);
    syncs.observe(2 * BATCH_SYNC_MS, true);
    expect(syncs.allow(2, bytes)).toBe(true);
    for (let i = 0; i < 8; i++) syncs.observe(2 * BATCH_SYNC_MS, true);
    expect(syncs.allow(2, bytes)).toBe(false);
    expect(syncs.allow(1, bytes)).toBe(true);
  });

  it('are for a slower disk too while they are rare, until one is slow or they become frequent', () => {
    const rare = (): InlineSyncs => {
      const syncs = new InlineSyncs();
      for (let i = 0; i < 50; i++) syncs.observe(4, false, 60_000);
      return syncs;
    };
    expect([rare().allow(8, bytes), rare().allow(9, bytes)]).toEqual([true, false]);
    const slowed = rare();
    slowed.observe(11, true, 60_000);
    expect(slowed.allow(1, bytes)).toBe(false);
    const busy = rare();
    for (let i = 0; i < 10; i++) busy.observe(4, true, 5);
    expect(busy.allow(1, bytes)).toBe(false);
  });

  it('end with the first slow one, and begin again only after as many quick ones', () => {
    const syncs = afterQuick(10 * QUICK_SYNCS_MIN);
    syncs.observe(QUICK_SYNC_MS + 0.1, true);
    for (let i = 0; i < QUICK_SYNCS_MIN; i++) {
      expect(syncs.allow(1, bytes)).toBe(false);
      syncs.observe(0.1, false);
    }
    expect(syncs.allow(1, bytes)).toBe(true);
  });
});
