/**
 * Goal: a streamed snapshot is the store as of its start, although writes and compactions go on, and a damaged store never yields a
 * complete one. Method: a seed works on the store between the chunks; the result is opened and compared with a store in memory.
 */
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, it, vi } from 'vitest';
import { applyMixed, describeStore, switchCompression } from '../../test/mixed-workload.js';
import { scratch } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import type { StoreImage } from '../api/options.js';
import { MvccStore } from '../store.js';
import { damageKinds, damageStore, fillStore } from '../testing/damage.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { runToCompletion, verifyStore } from '../state/verification.js';

const folder = scratch();
const SEEDS = fixedThenNewSeeds(4, 5);
const limits = { streamedImageBytesMin: 0, compactionRecordsMax: 30 };

const open = async (path: string, expectsCompression = false): Promise<MvccStore> =>
  MvccStore.open(await SqliteBackend.open(path, { expectsCompression }), { limits });

const copiesOf = (path: string): string[] =>
  readdirSync(dirname(path)).filter((name) => name.startsWith(`${basename(path)}.image`));

async function readAll(image: StoreImage, between: () => void = () => undefined): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of image.chunks) {
      chunks.push(chunk);
      between();
    }
  } finally {
    await image.close();
  }
  return Buffer.concat(chunks);
}

function compactAll(store: MvccStore): void {
  const txn = store.begin();
  txn.compact(store.revision);
  txn.end();
}

it(
  'is the store as of its start, while writes and compactions go on',
  async () => {
    for (const seed of SEEDS) {
      const path = folder.path();
      await using store = await open(path, seed % 4 === 0);
      if (seed % 2 === 0) await switchCompression(store, seed % 4 === 0 ? 'dictionary' : 'plain');
      // The first seeds have no records, or so few that they fit into the root page.
      applyMixed(store, seed, [0, 1][seed - 1] ?? 400 + seededRandom(seed)(400));
      store.compactSlice();
      const work = (): void => {
        applyMixed(store, seed, 40);
        for (let n = 0; n < 5; n++) store.compactSlice();
      };
      const making = store.exportImage();
      work();
      const image = await making;
      expect(image.isStreamed).toBe(true);
      for (const name of copiesOf(path))
        expect(statSync(`${dirname(path)}/${name}`).size).toBeLessThan(100_000);
      const bytes = await readAll(image, work);
      expect([bytes.length, copiesOf(path)]).toEqual([image.bytes, []]);

      const received = folder.path();
      writeFileSync(received, bytes);
      const backend = await SqliteBackend.open(received);
      await using copy = await MvccStore.open(backend);
      runToCompletion(verifyStore(backend));
      expect([copy.verify(), copy.consistentIndex]).toEqual([[], image.consistentIndex]);
      const model = await MvccStore.open(new MemoryBackend());
      applyMixed(model, seed, image.consistentIndex.index + 30);
      applyMixed(copy, seed, 30);
      expect(describeStore(copy)).toEqual(describeStore(model));
      await copy.defragment(new AbortController().signal);
      expect(copy.verify()).toEqual([]);
    }
  },
  60_000 * SEEDS.length,
);

it.each(damageKinds)('is not completed with %s, and reports the damage', async (kind) => {
  const backend = await SqliteBackend.open(folder.path());
  await using store = await MvccStore.open(backend, { limits });
  const onDamage = vi.fn();
  store.onDamage(onDamage);
  fillStore(store);
  await store.checkpoint();
  damageStore(backend, kind, seededRandom(1));
  await expect(store.exportImage().then(readAll)).rejects.toMatchObject({ code: 'corrupt' });
  expect(onDamage).toHaveBeenCalledOnce();
});

it('holds a compaction back for one stream only', async () => {
  await using store = await open(folder.path());
  applyMixed(store, 1, 50);
  const isStreamed = async (): Promise<boolean> => {
    const image = await store.exportImage();
    await image.close();
    return image.isStreamed === true;
  };
  const first = await store.exportImage();
  compactAll(store);
  expect([store.compactSlice(), await isStreamed()]).toEqual(['waiting', false]);
  await first.close();
  expect(await isStreamed()).toBe(false);
  while (store.compactSlice() === 'more');
  expect([store.finishedCompactRevision, await isStreamed()]).toEqual([store.revision, true]);
});

it('fails, and leaves no file, if it is cancelled or the store is closed', async () => {
  const path = folder.path();
  const store = await open(path);
  applyMixed(store, 1, 50);
  const leaving = new AbortController();
  const cancelled = store.exportImage(leaving.signal);
  leaving.abort(new Error('gone'));
  await expect(cancelled).rejects.toThrow('gone');
  const image = await store.exportImage();
  expect(image.isStreamed).toBe(true);
  await store.close();
  expect(copiesOf(path)).toEqual([]);
  await expect(readAll(image)).rejects.toMatchObject({ code: 'closed' });
});
