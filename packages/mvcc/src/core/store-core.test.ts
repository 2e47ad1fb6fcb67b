/**
 * Goal: the store detects wrong data from the disk even if every checksum is valid, as when a stale page stands in for
 * a newer one. Method: a backend that returns a different record with the same sequence number, or an inconsistent
 * state row.
 */
import { describe, expect, it } from 'vitest';
import { bytes, EVERYTHING, key, NO_LEASE, pairsOf, request } from '../../test/scratch.js';
import { crc32c } from '@kv/wire/crc32c';
import { RecordEncoder } from '../codec/record.js';
import { writeUint32 } from '../codec/fixed-integers.js';
import { MvccError } from '../errors.js';
import { MvccStore } from '../store.js';
import { STATE_BUCKET, stateKey } from './store-core.js';
import { StoreState } from '../state/store-state.js';
import { MemoryBackend } from '../testing/memory-backend.js';

type Stand = (encoder: RecordEncoder, seq: number) => Uint8Array;

/** A backend that returns a different record for a read once `instead` is set. */
class LosingBackend extends MemoryBackend {
  instead: Stand | undefined;

  override readRecord(seq: number): Uint8Array | undefined {
    return this.instead?.(new RecordEncoder(), seq) ?? super.readRecord(seq);
  }
}

const stands: readonly (readonly [what: string, stand: Stand])[] = [
  [
    'of another key',
    (encoder, seq) => whole(encoder.put(seq, key('b'), bytes('v'), 2, 0, 2, 1, NO_LEASE)),
  ],
  [
    'of a longer key',
    (encoder, seq) => whole(encoder.put(seq, key('ab'), bytes('v'), 2, 0, 2, 1, NO_LEASE)),
  ],
  ['that is a tombstone', (encoder, seq) => whole(encoder.tombstone(seq, key('a'), 2, 0))],
];

function whole({ head, tail }: ReturnType<RecordEncoder['put']>): Uint8Array {
  return Buffer.concat([head, tail]);
}

async function storeOf(backend: MemoryBackend): Promise<MvccStore> {
  // Disable the caches, so that reads go to the backend.
  const store = await MvccStore.open(backend, { limits: { recordCacheBytesMax: 0 } });
  const txn = store.begin();
  request(txn, () => txn.put(key('a'), bytes('value'), NO_LEASE));
  // The cache of recent records always keeps its newest block, so write a large record to evict the previous one.
  request(txn, () => txn.put(key('z'), new Uint8Array(20_000), NO_LEASE));
  txn.end();
  return store;
}

describe('a record with right checksums', () => {
  it.each(stands)('%s, in the place of the one that was written, is damage', async (_, stand) => {
    const backend = new LosingBackend();
    const store = await storeOf(backend);
    backend.instead = stand;
    const damage = expect.objectContaining({
      code: 'corrupt',
      message: expect.stringContaining('record 1: another one of its number') as string,
    }) as Error;
    expect(() => store.readNewest().get(key('a'))).toThrow(damage);
    expect(() => pairsOf(store.readNewest(), EVERYTHING)).toThrow(damage);
    backend.instead = undefined;
    expect(store.readNewest().get(key('a'))?.modRevision).toBe(2);
    await store.close();
  });
});

describe('closing', () => {
  it('gives the database back also when what is open cannot be committed', async () => {
    let isFull = false;
    const backend = new MemoryBackend({
      fault: (operation) =>
        isFull && operation === 'commit' ? new MvccError('disk-full', 'no space') : undefined,
    });
    let closed = 0;
    backend.close = () => {
      closed++;
      return Promise.resolve();
    };
    const store = await storeOf(backend);
    isFull = true;
    await expect(store.close()).rejects.toMatchObject({ code: 'disk-full' });
    expect(closed).toBe(1);
    expect(() => store.readNewest()).toThrow(expect.objectContaining({ code: 'closed' }) as Error);
  });
});

describe('a store that has lost its state row', () => {
  it('is damaged and not new, also if it has rows and no keys', async () => {
    const backend = new MemoryBackend();
    const store = await MvccStore.open(backend);
    const txn = store.begin();
    txn.bucket('authUsers').put(bytes('root'), bytes('user'));
    txn.end();
    await store.close();
    backend.begin();
    backend.deleteRow(STATE_BUCKET, stateKey);
    backend.commit();
    await expect(MvccStore.open(backend)).rejects.toMatchObject({ code: 'corrupt' });
    expect(backend.readRow(STATE_BUCKET, stateKey)).toBeUndefined();
  });
});

describe('a state row with a right checksum', () => {
  it.each([
    ['a compaction is finished that was never scheduled', { finishedCompactRevision: 3 }],
    ['a compaction is above the revision', { scheduledCompactRevision: 9 }],
  ])('by which %s is damage', async (_, wrong) => {
    const backend = new MemoryBackend();
    backend.begin();
    backend.writeRow(STATE_BUCKET, stateKey, Object.assign(new StoreState(), wrong).encode());
    backend.commit();
    await expect(MvccStore.open(backend)).rejects.toMatchObject({ code: 'corrupt' });
  });

  it.each([
    ['that a newer release wrote is said to be that', (end: number) => end, 'newer-schema'],
    ['of another length than its version has is damage', (end: number) => end - 8, 'corrupt'],
  ])('%s', async (_, endOf, code) => {
    const written = new StoreState().encode();
    const end = endOf(written.length - 4);
    const row = written.slice(0, end + 4);
    if (code === 'newer-schema') writeUint32(row, 0, 3);
    writeUint32(row, end, crc32c(row, 0, end));
    const backend = new MemoryBackend();
    backend.begin();
    backend.writeRow(STATE_BUCKET, stateKey, row);
    backend.commit();
    await expect(MvccStore.open(backend)).rejects.toMatchObject({ code });
  });

  it('by which the next record would take the number of one that is there is damage', async () => {
    const backend = new MemoryBackend();
    const record = new RecordEncoder().put(3, key('a'), bytes('v'), 2, 0, 2, 1, NO_LEASE);
    const state = Object.assign(new StoreState(), { revision: 2, nextSeq: 3 });
    state.records.add(record.checksum);
    backend.begin();
    backend.appendRecord(3, record.head, record.tail);
    backend.writeRow(STATE_BUCKET, stateKey, state.encode());
    backend.commit();
    await expect(MvccStore.open(backend)).rejects.toMatchObject({ code: 'corrupt' });
  });
});
