/**
 * Goal: compression changes nothing but the size of the database, and damage of a compressed value is never served. Method: a seed applies
 * the same entries to a store in memory and to one in SQLite, whose compression is switched on and off and which is killed in between.
 */
import zlib from 'node:zlib';
import { newSeeds } from '@kv/harness/campaign';
import Database from 'better-sqlite3';
import { expect, it, vi } from 'vitest';
import {
  applyMixed,
  describeStore,
  mixedValue,
  POD_START,
  switchCompression,
} from '../../test/mixed-workload.js';
import { copyDatabase, key, NO_LEASE, request, scratch, viewOf } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { KUBERNETES_DICTIONARY } from '../backend/sqlite/kubernetes-dictionary.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { StoreFile } from '../backend/sqlite/store-file.js';
import { frameBytesMax, unpackDictionary, Zstd } from '../backend/sqlite/zstd.js';
import { valueOf } from '../codec/record.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { runToCompletion, verifyStore } from './verification.js';

const folder = scratch();
const SEEDS = newSeeds(1, 3);
const SWITCHES = ['plain', 'dictionary', 'off', 'dictionary'] as const;
// Without a cache, every read expands its value.
const limits = { recordCacheBytesMax: 4, commitBatchesMax: 3, compactionRecordsMax: 30 };

function putAll(store: MvccStore, values: readonly Uint8Array[]): void {
  const txn = store.begin();
  for (const [n, value] of values.entries())
    request(txn, () => txn.put(key(`k${n}`), value, NO_LEASE));
  txn.end();
}

it(
  'holds the same as a store without compression, through switches and kills',
  async () => {
    for (const seed of SEEDS) {
      const random = seededRandom(seed);
      const model = await MvccStore.open(new MemoryBackend());
      let path = folder.path();
      for (let life = 0; life < 3; life++) {
        const backend = await SqliteBackend.open(path, {
          threadBytesMin: random(2) * 2 ** 40,
          expectsCompression: seed % 4 > 1,
        });
        await using store = await MvccStore.open(backend, { limits });
        applyMixed(store, seed, model.consistentIndex.index - store.consistentIndex.index);
        await switchCompression(store, SWITCHES[(seed + life) % SWITCHES.length] ?? 'off');
        for (let batch = 0; batch < 8; batch++) {
          const count = 1 + random(15);
          for (const each of [store, model]) applyMixed(each, seed, count);
          store.compactSlice();
        }
        // The files are copied while no thread writes to them, but with batches that are not committed.
        await store.checkpoint();
        for (const each of [store, model]) applyMixed(each, seed, 2);
        copyDatabase(path, (path = folder.path()));
        expect(describeStore(store)).toEqual(describeStore(model));
        await store.checkpoint();
        runToCompletion(verifyStore(backend));
      }
    }
  },
  60_000 * SEEDS.length,
);

it.each([0, Infinity])(
  'shrinks the database, and bounds a scan by the plain size (writer thread from %d bytes)',
  async (threadBytesMin) => {
    const path = folder.path();
    const backend = await SqliteBackend.open(path, { threadBytesMin });
    const store = await MvccStore.open(backend, { limits });
    await switchCompression(store, 'plain');
    putAll(
      store,
      Array.from({ length: 50 }, () => new Uint8Array(400_000)),
    );
    await store.checkpoint();
    expect(store.size().bytes).toBeLessThan(100_000);
    expect(Math.round(backend.scanRecords(1, 1000, 1_000_000).length / 400_000)).toBe(2);
    await store.close();
    using file = new StoreFile(path);
    expect(file.recordsAfter(0, 1000, 1_000_000).map(({ tail }) => tail.length)).toEqual([
      400_004, 400_004,
    ]);
  },
);

