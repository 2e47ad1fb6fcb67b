// Tests that the same history gives the same HashKV in the real etcd and in this store, bit for bit: at every revision,
// before, during and after compaction, with deletions, transactions, leases and keys of any bytes. Skipped if the real
// etcd is not installed.
import { etcdPath, Member, need, needs } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bytes, finish, key, rev } from '../test/scratch.js';
import type { Key, KeyRange, LeaseId } from '../src/model.js';
import { MemoryBackend } from '../src/testing/memory-backend.js';
import { MvccStore } from '../src/store.js';

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const leases = [7n, 2n ** 53n + 1n, 2n ** 63n - 1n];

type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly lease: bigint }
  | { readonly type: 'delete'; readonly key: string; readonly end?: string };

interface HashResponse {
  readonly hash: number;
  readonly compactRevision: bigint;
  readonly hashRevision: bigint;
}

/** Applies each request both to the real etcd and to our store. */
class Pair {
  readonly etcd: Member;
  readonly store: MvccStore;

  constructor(etcd: Member, store: MvccStore) {
    this.etcd = etcd;
    this.store = store;
  }

  async request(operations: readonly Operation[]): Promise<void> {
    await this.etcd.client.call('KV/Txn', {
      success: operations.map((operation) =>
        operation.type === 'put'
          ? {
              requestPut: {
                key: latin1(operation.key),
                value: latin1(operation.value),
                lease: operation.lease,
              },
            }
          : {
              requestDeleteRange: {
                key: latin1(operation.key),
                rangeEnd: latin1(operation.end ?? ''),
              },
            },
      ),
    });
    const txn = this.store.begin();
    txn.beginRequest();
    for (const operation of operations) {
      if (operation.type === 'put') {
        txn.put(key(operation.key), bytes(operation.value), operation.lease as LeaseId);
      } else txn.deleteRange(rangeOf(operation.key, operation.end));
    }
    txn.endRequest();
    txn.end();
  }

  async compact(revision: number): Promise<void> {
    await this.etcd.client.call('KV/Compact', { revision, physical: true });
    const txn = this.store.begin();
    expect(txn.compact(rev(revision)).type).toBe('scheduled');
    txn.end();
  }

  /** Compares the hashes of etcd and our store at every readable revision. */
  async expectSame(): Promise<void> {
    // Skip the compact revision itself while our store is still removing records. Only etcd, which has finished its
    // compaction, has the hash for that revision.
    const { compactRevision, finishedCompactRevision } = this.store;
    const removed = compactRevision === finishedCompactRevision;
    const first = Math.max(1, removed ? compactRevision : compactRevision + 1);
    for (let revision = first; revision <= this.store.revision; revision++) {
      const theirs = await this.etcd.client.call<HashResponse>('Maintenance/HashKV', { revision });
      expect(finish(this.store.hashKv(revision)), `revision ${revision}`).toEqual({
        hash: theirs.hash,
        compactRevision: Number(theirs.compactRevision),
        hashRevision: Number(theirs.hashRevision),
      });
    }
  }

  removeAll(): void {
    while (this.store.compactSlice() === 'more');
  }
}

function rangeOf(start: string, end: string | undefined): KeyRange {
  return end === undefined
    ? { type: 'single', key: start as Key }
    : { type: 'range', start: start as Key, end: end as Key };
}

const put = (name: string, value: string, lease = 0n): Operation => ({
  type: 'put',
  key: name,
  value,
  lease,
});
const remove = (name: string, end?: string): Operation => ({
  type: 'delete',
  key: name,
  ...(end === undefined ? {} : { end }),
});

describe('HashKV equals that of etcd 3.7.1', needs(need.etcd()), () => {
  let pair: Pair;

  beforeAll(async () => {
    const etcd = await Member.start({ program: etcdPath() });
    pair = new Pair(etcd, await MvccStore.open(new MemoryBackend(), { verify: true }));
    for (const lease of leases) {
      await etcd.client.call('Lease/LeaseGrant', { ID: lease, TTL: 3600 });
    }
  }, 120_000);

  afterAll(() => pair.etcd.close());

  it('of an empty store', async () => {
    await pair.expectSame();
  });

  it('over puts, deletions, transactions and leases, with keys and values of any bytes', async () => {
    const odd = String.fromCharCode(...Array.from({ length: 256 }, (_, i) => i));
    await pair.request([put('a', '1')]);
    await pair.request([put('b', ''), put('c', odd, leases[0])]);
    await pair.request([put(odd, 'x'.repeat(3000), leases[1]), put('\0', '\0', leases[2])]);
    await pair.request([remove('none')]);
    await pair.request([put('a', '2'), remove('b', 'd')]);
    await pair.request([put('b', 'again'), remove('\0')]);
    await pair.request([remove('a'), put('d', '1', leases[0])]);
    await pair.expectSame();
  }, 120_000);

  it('after a compaction, whether or not its removal is finished', async () => {
    await pair.compact(5);
    await pair.expectSame();
    pair.removeAll();
    await pair.expectSame();
    expect(pair.store.compactionHashes).toHaveLength(1);
  }, 120_000);

  it('when the compaction revision is a deletion', async () => {
    await pair.request([put('e', '1')]);
    await pair.request([remove('e'), remove('d')]);
    const deletion = pair.store.revision;
    await pair.request([put('f', '1')]);
    await pair.compact(deletion);
    pair.removeAll();
    await pair.expectSame();
    await pair.request([put('g', '1')]);
    await pair.compact(deletion + 1);
    pair.removeAll();
    await pair.expectSame();
  }, 120_000);

  it('when nothing is left alive', async () => {
    await pair.request([remove('\0', '\xff\xff')]);
    await pair.request([remove('\xff')]);
    await pair.expectSame();
    await pair.compact(pair.store.revision);
    pair.removeAll();
    await pair.expectSame();
    await pair.request([put('h', '1')]);
    await pair.compact(pair.store.revision);
    pair.removeAll();
    await pair.expectSame();
  }, 120_000);
});
