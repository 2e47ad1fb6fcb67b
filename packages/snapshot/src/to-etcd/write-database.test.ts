/** Goal: etcd never gets the checkpoint of a lease from us. The rows are what Go's protobuf writes for `leasepb.Lease`. */
import { BoltReader, MemoryFile } from '@kv/bolt';
import { MvccStore, StoreContents } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { expect, it } from 'vitest';
import { writeDatabase } from './write-database.js';

it.each([
  ['0807103c1805', '0807103c'],
  ['0807103c', '0807103c'],
  ['08181018', '08181018'],
  ['08ffffffffffffffffff011080b4c4c3211880b4c4c320', '08ffffffffffffffffff011080b4c4c321'],
])('the lease %s is written as %s', async (stored, written) => {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  const txn = store.begin();
  txn.bucket('lease').put(Buffer.from('id'), Buffer.from(stored, 'hex'));
  txn.end();
  await store.close();
  const file = new MemoryFile();
  for (const _ of writeDatabase(new StoreContents(backend.crash(Infinity)), file));
  const leases = new BoltReader(file).root.bucket(Buffer.from('lease'))?.entries() ?? [];
  expect(Array.from(leases, ({ value }) => Buffer.from(value).toString('hex'))).toEqual([written]);
});