it.each(['plain', 'dictionary'] as const)(
  'reports a damaged record as corrupt or returns it unchanged, and reads its neighbour (%s)',
  async (compression) => {
    const path = folder.path();
    const random = seededRandom(1);
    const value = Buffer.concat([
      Buffer.from(POD_START),
      mixedValue(random),
      Buffer.from('some text, '.repeat(200)),
    ]);
    const backend = await SqliteBackend.open(path);
    await using store = await MvccStore.open(backend, { limits });
    await switchCompression(store, compression);
    putAll(store, [value, value, new Uint8Array(1)]);
    await store.checkpoint();
    using database = Object.assign(new Database(path), {
      [Symbol.dispose]: () => database.close(),
    });
    const stored = database.prepare('SELECT head, tail FROM record WHERE seq = 1').get() as Record<
      'head' | 'tail',
      Buffer
    >;
    expect(stored.tail.length).toBeLessThan(value.length);
    const read = (name: string): Uint8Array => {
      const cursor = viewOf(store.read()).cursor(
        { type: 'range', start: key(name), end: key(`${name}0`) },
        { keysOnly: false },
      );
      return Buffer.concat(cursor.next(1).map(valueOf));
    };
    let found = 0;
    for (let n = 0; n < 300; n++) {
      const [head, tail] = [Buffer.from(stored.head), Buffer.from(stored.tail)];
      const bytes = n % 3 === 0 ? head : tail;
      const at = random(n % 3 === 1 ? 16 : bytes.length);
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << random(8)), at);
      database.prepare('UPDATE record SET head = ?, tail = ? WHERE seq = 1').run(head, tail);
      // This ends the read transaction of the store.
      backend.reclaim(1);
      try {
        expect(read('k0')).toEqual(value);
      } catch (error) {
        expect(error).toMatchObject({ code: 'corrupt' });
        found++;
      }
      expect(read('k1')).toEqual(value);
    }
    expect(found).toBeGreaterThan(270);
  },
);

it.each([false, true])(
  'gives the same results with and without the native handle of zstd (dictionary: %s)',
  (hasDictionary) => {
    const dictionary = hasDictionary ? unpackDictionary(KUBERNETES_DICTIONARY) : undefined;
    const random = seededRandom(1);
    const pairs = [true, false].map(
      (usesHandle) =>
        [
          new Zstd('compress', usesHandle, dictionary),
          new Zstd('expand', !usesHandle, dictionary),
        ] as const,
    );
    for (let n = 0; n < 40; n++) {
      const value = Buffer.concat([mixedValue(random), Buffer.of(1, 2)]);
      for (const [compressor, expander] of pairs) {
        const [frame, plain] = [
          Buffer.alloc(frameBytesMax(value.length)),
          Buffer.alloc(value.length),
        ];
        const bytes = compressor.convert(value, 0, value.length, frame, 0, frame.length) ?? 0;
        expect(expander.convert(frame, 0, bytes - 1, plain, 0, plain.length)).toBeUndefined();
        expect(expander.convert(frame, 0, bytes, plain, 0, plain.length)).toBe(value.length);
        expect(plain.equals(value)).toBe(true);
      }
    }
  },
);

it('keeps its zstd context for intact frames, and lets no flipped bit spoil the next value', () => {
  const value = Buffer.from(`${POD_START}${'some text, '.repeat(100)}`);
  const compress = (plain: Buffer): Buffer => {
    const room = Buffer.alloc(frameBytesMax(plain.length));
    const bytes = new Zstd('compress').convert(plain, 0, plain.length, room, 0, room.length);
    return room.subarray(0, bytes);
  };
  const expander = new Zstd('expand');
  const expand = (frame: Buffer, bytes: number): Buffer => {
    const plain = Buffer.alloc(bytes);
    expander.convert(frame, 0, frame.length, plain, 0, bytes);
    return plain;
  };
  const opened = vi.spyOn(zlib, 'createZstdDecompress');
  for (const plain of [Buffer.alloc(200), value, Buffer.alloc(3_000_000), value]) {
    expect(expand(compress(plain), plain.length).equals(plain)).toBe(true);
  }
  expect(opened).toHaveBeenCalledOnce();
  opened.mockRestore();

  const frame = compress(value);
  for (let bit = 0; bit < 8 * frame.length; bit++) {
    const damaged = Buffer.from(frame);
    damaged.writeUInt8(damaged.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
    expand(damaged, value.length);
    expect(expand(frame, value.length).equals(value), `bit ${bit}`).toBe(true);
  }
});
