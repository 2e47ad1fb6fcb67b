/**
 * Tests the database file when it is copied without SQLite's WAL. Goal: after a checkpoint the file holds everything
 * that was written before, however busy the store is, and a torn copy is refused unless it is exactly a state that the
 * store once had. Method: a seed mixes the pages that a real store's file had before and after checkpoints, or
 * truncates the file.
 * Promise: current
 */
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { beforeAll, describe, expect, it } from 'vitest';
import { digestOf, digestOfFile } from '../../test/copied-contents.js';
import { bytes, scratch } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { StoreContents } from '../state/store-contents.js';
import { MvccStore } from '../store.js';
import { fillStore, type RandomBelow } from '../testing/damage.js';
import { applyEntries } from '../testing/workload.js';

const pageBytes = 4096;
const { path } = scratch();

it.each([
  ['the main thread', Infinity],
  ['a worker thread', 0],
])('is complete after each checkpoint while %s keeps writing', async (_, threadBytesMin) => {
  const file = path();
  const backend = await SqliteBackend.open(file, { threadBytesMin });
  await using store = await MvccStore.open(backend, { limits: { commitBatchesMax: 2 } });
  let index = 0;
  for (let round = 0; round < 15; round++) {
    const before = index;
    const checkpoint = { isDone: false };
    const running = store.checkpoint().finally(() => (checkpoint.isDone = true));
    while (!checkpoint.isDone) {
      applyEntries(store, index, ++index);
      // A read opens an SQLite read transaction on the newest commit.
      store.bucket('auth').get(bytes('authEnabled'));
      await nextTurn();
    }
    await running;
    const copy = path();
    copyFileSync(file, copy);
    const found = await digestOfFile(copy, (copied) => {
      expect(new StoreContents(copied).position.consistentIndex).toBeGreaterThanOrEqual(before);
      return digestOf(copied);
    });
    expect(found, `round ${round}`).not.toBe('refused');
    rmSync(copy);
  }
});

describe('a torn copy', () => {
  /**
   * The bytes of the database file after each checkpoint, and the SHA-256 of the store's contents at each of these
   * points.
   */
  const files: Buffer[] = [];
  const states = new Set<string>();

  beforeAll(async () => {
    const file = path();
    const backend = await SqliteBackend.open(file);
    await using store = await MvccStore.open(backend);
    fillStore(store);
    const random = seededRandom(0);
    for (let round = 0, index = 120; round < 24; round++) {
      applyEntries(store, index, (index += 1 + random(round % 2 === 0 ? 2 : 40)));
      // Compaction frees pages that are then used again, and reclaiming moves pages and shortens the file.
      while (store.compactSlice() === 'more');
      if (round % 5 === 4) while (store.reclaimSlice() === 'more');
      await store.checkpoint();
      files.push(readFileSync(file));
      states.add(digestOf(backend));
    }
  });

  const version = (at: number): Buffer => files[Math.min(at, files.length - 1)] ?? Buffer.alloc(0);

  /**
   * Builds a torn file, taking each page from the version that `choose` returns for it. It ends at the first page that
   * the chosen version lacks.
   */
  function mix(choose: (page: number) => Buffer): Buffer {
    const pages: Buffer[] = [];
    for (let page = 0; ; page++) {
      const found = choose(page).subarray(page * pageBytes, (page + 1) * pageBytes);
      if (found.length === 0) return Buffer.concat(pages);
      pages.push(found);
    }
  }

  const tears: Readonly<Record<string, (first: number, random: RandomBelow) => Buffer>> = {
    'checkpoints overtake the reader': (first, random) => {
      let at = first;
      return mix(() => version(random(8) === 0 ? ++at : at));
    },
    'the member is killed during a checkpoint': (first, random) => {
      const written = random(version(first + 1).length / pageBytes);
      return mix((page) => version(page < written ? first + 1 : first));
    },
    'any pages are older': (first, random) => mix(() => version(first + random(2))),
    'one page is older': (first, random) => {
      const older = random(version(first).length / pageBytes);
      return mix((page) => version(page === older ? first : first + 1));
    },
    'a page is read while it is written': (first, random) => {
      const at = 512 * random(version(first).length / 512);
      return Buffer.concat([version(first).subarray(0, at), version(first + 1).subarray(at)]);
    },
    'it is cut short': (first, random) => {
      const { length } = version(first);
      const lost = [1 + random(pageBytes), pageBytes * (1 + random(3)), 1 + random(length)];
      return version(first).subarray(0, length - (lost[random(3)] ?? 0));
    },
  };

  it.each(Object.entries(tears))(
    'is refused or is a state that once existed, when %s',
    async (_, tear) => {
      let refused = 0;
      for (const seed of fixedThenNewSeeds(10, 25)) {
        const random = seededRandom(seed);
        const copy = path();
        writeFileSync(copy, tear(random(files.length - 1), random));
        const found = await digestOfFile(copy);
        if (found === 'refused') refused++;
        else expect(states, `seed ${seed}`).toContain(found);
        rmSync(copy);
      }
      expect(refused).toBeGreaterThan(0);
    },
    3_600_000,
  );
});
