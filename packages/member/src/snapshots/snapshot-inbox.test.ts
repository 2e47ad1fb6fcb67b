/**
 * Goal: an incoming snapshot that does not fit on the disk is refused before it is written, and an unusable snapshot
 * leaves no files behind.
 */
import { noMetrics, silentLogger } from '@kv/base';
import { MvccError, type PreparedStore } from '@kv/mvcc';
import { EMPTY_CONF_STATE, toIndex, toTerm, type MsgSnap } from '@kv/raft';
import { FaultyDisk } from '@kv/wal/testing';
import { beforeEach, expect, it } from 'vitest';
import type { MemberId } from '../ports/ids.js';
import { FakeClock } from '../testing/time/fake-clock.js';
import { SnapshotInbox } from './snapshot-inbox.js';
import { snapshotMetrics } from './snapshot-metrics.js';

const MIB = 1024 * 1024;
const message: MsgSnap = {
  type: 'MsgSnap',
  from: 1n as MemberId,
  to: 2n as MemberId,
  term: toTerm(1),
  snapshot: {
    meta: { index: toIndex(5), term: toTerm(1), confState: EMPTY_CONF_STATE },
    data: new Uint8Array(0),
  },
};

let disk: FaultyDisk;
let freeBytes: number;
let taken: number;
let converted: string[];
let inbox: SnapshotInbox;
let isWhole: boolean;
beforeEach(() => {
  disk = new FaultyDisk(() => 0);
  disk.makeDirectory('/snap');
  freeBytes = 30 * MIB;
  taken = 0;
  converted = [];
  isWhole = false;
  inbox = new SnapshotInbox({
    fileSystem: disk,
    snapDir: '/snap',
    clock: new FakeClock(),
    logger: silentLogger,
    metrics: snapshotMetrics(noMetrics, () => 0),
    convert: (path) => {
      converted.push(path);
      return Promise.reject(new MvccError('not-a-store', 'no database'));
    },
    prepare: () =>
      isWhole
        ? Promise.resolve({ consistentIndex: { index: 5, term: 1 } } as unknown as PreparedStore)
        : Promise.reject(new MvccError('corrupt', 'a flipped bit')),
    assertRoom: (bytes) =>
      bytes <= freeBytes
        ? Promise.resolve()
        : Promise.reject(new MvccError('disk-full', 'no space left on device')),
    // Drop the MsgSnap immediately, as happens when the Raft loop's inbox is full.
    deliver: () => {
      inbox.settle();
    },
  });
});

async function* chunks(mebibytes: number): AsyncGenerator<Uint8Array> {
  for (let n = 0; n < mebibytes; n++) {
    taken++;
    await Promise.resolve();
    yield new Uint8Array(MIB);
  }
}

it('refuses one that does not fit before anything of it is taken', async () => {
  await expect(inbox.receive(message, chunks(40), 40 * MIB)).rejects.toMatchObject({
    reason: 'diskFull',
  });
  expect([taken, disk.list('/snap')]).toEqual([0, []]);
});

it('gives one up when the space is gone meanwhile', async () => {
  const receiving = inbox.receive(message, chunks(20), 20 * MIB);
  freeBytes = 20 * MIB;
  queueMicrotask(() => {
    freeBytes = -1;
  });
  await expect(receiving).rejects.toMatchObject({ reason: 'diskFull' });
  expect(taken).toBeLessThan(20);
  expect(disk.list('/snap')).toEqual([]);
});

it('leaves nothing of one that is damaged', async () => {
  await expect(inbox.receive(message, chunks(2), 2 * MIB)).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(
      /not installed: a flipped bit\. .* store of the sender/,
    ) as string,
  });
  expect([taken, disk.list('/snap')]).toEqual([2, []]);
});

it('makes a store of a database of etcd first, and leaves nothing of one that is none', async () => {
  await expect(inbox.receive(message, chunks(2), undefined, true)).rejects.toMatchObject({
    code: 'not-a-store',
  });
  expect([converted, disk.list('/snap')]).toEqual([['/snap/db.receiving'], []]);
});

/**
 * Blocks the next asynchronous file removal. Resolves, when that removal starts, with a function that lets it finish.
 */
function holdRemoval(): Promise<() => void> {
  return new Promise((resolve) => {
    const removeLarge = async (path: string): Promise<void> => {
      await new Promise<void>(resolve);
      disk.remove(path);
    };
    Object.assign(disk, { removeLarge });
  });
}

it('takes no other while one that Raft has dropped at once is removed, and closes after that', async () => {
  isWhole = true;
  const asked = holdRemoval();
  await inbox.receive(message, chunks(1));
  const free = await asked;
  await new Promise(setImmediate);
  await expect(inbox.receive(message, chunks(1))).rejects.toMatchObject({ code: 'refused' });
  const leftAtClose = inbox.close().then(() => disk.list('/snap'));
  await new Promise(setImmediate);
  free();
  expect(await leftAtClose).toEqual([]);
});

it('frees the space of one that is damaged off this thread, and takes no other meanwhile', async () => {
  const asked = holdRemoval();
  const receiving = inbox.receive(message, chunks(1));
  const free = await asked;
  await expect(inbox.receive(message, chunks(1))).rejects.toMatchObject({ code: 'refused' });
  free();
  await expect(receiving).rejects.toMatchObject({ code: 'corrupt' });
  expect(disk.list('/snap')).toEqual([]);
});
