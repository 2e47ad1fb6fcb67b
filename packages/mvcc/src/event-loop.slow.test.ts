/**
 * Goal: long background work never blocks the event loop for long. Method: count what SQLite writes in each event-loop
 * iteration, because a measured time would depend more on the machine than on the store.
 */
import { expect, it } from 'vitest';
import { bytes, key, NO_LEASE, request, scratch } from '../test/scratch.js';
import { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
import { MvccStore } from './store.js';

const { path } = scratch();
const keys = 20_000;
const writtenBytesMax = 3 * 1024 * 1024;

function write(store: MvccStore, numbers: readonly number[]): void {
  for (let from = 0; from < numbers.length; from += 100) {
    const txn = store.begin();
    for (const n of numbers.slice(from, from + 100)) {
      request(txn, () => txn.put(key(`key-${n}`), bytes(`${n}`.padEnd(300, '.')), NO_LEASE));
    }
    txn.end();
  }
}

it('a compaction and a defragmentation write little in each of their turns', async () => {
  // A writer thread writes earlier slices at its own pace, and those bytes would count for the slice that happens to run then.
  const backend = await SqliteBackend.open(path(), { threadBytesMin: Infinity });
  await using store = await MvccStore.open(backend);
  const all = Array.from({ length: keys }, (_, n) => n);
  write(store, all);
  // First make every fifth record obsolete, so that pages are rewritten instead of freed. Then do the same for all the
  // others.
  const fifth = all.filter((n) => n % 5 === 0);
  const rest = all.filter((n) => n % 5 !== 0);
  for (const numbers of [fifth, rest]) {
    write(store, numbers);
    const txn = store.begin();
    txn.compact(store.revision);
    txn.end();
    await store.checkpoint();
    let longest = 0;
    for (const work of [() => store.compactSlice(), () => store.reclaimSlice()]) {
      for (let progress = 'more'; progress === 'more';) {
        const before = store.size().logBytes;
        progress = work();
        longest = Math.max(longest, store.size().logBytes - before);
      }
    }
    expect(longest).toBeGreaterThan(0);
    expect(longest).toBeLessThan(writtenBytesMax);
  }
});
