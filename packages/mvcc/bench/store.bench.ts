/**
 * A benchmark of the store alone, with one million keys of 32 bytes and values of 256 bytes. It measures loading,
 * restart, reads, hashes, compaction and memory.
 *
 *     node packages/mvcc/bench/store.bench.ts [keys]        (after a build)
 *
 * It prints the wall-clock time and the CPU time per operation, the longest step of sliced work, and the resident
 * memory. On a shared machine, only the CPU time is meaningful. The restart runs in a separate process.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MvccStore, SqliteBackend } from '../dist/index.js';
import { RangeTask } from '../dist/internal.js';
import type { Key, KeyRange, LeaseId, RangeQuery, Revision } from '../dist/index.js';

const EVERYTHING: KeyRange = { type: 'all' };
const BATCH_REQUESTS = 500;
const NO_LEASE = 0n as LeaseId;
const value = new Uint8Array(256).fill(0x41);

const wholeRange: RangeQuery = {
  range: EVERYTHING,
  limit: 0,
  sortOrder: 'none',
  sortTarget: 'key',
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

/** Returns the i-th key of a scrambled sequence. Random order is the worst case for the index. */
function keyAt(i: number): Key {
  const mixed = Math.imul(i, 0x9e37_79b1) >>> 0;
  return mixed.toString(16).padStart(32, '/registry/pods/') as Key;
}

function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6)} MB`;
}

async function measure(
  name: string,
  operations: number,
  work: () => string | undefined | Promise<string | undefined>,
): Promise<void> {
  const cpu = process.cpuUsage();
  const start = performance.now();
  const note = await work();
  const ms = performance.now() - start;
  const { user, system } = process.cpuUsage(cpu);
  const perOperation = (us: number): string => (us / operations).toFixed(2).padStart(9);
  console.log(
    name.padEnd(38),
    `${ms.toFixed(0).padStart(6)} ms`,
    `${perOperation(ms * 1000)} us/op`,
    `${perOperation(user + system)} us CPU/op`,
    megabytes(process.memoryUsage.rss()).padStart(8),
    note ?? '',
  );
}

/** Runs a sliced task to its end, and returns a note with the duration of its longest step. */
function drain(step: () => unknown): string {
  let longest = 0;
  for (let result: unknown; result === undefined;) {
    const start = performance.now();
    result = step();
    longest = Math.max(longest, performance.now() - start);
  }
  return `longest step ${longest.toFixed(1)} ms`;
}

async function load(store: MvccStore, keys: number): Promise<undefined> {
  let checkpoint: Promise<unknown> | undefined;
  for (let i = 0; i < keys; i += BATCH_REQUESTS) {
    const txn = store.begin();
    for (let j = i; j < i + BATCH_REQUESTS; j++) {
      txn.beginRequest();
      txn.put(keyAt(j), value, NO_LEASE);
      txn.endRequest();
    }
    txn.setConsistentIndex({ index: i + BATCH_REQUESTS, term: 1 });
    txn.end();
    checkpoint ??= store.checkpoint().finally(() => {
      checkpoint = undefined;
    });
    if (i % 5000 === 0) await nextTurn();
    await store.gate();
  }
  await store.checkpoint();
  return undefined;
}

async function reads(store: MvccStore, keys: number): Promise<void> {
  const view = store.readNewest();
  const samples = 100_000;
  await measure('get, any key', samples, () => {
    for (let i = 0; i < samples; i++) view.get(keyAt((i * 7919) % keys));
    return undefined;
  });
  await measure('get, a thousand keys', samples, () => {
    for (let i = 0; i < samples; i++) view.get(keyAt(i % 1000));
    return undefined;
  });
  await measure('count of a range', samples, () => {
    const range: KeyRange = { type: 'range', start: keyAt(1), end: keyAt(2) };
    for (let i = 0; i < samples; i++) view.count(range);
    return undefined;
  });
  await measure('range over all keys', keys, () => {
    const task = new RangeTask(view, wholeRange);
    return drain(() => task.step());
  });
  await measure('range over all keys, keys only', keys, () => {
    const task = new RangeTask(view, { ...wholeRange, keysOnly: true });
    return drain(() => task.step());
  });
  await measure('HashKV', keys, () => {
    const task = store.hashKv();
    return 'type' in task ? task.type : drain(() => task.step());
  });
  await measure('history of everything', keys, () => {
    const cursor = store.history({ range: EVERYTHING, from: 2 as Revision });
    return drain(() => {
      const batch = cursor.next();
      return 'type' in batch || batch.done ? batch : undefined;
    });
  });
}

async function compaction(store: MvccStore, keys: number): Promise<void> {
  const txn = store.begin();
  txn.compact(store.revision);
  txn.end();
  await measure('compaction that keeps all', keys, () =>
    drain(() => (store.compactSlice() === 'done' ? true : undefined)),
  );
}

const [database, size] = [process.argv[3], Number(process.argv[2] ?? 1_000_000)];
if (database === undefined) {
  const folder = mkdtempSync(join(tmpdir(), 'kv-mvcc-bench-'));
  const path = join(folder, 'db');
  const store = await MvccStore.open(await SqliteBackend.open(path));
  await measure(`put, batches of ${BATCH_REQUESTS}`, size, () => load(store, size));
  await measure('put, batches of 1', 10_000, () => {
    for (let i = 0; i < 10_000; i++) {
      const txn = store.begin();
      txn.beginRequest();
      txn.put(keyAt(i), value, NO_LEASE);
      txn.endRequest();
      txn.end();
    }
    return undefined;
  });
  await reads(store, size);
  console.log('size', megabytes(store.size().bytes));
  await store.close();
  console.log('--- after a restart');
  execFileSync(process.execPath, [import.meta.filename, String(size), path], { stdio: 'inherit' });
  rmSync(folder, { recursive: true });
} else {
  let opened: MvccStore | undefined;
  await measure('open', size, async () => {
    opened = await MvccStore.open(await SqliteBackend.open(database));
    return undefined;
  });
  if (opened !== undefined) {
    await reads(opened, size);
    await compaction(opened, size);
    await opened.close();
  }
}
