/**
 * Checks the checkpoints between snapshots. Goal: the database file stays current, and an idle member does no disk I/O,
 * however much it wrote before. Method: count the checkpoints of a real store; nothing else in this test syncs.
 * Promise: current
 */
import { copyFileSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { noMetrics, silentLogger } from '@kv/base';
import { MvccStore, SqliteBackend, type Key, type LeaseId } from '@kv/mvcc';
import { toIndex } from '@kv/raft';
import { nodeFileSystem } from '@kv/wal';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FakeClock } from '../testing/time/fake-clock.js';
import { Snapshotter } from './snapshotter.js';
import type { Changes, SnapshotterParts } from './snapshotter.js';

const MIB = 1024 * 1024;

let folder: string;
let clock: FakeClock;
let store: MvccStore;
let checkpoints: Promise<unknown>[];
let snapshotter: Snapshotter;
let wal: { -readonly [K in keyof SnapshotterParts['wal']]: SnapshotterParts['wal'][K] };
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'kv-snapshotter-'));
  store = await MvccStore.open(await SqliteBackend.open(join(folder, 'db')));
  checkpoints = [];
  clock = new FakeClock();
  const unused = (): never => {
    throw new Error('no snapshot is due');
  };
  wal = { saveSnapshot: unused, release: unused, purge: unused, bytesWritten: 0 };
  snapshotter = new Snapshotter(
    {
      store: {
        size: () => store.size(),
        needsCheckpoint: () => store.needsCheckpoint(),
        checkpoint: () => {
          const running = store.checkpoint();
          checkpoints.push(running);
          return running;
        },
      },
      wal,
      fileSystem: nodeFileSystem,
      snapDir: folder,
      snapshotCount: 10_000,
      maxSnapshots: 5,
      maxWals: 5,
      clock,
      logger: silentLogger,
      metrics: noMetrics,
      retention: { findCut: unused, cut: unused, isAlone: true },
      onError: (error) => {
        throw error;
      },
    },
    toIndex(0),
  );
});
afterEach(async () => {
  await snapshotter.close();
  await store.close();
  rmSync(folder, { recursive: true });
});

function write(mebibytes: number): void {
  for (let n = 0; n < mebibytes; n++) {
    const txn = store.begin();
    txn.beginRequest();
    txn.put('k' as Key, new Uint8Array(Math.min(1, mebibytes) * MIB), 0n as LeaseId);
    txn.endRequest();
    txn.end();
  }
}

/** Runs `count` ticks, and after each waits for the checkpoint that it may have started. */
async function ticks(count: number): Promise<void> {
  for (let n = 0; n < count; n++) {
    snapshotter.tick();
    await Promise.all(checkpoints);
    await new Promise(setImmediate);
  }
}

it('is moved once after a burst of writes, and then left alone', async () => {
  write(30);
  await ticks(100);
  expect(checkpoints).toHaveLength(1);
  // SQLite's write-ahead log file keeps its size after a checkpoint.
  expect(statSync(join(folder, 'db-wal')).size).toBeGreaterThan(24 * MIB);
  // A few small writes do not trigger a checkpoint either.
  write(0.25);
  await ticks(20);
  expect(checkpoints).toHaveLength(1);
  write(30);
  await ticks(20);
  expect(checkpoints).toHaveLength(2);
});

it('is not asked for again and again while a reader keeps it from being moved', async () => {
  const size = vi.spyOn(store, 'size');
  const logOf = (mebibytes: number): void => {
    size.mockReturnValue({ bytes: 0, inUseBytes: 0, logBytes: mebibytes * MIB });
  };
  logOf(40);
  await ticks(20);
  expect(checkpoints).toHaveLength(1);
  logOf(70);
  await ticks(20);
  expect(checkpoints).toHaveLength(2);
  // Imitate that a reader of an older database state has finished, so that SQLite has restarted its write-ahead log.
  logOf(1);
  await ticks(1);
  logOf(30);
  await ticks(20);
  expect(checkpoints).toHaveLength(3);
});

it('is moved between two ticks as well, as soon as entries have brought enough', async () => {
  write(30);
  snapshotter.applied(toIndex(1));
  expect(checkpoints).toHaveLength(1);
  await ticks(1);
  write(30);
  snapshotter.applied(toIndex(2));
  expect(checkpoints).toHaveLength(1);
  wal.bytesWritten = 30 * MIB;
  snapshotter.applied(toIndex(3));
  expect(checkpoints).toHaveLength(2);
});

/** Advances the clock without any ticks, as with a long heartbeat interval. */
async function pass(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 250) {
    await clock.advance(250);
    await Promise.all(checkpoints);
    await new Promise(setImmediate);
  }
}

/** Returns the revision in a copy of the database file alone, without SQLite's write-ahead log. */
async function revisionInFile(): Promise<number> {
  const copy = join(folder, 'copy');
  copyFileSync(join(folder, 'db'), copy);
  await using copied = await MvccStore.open(await SqliteBackend.open(copy));
  return copied.revision;
}

it('puts every write into the database file within three seconds, and then leaves the disk alone', async () => {
  snapshotter.start();
  const revisions: number[] = [];
  for (let second = 0; second < 10; second++) {
    write(1 / 1024);
    revisions.push(store.revision);
    await pass(1000);
    if (second >= 2)
      expect(await revisionInFile()).toBeGreaterThanOrEqual(revisions[second - 2] ?? 0);
  }
  await pass(3000);
  expect(await revisionInFile()).toBe(store.revision);
  expect(checkpoints).toHaveLength(5);
  await pass(60_000);
  expect(checkpoints).toHaveLength(5);
});

it('lets entries that only record a time wait for the next write, or for five minutes', async () => {
  const apply = async (...batches: readonly Changes[]): Promise<void> => {
    for (const changes of batches) {
      write(1 / 1024);
      snapshotter.changed(changes);
    }
    await pass(3000);
  };
  await store.checkpoint();
  snapshotter.start();
  await apply('times', 'times');
  expect(checkpoints).toHaveLength(0);
  await apply('data', 'times');
  expect(await revisionInFile()).toBe(store.revision);
  await apply('times');
  expect(checkpoints).toHaveLength(1);
  await pass(300_000);
  expect(checkpoints).toHaveLength(2);
});

it('completes the database file after a copy has held a checkpoint back, without another write', async () => {
  snapshotter.start();
  await pass(2000);
  const reader = await SqliteBackend.open(join(folder, 'db'), { locked: false });
  reader.bucketNames();
  write(1 / 1024);
  await pass(2000);
  expect(await revisionInFile()).toBeLessThan(store.revision);
  await reader.close();
  await pass(2500);
  expect(await revisionInFile()).toBe(store.revision);
  expect(store.needsCheckpoint()).toBe(false);
});
