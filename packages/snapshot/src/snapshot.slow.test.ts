/**
 * A store as a database of etcd, and back. Goal: nothing is lost either way, and etcd's own tool reads the same. Method: a history from a
 * seed with deletions, transactions, leases and a compaction that is half done; hashes at every revision, and what `etcdutl` says (below
 * `REF`).
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BoltWriter, FileSink, MemoryFile } from '@kv/bolt';
import { etcdPath, need } from '@kv/harness';
import { keyFromBytes, MvccStore, SqliteBackend, type BucketName, type LeaseId } from '@kv/mvcc';
import type { Revision } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { databaseImage } from './to-etcd/database-image.js';
import { importDatabase } from './from-etcd/import-database.js';
import { readDatabase } from './from-etcd/read-database.js';

const etcdutl = etcdPath('etcdutl');
const folder = mkdtempSync(join(tmpdir(), 'snapshot-'));
const path = join(folder, 'snapshot.db');
const compacted = 120 as Revision;
const bytes = (text: string): Uint8Array => Buffer.from(text);

let store: MvccStore;
beforeAll(async () => {
  store = await MvccStore.open(await SqliteBackend.open(join(folder, 'store')), {
    limits: { compactionRecordsMax: 40 },
  });
  const txn = store.begin();
  for (let n = 0; n < 400; n++) {
    txn.beginRequest();
    const key = keyFromBytes(bytes(`k${(n * 7919) % 60}`));
    if (n % 5 === 3) txn.deleteRange({ type: 'single', key });
    else txn.put(key, Buffer.alloc((n * 31) % 3000, n), BigInt(n % 3) as LeaseId);
    if (n % 11 === 0) txn.put(keyFromBytes(Uint8Array.of(255, n % 256)), bytes(''), 0n as LeaseId);
    txn.endRequest();
  }
  const rows: readonly (readonly [BucketName, string, string])[] = [
    ['members', '8e9e05c52164694d', '{"id":10276657743932975437,"peerURLs":["http://a:2380"]}'],
    ['members_removed', 'abc', 'removed'],
    ['cluster', 'clusterVersion', '3.7.0'],
    ['meta', 'storageVersion', '3.7.0'],
    ['authUsers', 'root', '\n\u0004root'],
  ];
  for (const [bucket, key, value] of rows) txn.bucket(bucket).put(bytes(key), bytes(value));
  txn.setConsistentIndex({ index: 77, term: 3 }, bytes('{"voters":[1],"auto_leave":false}'));
  txn.compact(compacted);
  txn.end();
  store.compactSlice();
});
afterAll(async () => {
  await store.close();
  rmSync(folder, { recursive: true });
});

function hashAt(of: MvccStore, revision: number): unknown {
  const task = of.hashKv(revision);
  if (!('step' in task)) return task;
  for (;;) {
    const hash = task.step();
    if (hash !== undefined) return hash;
  }
}

async function expectSame(copy: MvccStore): Promise<void> {
  expect(copy.revision).toBe(store.revision);
  expect(copy.consistentIndex).toEqual({ index: 77, term: 3 });
  expect(copy.confState).toEqual(store.confState);
  for (let at: number = compacted; at <= store.revision; at += 9) {
    expect(hashAt(copy, at)).toEqual(hashAt(store, at));
  }
  for (const name of ['members', 'members_removed', 'cluster', 'meta', 'authUsers'] as const) {
    const rowsOf = (of: MvccStore): string[] =>
      [...of.bucket(name).entries()].map((row) => Buffer.concat(row).toString('hex'));
    expect(rowsOf(copy)).toEqual(rowsOf(store));
  }
  expect([...copy.takeRecoveredLeases().keys()].length).toBeGreaterThan(10);
  await copy.close();
}

test('a store on disk comes back from its snapshot, made and read by other threads', async (context) => {
  const image = await store.exportImage(undefined, databaseImage);
  const parts: Uint8Array[] = [];
  for await (const part of image.chunks) parts.push(part);
  await image.close();
  expect(image.consistentIndex).toEqual({ index: 77, term: 3 });
  writeFileSync(path, Buffer.concat(parts));

  const target = join(folder, 'copy');
  await importDatabase(path, target);
  const copy = await MvccStore.open(await SqliteBackend.open(target));
  // An older release would serve to anybody what only some may read.
  expect(copy.format).toBe(3);
  await expectSame(copy);

  // The skip comes only here, so that the round trip is checked without etcd too.
  const skipReason = need.etcd();
  context.skip(skipReason !== undefined, skipReason);
  const ask = (...args: string[]): unknown =>
    JSON.parse(spawnSync(etcdutl, [...args, path, '-w', 'json'], { encoding: 'utf8' }).stdout);
  expect(ask('snapshot', 'status')).toMatchObject({ revision: store.revision, version: '3.7.0' });
  for (const revision of [compacted, 200, store.revision]) {
    expect(ask('hashkv', '--rev', String(revision))).toEqual(hashAt(store, revision));
  }
});

test('a store in memory, restored with other members and a higher revision', async () => {
  const image = await store.exportImage(undefined, databaseImage);
  const parts: Uint8Array[] = [];
  for await (const part of image.chunks) parts.push(part);
  await image.close();
  const backend = new MemoryBackend();
  const members = [[bytes('1'), bytes('{}')]] as const;
  await readDatabase(new MemoryFile(Buffer.concat(parts)), backend, {
    buckets: { members, members_removed: [] },
    consistentIndex: 1,
    term: 1,
    bumpRevision: 1000,
  });
  const copy = await MvccStore.open(backend);
  expect([...copy.bucket('members').entries()]).toHaveLength(1);
  expect([...copy.bucket('members_removed').entries()]).toHaveLength(0);
  expect(copy.consistentIndex).toEqual({ index: 1, term: 1 });
  expect([copy.revision, copy.compactRevision]).toEqual([
    store.revision + 1000,
    store.revision + 1000,
  ]);
  expect(copy.counts.liveKeys).toBe(store.counts.liveKeys);
  // The same again, without a thread.
  const again = await copy.exportImage(undefined, databaseImage);
  expect(again.consistentIndex).toEqual({ index: 1, term: 1 });
  await copy.close();
});

test('a file that holds no store is refused with the reason', async () => {
  writeFileSync(path, 'no database');
  const target = join(folder, 'none');
  await expect(importDatabase(path, target)).rejects.toMatchObject({
    code: 'not-a-store',
    message: `${path}: invalid database: 11 bytes are too few for a meta page`,
  });
  const other = new BoltWriter(new FileSink(path));
  other.finish();
  await expect(importDatabase(path, target)).rejects.toThrow('it has no bucket meta');
});

test('a role whose name does not fit into a database is named in the error', async () => {
  const backend = new MemoryBackend();
  const other = await MvccStore.open(backend);
  const txn = other.begin();
  txn.bucket('authRoles').put(bytes('r'.repeat(40_000)), bytes('role'));
  txn.end();
  await expect(other.exportImage(undefined, databaseImage)).rejects.toThrow(
    /the role that begins with "r{40}" does not fit .* delete that role/,
  );
  await other.close();
});
