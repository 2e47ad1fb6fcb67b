/**
 * Goal: the path of lists writes the same bytes as the pairs that are loaded one by one, and never a damaged value. Method: seeded stores
 * with plain, compressed and unwritten records, read at several revisions; then single bits are flipped in the database.
 */
import Database from 'better-sqlite3';
import { expect, it } from 'vitest';
import { applyMixed, mixedValue, POD_START, switchCompression } from '../../test/mixed-workload.js';
import { key, NO_LEASE, pairsOf, request, rev, scratch, viewOf } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { finishSteps, WorkMeter } from '../api/work-meter.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { MvccStore } from '../store.js';
import { runOfPairs, type PairRun } from './pair-run.js';
import { RangeReader } from './range-reader.js';

const folder = scratch();
const SWITCHES = ['plain', 'dictionary', 'off', 'dictionary'] as const;
const EVERYTHING = {
  range: { type: 'all' },
  limit: 0,
  sortTarget: 'key',
  sortOrder: 'none',
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
} as const;

function bytesOf(run: PairRun): Buffer {
  const bytes = Buffer.alloc(3 + run.fieldBytes);
  expect(run.write(bytes, 3, 2)).toBe(bytes.length);
  return bytes.subarray(3);
}

function list(store: MvccStore, revision: number, bytesMax: number): Buffer {
  const memory = { reserve: () => true, keep: () => false, drop: () => undefined };
  const reader = new RangeReader(store.fixView(rev(revision)), EVERYTHING, memory);
  const meter = new WorkMeter();
  finishSteps(reader.measure(meter));
  const parts: Buffer[] = [];
  while (!reader.done) parts.push(bytesOf(reader.nextRun(meter, bytesMax)));
  const bytes = Buffer.concat(parts);
  expect(bytes.length).toBe(reader.fieldBytes);
  return bytes;
}

const pairsAt = (store: MvccStore, revision: number): Buffer =>
  bytesOf(runOfPairs(pairsOf(viewOf(store.read(rev(revision))))));

it.each([0, Infinity])(
  'writes the bytes of the pairs (writer thread from %d bytes)',
  async (threadBytesMin) => {
    const random = seededRandom(7);
    const backend = await SqliteBackend.open(folder.path(), { threadBytesMin });
    await using store = await MvccStore.open(backend, { limits: { commitBatchesMax: 3 } });
    for (let round = 0; round < 24; round++) {
      if (round % 6 === 2) await switchCompression(store, SWITCHES[(round - 2) / 6] ?? 'off');
      applyMixed(store, 7, 1 + random(20));
      const oldest = Math.max(1, store.compactRevision);
      for (const revision of [store.revision, oldest + random(store.revision - oldest + 1)]) {
        const listed = list(store, revision, 1 + random(300_000));
        expect(listed.equals(pairsAt(store, revision))).toBe(true);
      }
    }
  },
);

it.each(['off', 'plain', 'dictionary'] as const)(
  'finds a damaged record (compression: %s)',
  async (compression) => {
    const path = folder.path();
    const random = seededRandom(3);
    const backend = await SqliteBackend.open(path);
    await using store = await MvccStore.open(backend);
    await switchCompression(store, compression);
    const txn = store.begin();
    for (const name of ['a', 'b', 'c']) {
      const value = Buffer.concat([
        Buffer.from(POD_START),
        mixedValue(random),
        Buffer.from('some text, '.repeat(200)),
      ]);
      request(txn, () => txn.put(key(name), value, NO_LEASE));
    }
    txn.end();
    await store.checkpoint();
    const intact = list(store, store.revision, Infinity);
    using database = Object.assign(new Database(path), {
      [Symbol.dispose]: () => database.close(),
    });
    const recordOf = (seq: number) =>
      database.prepare('SELECT head, tail FROM record WHERE seq = ?').get(seq) as Record<
        'head' | 'tail',
        Buffer
      >;
    const listAgain = (): Buffer => {
      // This ends the read transaction of the store.
      backend.reclaim(1);
      return list(store, store.revision, Infinity);
    };
    const replace = database.prepare('UPDATE record SET head = :head, tail = :tail WHERE seq = 2');
    const stored = recordOf(2);
    let found = 0;
    for (let n = 0; n < 300; n++) {
      const [head, tail] = [Buffer.from(stored.head), Buffer.from(stored.tail)];
      const bytes = n % 3 === 0 ? head : tail;
      const at = random(n % 3 === 1 ? 16 : bytes.length);
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << random(8)), at);
      replace.run({ head, tail });
      try {
        // Some bits of a zstd frame have no effect on the value.
        expect(listAgain().equals(intact)).toBe(true);
      } catch (error) {
        expect(error).toMatchObject({ code: 'corrupt' });
        found++;
      }
    }
    expect(found).toBeGreaterThan(compression === 'off' ? 299 : 270);

    replace.run(recordOf(1));
    expect(listAgain).toThrow('record 2: record 1 is in its place');
    replace.run(stored);
    database.exec('DELETE FROM record WHERE seq = 3');
    expect(listAgain).toThrow('record 3: the record is missing');
  },
);

it('refuses an intact record of another key', async () => {
  const [path, otherPath] = [folder.path(), folder.path()];
  const open = async (at: string, name: string): Promise<[MvccStore, SqliteBackend]> => {
    const backend = await SqliteBackend.open(at);
    const store = await MvccStore.open(backend);
    const txn = store.begin();
    request(txn, () => txn.put(key(name), Uint8Array.of(1), NO_LEASE));
    txn.end();
    await store.checkpoint();
    return [store, backend];
  };
  await (await open(otherPath, 'key-b'))[0].close();
  const [opened, backend] = await open(path, 'key-a');
  await using store = opened;
  using database = Object.assign(new Database(path), { [Symbol.dispose]: () => database.close() });
  database.prepare('ATTACH ? AS other').run(otherPath);
  database.exec('REPLACE INTO main.record SELECT * FROM other.record');
  backend.reclaim(1);
  expect(() => list(store, store.revision, Infinity)).toThrow('another one of its number');
});
