/** Goal: an application's mistake gets an error, and leaves a log that opens. Method: examples, and seeded wrong calls. */
import { toIndex, type Entry } from '@kv/raft';
import { makeMistakes, randomFrom } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import {
  loadSnapshots,
  logExists,
  purgeSnapshots,
  readLog,
  saveSnapshotFile,
  StableLog,
  Wal,
} from '../src/index.js';
import {
  create,
  DIRECTORY,
  entries,
  entry,
  makeDisk,
  METADATA,
  open,
  snapshot,
  state,
  written,
} from './support.js';

it.each([
  [
    'entry.data must be a Uint8Array',
    { entries: [entry(4, 2), { ...entry(5, 2), data: 'blue' as never }] },
  ],
  [
    'hardState.vote must be a bigint',
    { entries: [entry(4, 2)], hardState: state(2, 2, 1 as never) },
  ],
  ['terms of entries', { entries: [entry(3, 1)] }],
  ['hardState.term never falls', { entries: [], hardState: state(1, 2) }],
  ['reach hardState.commit', { entries: [], hardState: state(2, 4) }],
  ['reach hardState.commit', { entries: [entry(1, 2)] }],
])('refuses a whole batch with "%s"', async (message, batch) => {
  const stored = { entries: entries(1, 3, 2), hardState: state(2, 2) };
  const disk = await written((wal) => {
    wal.append(stored);
  });
  const { wal } = await open(disk);
  expect(() => {
    wal.append(batch);
  }).toThrow(message);
  await wal.close();
  expect((await open(disk)).recovered).toMatchObject(stored);
});

it("accepts a lower term after a leader's snapshot has replaced the log", async () => {
  const disk = await written(async (wal) => {
    wal.append({ entries: entries(1, 5, 3) });
    await wal.saveSnapshot(snapshot(4, 2));
    wal.append({ entries: [entry(5, 2)], hardState: state(4, 5) });
  });
  const { recovered } = await open(disk, { snapshots: [snapshot(4, 2)] });
  expect(recovered.entries).toEqual([entry(5, 2)]);
});

it('names a file system that lacks its methods', async () => {
  const fileSystem = {} as never;
  const message = /options\.fileSystem.* must /;
  await expect(Wal.create(DIRECTORY, METADATA, { fileSystem })).rejects.toThrow(message);
  await expect(Wal.open(DIRECTORY, { fileSystem })).rejects.toThrow(message);
});

it.each([
  [2, 2],
  [3, 1],
])('refuses a snapshot at the committed entry %i with the wrong term %i', async (index, term) => {
  const stored = {
    entries: [...entries(1, 2, 1), entry(3, 2), entry(4, 2)],
    hardState: state(2, 4),
  };
  const disk = await written(async (wal) => {
    wal.append(stored);
    await expect(wal.saveSnapshot(snapshot(index, term))).rejects.toThrow('meta.term must be');
  });
  // The application has saved the snapshot's file before.
  expect((await open(disk, { snapshots: [snapshot(index, term)] })).recovered).toMatchObject(
    stored,
  );
});

it('lets the application reuse the buffer of the metadata', async () => {
  const fileSystem = makeDisk();
  const metadata = Buffer.from(METADATA);
  const wal = await Wal.create(DIRECTORY, metadata, { fileSystem, segmentBytes: 1 });
  metadata.fill(0);
  wal.append({ entries: [entry(1)] });
  await wal.close();
  expect((await open(fileSystem)).recovered.metadata).toEqual(METADATA);
});

it.each([1, 2, 3, 4])('opens whole after the mistakes of seed %i', async (seed) => {
  const random = randomFrom(seed);
  const disk = makeDisk(seed);
  const log = StableLog.empty();
  const accepted: Entry[] = [];
  let wal = await create(disk);
  const reopen = async (): Promise<void> => {
    await wal.close();
    const { recovered } = ({ wal } = await open(disk).catch((error: unknown) =>
      expect.fail(String(error)),
    ));
    expect(recovered.entries).toEqual(accepted);
  };
  const observed = () => [wal.lastIndex, wal.failure, disk.list(DIRECTORY), log.lastIndex()];
  const neverWorked = await makeMistakes(random, 500, observed, {
    append(maybe) {
      const first = Math.max(1, wal.lastIndex + 2 - random(4));
      const term = (accepted.at(-1)?.term ?? 1) - 1 + random(4);
      const batch = maybe('batch|entr', {
        entries: entries(first, first + 1, term),
        hardState: state(term, first - 1 + random(4)),
      });
      wal.append(batch);
      for (const one of batch.entries) accepted.splice(one.index - 1, Infinity, one);
    },
    sync: () => wal.sync(),
    close: () => (random(4) === 0 ? wal.close() : undefined),
    reopen,
    createAgain: (maybe) =>
      Wal.create(DIRECTORY, maybe('metadata', METADATA), {
        fileSystem: disk,
        segmentBytes: maybe('segmentBytes', 4096),
      }),
    saveSnapshot: (maybe) =>
      wal.saveSnapshot({ ...snapshot(0, 0), confState: maybe('confState', snapshot(0).confState) }),
    release: (maybe) => {
      wal.release(maybe('before', wal.lastIndex));
    },
    purge: (maybe) => wal.purge(maybe('segmentsMax', 1)),
    readLog: (maybe) =>
      readLog(maybe('directory', DIRECTORY), {
        fileSystem: disk,
        snapshots: maybe('snapshots', []),
      }),
    logExists: (maybe) => logExists(maybe('directory', DIRECTORY), disk),
    saveSnapshotFile: (maybe) =>
      saveSnapshotFile(
        '/data/member',
        maybe('snapshot', { meta: snapshot(1), data: METADATA }),
        disk,
      ),
    purgeSnapshots: (maybe) => purgeSnapshots('/data/member', maybe('keep', 2), disk),
    appendInMemory: (maybe) => {
      log.append(maybe('entr', [entry(log.lastIndex() + 1)]));
    },
    compact: (maybe) => {
      log.compact(maybe('index', toIndex(1)));
    },
  });
  expect(neverWorked).toEqual(['createAgain']);
  await reopen();
  expect((await loadSnapshots('/data/member', disk)).rejected).toEqual([]);
});
