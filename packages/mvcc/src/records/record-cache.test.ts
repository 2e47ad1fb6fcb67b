/**
 * Goal: a range that is read repeatedly is served from the cache, and reading another range once does not evict it.
 * Method: count the records read from the backend.
 */
import { beforeEach, expect, it } from 'vitest';
import { key, NO_LEASE, request } from '../../test/scratch.js';
import { valueOf } from '../codec/record.js';
import type { StoredKeyValue } from '../model.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';

class CountingBackend extends MemoryBackend {
  recordsRead = 0;

  override readRecords(seqs: readonly number[]): Uint8Array {
    this.recordsRead += seqs.length;
    return super.readRecords(seqs);
  }
}

const keyOf = (n: number) => key(String(n).padStart(5, '0'));
let backend: CountingBackend;
let store: MvccStore;

function put(from: number, to: number, byte: number): void {
  const txn = store.begin();
  for (let n = from; n < to; n++) {
    request(txn, () => txn.put(keyOf(n), new Uint8Array(1000).fill(byte), NO_LEASE));
  }
  txn.end();
}

function read(from: number, to: number): { kvs: StoredKeyValue[]; fromBackend: number } {
  backend.recordsRead = 0;
  const range = { type: 'range', start: keyOf(from), end: keyOf(to) } as const;
  const cursor = store.readNewest().cursor(range, { keysOnly: false });
  const kvs: StoredKeyValue[] = [];
  while (!cursor.done) kvs.push(...cursor.next(1000));
  return { kvs, fromBackend: backend.recordsRead };
}

beforeEach(async () => {
  backend = new CountingBackend();
  // This cache size has room for about 400 recently read pairs, and for the 500 that were written last.
  store = await MvccStore.open(backend, { limits: { recordCacheBytesMax: 1024 * 1024 } });
  put(0, 3000, 1);
});

it('a range is cached from its second reading on, each pair in memory of its own', () => {
  const readings = [read(0, 100), read(0, 100), read(0, 100)];
  expect(readings.map(({ fromBackend }) => fromBackend)).toEqual([100, 100, 0]);
  const [first, , third] = readings.map(({ kvs }) => kvs);
  const plain = (kv: StoredKeyValue) => ({ ...kv, encoded: [...kv.encoded] });
  expect(third?.map(plain)).toEqual(first?.map(plain));
  expect(third?.filter(({ encoded }) => encoded.buffer.byteLength > encoded.length)).toEqual([]);
});

it('a range that is cached shows what has changed since', () => {
  read(0, 100);
  read(0, 100);
  put(1, 2, 7);
  const { kvs } = read(0, 100);
  expect(kvs.slice(0, 3).map((kv) => valueOf(kv)[0])).toEqual([1, 7, 1]);
});

it('a range that is larger than the cache displaces nothing, however often it is read', () => {
  read(0, 100);
  read(0, 100);
  for (let i = 0; i < 3; i++) expect(read(100, 2100).fromBackend).toBe(2000);
  expect(read(0, 100).fromBackend).toBe(0);
});
