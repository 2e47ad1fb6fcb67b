/**
 * The store's own log between snapshots. Goal: a member that is idle asks nothing of the disk, whatever it wrote before. Method: a real store,
 * of which the checkpoints are counted; nothing else here syncs.
 */
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MvccStore, SqliteBackend, type Key, type LeaseId } from '@kv/mvcc';
import { toIndex } from '@kv/raft';
import { nodeFileSystem } from '@kv/wal';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLogger } from '../ports/logger.js';
import { noMetrics } from '../ports/metrics.js';
import { FakeClock } from '../testing/time/fake-clock.js';
import { Snapshotter } from './snapshotter.js';
import type { SnapshotterParts } from './snapshotter.js';

const MIB = 1024 * 1024;

let folder: string;
let store: MvccStore;
let checkpoints: Promise<unknown>[];
let snapshotter: Snapshotter;
let wal: { -readonly [K in keyof SnapshotterParts['wal']]: SnapshotterParts['wal'][K] };
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'kv-snapshotter-'));
  store = await MvccStore.open(await SqliteBackend.open(join(folder, 'db')));
  checkpoints = [];
  const unused = (): never => {
    throw new Error('no snapshot is due');
  };
  wal = { saveSnapshot: unused, release: unused, purge: unused, bytesWritten: 0 };
  snapshotter = new Snapshotter(
    {
      store: {
        size: () => store.size(),
        checkpoint: () => {
          const running = store.checkpoint();
          checkpoints.push(running);
          return running;
        },
      },
      wal,
      ...{ fileSystem: nodeFileSystem, snapDir: folder, snapshotCount: 10_000 },
      ...{ maxSnapshots: 5, maxWals: 5, clock: new FakeClock() },
      ...{ logger: silentLogger, metrics: noMetrics },
      retention: { findCut: unused, cut: unused },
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

/** Ticks, each after what the one before has started. */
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
  // The file keeps its size.
  expect(statSync(join(folder, 'db-wal')).size).toBeGreaterThan(24 * MIB);
  // A few writes ask for nothing either.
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
  // The reader has gone, and the log has started over.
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
