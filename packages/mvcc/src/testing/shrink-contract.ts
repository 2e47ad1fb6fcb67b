/** A seeded test of `MvccStore.shrink` for any backend with files. */
import { deepStrictEqual, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { WriteTxn } from '../api/api.js';
import type { Key, LeaseId } from '../model.js';
import { MvccStore } from '../store.js';
import type { BackendHarness } from './backend-harness.js';
import { MemoryBackend } from './memory-backend.js';

const KEYS = 1500;
const CRASHES = 5;
const NO_LEASE = 0n as LeaseId;

/** Returns incompressible bytes that depend only on `name`. */
const noise = (name: string, bytes: number): Buffer =>
  createHash('shake128', { outputLength: bytes }).update(name).digest();

/**
 * Deletes most of a store, and crashes it several times while it shrinks beside writes. Each survivor must have all that was durable, and
 * must equal a store in memory once the rest is replayed. In the end, the files must be small.
 */
export async function shrinkThroughCrashes(harness: BackendHarness, seed: number): Promise<void> {
  let draws = 0;
  const random = (bound: number): number => noise(`${seed}/${draws++}`, 4).readUInt32LE() % bound;
  const log: ((txn: WriteTxn) => void)[] = [];
  const put = (name: string): void => {
    // Some values fit into a page, and others need overflow pages or blob files.
    const value = noise(`${name}/${draws}`, random(3) === 0 ? random(300) : random(16_000));
    log.push((txn) => void txn.put(name as Key, value, NO_LEASE));
  };
  const replay = (target: MvccStore): void => {
    for (let { index } = target.consistentIndex; index < log.length; index++) {
      const txn = target.begin();
      txn.beginRequest();
      log[index]?.(txn);
      txn.endRequest();
      txn.setConsistentIndex({ index: index + 1, term: 1 });
      txn.end();
    }
  };
  await using model = await MvccStore.open(new MemoryBackend());
  let backend = await harness.open();
  const options = { limits: { commitBatchesMax: 8 } };
  let store = await MvccStore.open(backend, options);
  for (let n = 0; n < KEYS; n++) put(`${random(50) === 0 ? 'kept' : 'gone'}/${n}`);
  log.push(
    (txn) => void txn.deleteRange({ type: 'range', start: 'gone/' as Key, end: 'gone0' as Key }),
  );
  put('kept/last');
  for (const each of [model, store]) {
    replay(each);
    await each.checkpoint();
    const txn = each.begin();
    txn.compact(each.revision);
    txn.end();
    while (each.compactSlice() === 'more');
  }
  let durable = (await store.checkpoint()).index;
  for (let crash = 0; crash <= CRASHES; crash++) {
    let steps = crash < CRASHES ? 1 + random(12) : Infinity;
    for await (const _ of store.shrink()) {
      if (random(3) === 0) put(`kept/${random(KEYS)}`);
      replay(store);
      if (random(8) === 0) durable = (await store.checkpoint()).index;
      if (--steps === 0) break;
      await nextTurn();
    }
    if (crash === CRASHES) ok(backend.hasLargeLog?.() !== true, 'the write-ahead log is short');
    backend = await harness.crash(backend);
    store = await MvccStore.open(backend, options);
    ok(store.consistentIndex.index >= durable, `seed ${seed}: entry ${durable} was durable`);
    for (const each of [model, store]) replay(each);
    deepStrictEqual(
      [store.verify(), pairsOf(store)],
      [[], pairsOf(model)],
      `seed ${seed}, crash ${crash}`,
    );
  }
  const [fileBytes, liveBytes] = [store.fileBytes(), model.size().bytes];
  await store.close();
  ok(
    fileBytes < 2 * liveBytes + 1024 * 1024,
    `seed ${seed}: ${fileBytes} bytes of files hold ${liveBytes}`,
  );
}

function pairsOf(store: MvccStore): string[] {
  const cursor = store.readNewest().cursor({ type: 'all' }, { keysOnly: false });
  const pairs: string[] = [];
  while (!cursor.done)
    for (const { encoded } of cursor.next(1000))
      pairs.push(createHash('sha256').update(encoded).digest('hex'));
  return pairs;
}
