/** A large store in etcd's format: it is streamed with the bytes that a copy would have, and a compressed one is restored compressed. */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryFile } from '@kv/bolt';
import {
  COMPRESSION_FEATURE,
  DICTIONARY_FEATURE,
  dictionaryFormat,
  encodeFeatureSet,
  featureSetFormat,
  featureSetKey,
} from '@kv/mvcc/internal';
import { keyFromBytes, MvccStore, SqliteBackend, type LeaseId, type StoreImage } from '@kv/mvcc';
import { damageStore } from '@kv/mvcc/testing';
import { afterAll, expect, it } from 'vitest';
import { readDatabase } from './from-etcd/read-database.js';
import { databaseImage } from './to-etcd/database-image.js';

const folder = mkdtempSync(join(tmpdir(), 'snapshot-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

function write(store: MvccStore, count: number): void {
  const txn = store.begin();
  for (let n = 0; n < count; n++) {
    txn.beginRequest();
    const key = keyFromBytes(Buffer.from(`k${(n * 7919) % 600}`));
    if (n % 5 === 3) txn.deleteRange({ type: 'single', key });
    else
      txn.put(
        key,
        Buffer.alloc(n % 500 === 0 ? 900_000 : (n * 31) % 9000, n),
        BigInt(n % 3) as LeaseId,
      );
    txn.endRequest();
  }
  txn.bucket('lease').put(Buffer.from('lease'), Buffer.from(`${store.revision}`));
  txn.end();
}

async function openCompressed(name: string): Promise<{ store: MvccStore; backend: SqliteBackend }> {
  const backend = await SqliteBackend.open(join(folder, name));
  const store = await MvccStore.open(backend, { limits: { streamedImageBytesMin: 0 } });
  const txn = store.begin();
  const features = { enabled: [COMPRESSION_FEATURE], disabled: [], purgeIndex: 0 };
  txn.bucket('meta').put(featureSetKey, encodeFeatureSet(features));
  store.raiseFormat(featureSetFormat);
  txn.table('table/notes').put(Buffer.from('a'), Buffer.from('b'));
  txn.end();
  await store.checkpoint();
  return { store, backend };
}

async function readAll(image: StoreImage): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  try {
    for await (const part of image.chunks) parts.push(part);
  } finally {
    await image.close();
  }
  return Buffer.concat(parts);
}

it.each([0, 3000])(
  'streams the bytes of a copy with %d changes, although writes go on',
  async (count) => {
    await using store = (await openCompressed(`stream-${count}`)).store;
    write(store, count);
    const stream = await store.exportImage(undefined, databaseImage);
    const copy = await store.exportImage(undefined, databaseImage);
    expect([stream.isStreamed, copy.isStreamed, stream.bytes]).toEqual([
      true,
      undefined,
      copy.bytes,
    ]);
    write(store, 100);
    await store.checkpoint();
    expect((await readAll(stream)).equals(await readAll(copy))).toBe(true);
  },
);

it.each(['a bit of a value', 'a lost record'] as const)(
  'does not complete a stream with %s',
  async (kind) => {
    const opened = await openCompressed(kind);
    await using store = opened.store;
    write(store, 50);
    await store.checkpoint();
    damageStore(opened.backend, kind, (bound) => bound >> 1);
    const reading = store.exportImage(undefined, databaseImage).then(readAll);
    await expect(reading).rejects.toMatchObject({ code: 'corrupt' });
  },
);

it('restores a store with the dictionary in the data format that the dictionary needs', async () => {
  await using store = (await openCompressed('dictionary')).store;
  const txn = store.begin();
  const enabled = [COMPRESSION_FEATURE, DICTIONARY_FEATURE];
  txn.bucket('meta').put(featureSetKey, encodeFeatureSet({ enabled, disabled: [], purgeIndex: 0 }));
  store.raiseFormat(dictionaryFormat);
  txn.end();
  write(store, 10);
  const snapshot = await readAll(await store.exportImage(undefined, databaseImage));
  // A database that comes from a member of etcd has no feature enabled.
  for (const [keepsTables, format] of [
    [true, dictionaryFormat],
    [false, featureSetFormat],
  ] as const) {
    const backend = await SqliteBackend.open(join(folder, `format-${format}`), { isDraft: true });
    await readDatabase(new MemoryFile(snapshot), backend, { keepsTables });
    expect(backend.formats.current).toBe(format);
    await backend.close();
  }
});

it('restores a compressed store compressed, so that it still fits its quota', async () => {
  await using store = (await openCompressed('source')).store;
  write(store, 1000);
  const snapshot = await readAll(await store.exportImage(undefined, databaseImage));
  const path = join(folder, 'restored');

  const backend = await SqliteBackend.open(path, { isDraft: true });
  await readDatabase(new MemoryFile(snapshot), backend, { keepsTables: true });
  await backend.close();
  expect(statSync(path).size).toBeLessThan(snapshot.length / 10);
  // This is the page size in SQLite's header.
  expect(readFileSync(path).readUInt16BE(16)).toBe(8192);
  await using restored = await MvccStore.open(await SqliteBackend.open(path));
  expect(restored.summarize()).toEqual(store.summarize());
});
