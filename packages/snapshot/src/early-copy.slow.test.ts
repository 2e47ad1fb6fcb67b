/**
 * Goal: a copy that is read while it grows has the bytes of a finished one, or fails before its end, and its reader delays nothing.
 * Method: the writer asks for the free space after each part, which lets the test hold it while something happens to the store.
 */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newSeeds } from '@kv/harness/campaign';
import {
  COMPRESSION_FEATURE,
  encodeFeatureSet,
  featureSetFormat,
  featureSetKey,
} from '@kv/mvcc/internal';
import { keyFromBytes, MvccStore, SqliteBackend, type LeaseId, type StoreImage } from '@kv/mvcc';
import { damageStore } from '@kv/mvcc/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { databaseImage } from './to-etcd/database-image.js';

const SEEDS = newSeeds(2);
const early = { ...databaseImage, earlyBytesMin: 0 };

async function read(image: StoreImage, onPart?: () => void) {
  const parts: Uint8Array[] = [];
  let error: unknown;
  try {
    for await (const part of image.chunks) {
      parts.push(part);
      onPart?.();
    }
  } catch (thrown) {
    error = thrown;
  }
  await image.close();
  return { bytes: Buffer.concat(parts), error };
}

async function open(seed: number) {
  const folder = mkdtempSync(join(tmpdir(), 'snapshot-'));
  const copies = () =>
    readdirSync(folder)
      .filter((name) => name.includes('.image-'))
      .map((name) => statSync(join(folder, name)).size);
  let held: Promise<number> | undefined;
  const backend = await SqliteBackend.open(join(folder, 'db'), {
    freeBytes: () => (held && copies().some(Boolean) ? held : Promise.resolve(undefined)),
  });
  const store = await MvccStore.open(backend);
  let answer: ((freeBytes: number) => void) | undefined;
  const release = (freeBytes = Infinity) => {
    held = undefined;
    answer?.(freeBytes);
  };
  onTestFinished(async () => {
    release();
    await store.close();
    rmSync(folder, { recursive: true });
  });
  let state = seed;
  const random = (bound: number) => (state = (state * 48_271) % (2 ** 31 - 1)) % bound;
  const write = (count: number) => {
    const txn = store.begin();
    for (let n = 0; n < count; n++) {
      txn.beginRequest();
      const key = keyFromBytes(Buffer.from(`k${random(100)}`));
      if (random(8) === 0) txn.deleteRange({ type: 'single', key });
      else txn.put(key, Buffer.alloc(random(n % 2 ? 200_000 : 300), n), 0n as LeaseId);
      txn.endRequest();
    }
    txn.end();
  };
  if (seed % 2 === 0) {
    const txn = store.begin();
    const features = { enabled: [COMPRESSION_FEATURE], disabled: [], purgeIndex: 0 };
    txn.bucket('meta').put(featureSetKey, encodeFeatureSet(features));
    store.raiseFormat(featureSetFormat);
    txn.end();
  }
  write(300);
  await store.checkpoint();
  /** Resolves while the writer is held after its first pages. */
  const begin = (signal?: AbortSignal) => {
    held = new Promise((resolve) => (answer = resolve));
    return store.exportImage(signal, early);
  };
  return { store, backend, copies, random, write, begin, release };
}

describe.each(SEEDS)('with seed %d', (seed) => {
  it('flows before it is written, and neither shows nor delays later writes and compactions', async () => {
    const { store, copies, write, begin, release } = await open(seed);
    const expected = await read(await store.exportImage(undefined, databaseImage));
    const image = await begin();
    expect(copies()[0]).toBeLessThan(image.bytes);
    expect(image.revision).toBe(store.revision);
    write(50);
    const txn = store.begin();
    txn.compact(store.revision);
    txn.end();
    while (store.compactSlice() === 'more');
    expect(store.finishedCompactRevision).toBe(store.revision);
    const { bytes, error } = await read(image, release);
    expect([error, bytes.equals(expected.bytes), copies()]).toEqual([undefined, true, []]);
  });

  it('is finished although nobody reads it', async () => {
    const { store, copies } = await open(seed);
    const image = await store.exportImage(undefined, early);
    await expect.poll(copies).toEqual([image.bytes]);
    expect((await read(image)).bytes.length).toBe(image.bytes);
  });

  it.each([
    ['the disk fills up', 'disk-full'],
    ['its client leaves', 'io'],
    ['it is closed', 'io'],
    ['a value is damaged', 'corrupt'],
  ])('fails before its end, and leaves no file, if %s', async (event, code) => {
    const { store, backend, copies, random, begin, release } = await open(seed);
    const onDamage = vi.fn();
    store.onDamage(onDamage);
    if (event === 'a value is damaged') damageStore(backend, 'a bit of a value', random);
    const leaving = new AbortController();
    const image = await begin(leaving.signal);
    if (event === 'its client leaves') leaving.abort();
    const closing = event === 'it is closed' ? image.close() : undefined;
    release(event === 'the disk fills up' ? 0 : Infinity);
    const { bytes, error } = await read(image);
    await closing;
    expect(error).toMatchObject({ code });
    expect(bytes.length).toBeLessThan(image.bytes);
    expect(copies()).toEqual([]);
    expect(onDamage).toHaveBeenCalledTimes(code === 'corrupt' ? 1 : 0);
  });

  it('lets the store close, and is then either whole or fails', async () => {
    const { store, copies, begin, release } = await open(seed);
    const image = await begin();
    const closing = store.close();
    release();
    await closing;
    const { bytes, error } = await read(image);
    expect(bytes.length === image.bytes).toBe(error === undefined);
    expect(copies()).toEqual([]);
  });
});
