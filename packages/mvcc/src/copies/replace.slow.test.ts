// Tests replacing the database of a running store: nothing of the old one is seen again, a damaged replacement is
// refused, and a crash leaves either the old or the new one.
import { readFileSync, writeFileSync } from 'node:fs';
import { assert, describe, expect, it, vi } from 'vitest';
import {
  bytes,
  copyDatabase,
  key,
  NO_LEASE,
  request,
  scratch,
  summary,
  viewOf,
} from '../../test/scratch.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import type { LeaseId, Revision } from '../model.js';
import { VerifiedStore } from './prepared-store.js';
import { MvccStore } from '../store.js';

const { path } = scratch();

async function openStore(database = path()): Promise<MvccStore> {
  return MvccStore.open(await SqliteBackend.open(database), { verify: true });
}

/** Applies the entries `from` to `to`, each of which puts a different key. */
function write(store: MvccStore, from: number, to: number, lease = NO_LEASE): void {
  for (let index = from; index <= to; index++) {
    const txn = store.begin();
    request(txn, () => txn.put(key(`key-${index}`), bytes('v'), lease));
    txn.setConsistentIndex({ index, term: 3 }, bytes(`{"voters":[${index}]}`));
    txn.end();
  }
}

/** Exports a copy of the store into a file next to the path `beside`. */
async function copyOf(store: MvccStore, beside: string): Promise<string> {
  const image = await store.exportImage();
  const parts: Uint8Array[] = [];
  for await (const chunk of image.chunks) parts.push(chunk);
  await image.close();
  writeFileSync(`${beside}.received`, Buffer.concat(parts));
  return `${beside}.received`;
}

async function prepare(
  store: MvccStore,
  file: string,
  spareBytes?: number,
): Promise<VerifiedStore> {
  const backend = await SqliteBackend.open(file, { locked: false });
  const prepared = await store.prepare(file, backend, spareBytes);
  assert.instanceOf(prepared, VerifiedStore);
  return prepared;
}

/** Creates a store with five entries and, next to it, the copy of a store with nine. */
async function pair(): Promise<{
  readonly database: string;
  readonly store: MvccStore;
  readonly file: string;
}> {
  const database = path();
  const leader = await openStore();
  write(leader, 1, 9, 7n as LeaseId);
  const file = await copyOf(leader, database);
  await leader.close();
  const store = await openStore(database);
  write(store, 1, 5);
  await store.checkpoint();
  return { database, store, file };
}

describe('an image', () => {
  it('says which batch it is of', async () => {
    const store = await openStore();
    write(store, 1, 4);
    const image = await store.exportImage();
    expect(image.consistentIndex).toEqual({ index: 4, term: 3 });
    expect(Buffer.from(image.confState ?? []).toString()).toBe('{"voters":[4]}');
    await image.close();
    await store.close();
  });
});

describe('a store that is replaced', () => {
  it('serves the old state until then, and only the new one afterwards, under the same object', async () => {
    const { database, store, file } = await pair();
    const prepared = await prepare(store, file);
    expect(prepared.consistentIndex).toEqual({ index: 9, term: 3 });
    const installing = store.install(prepared);
    expect(store.revision).toBe(6);
    await installing;
    expect(store.revision).toBe(10);
    expect(store.consistentIndex).toEqual({ index: 9, term: 3 });
    expect(store.takeRecoveredLeases().size).toBe(9);
    write(store, 10, 12);
    await store.checkpoint();
    await store.close();
    const again = await openStore(database);
    expect(again.consistentIndex.index).toBe(12);
    expect(again.verify()).toEqual([]);
    await again.close();
  });

  it('never has two key indexes if the memory is short', async () => {
    const { store, file } = await pair();
    const beside = await prepare(store, file, 2 * store.indexBytes);
    expect(beside.core.index.keys).toBe(9);
    const prepared = await prepare(store, file, 1.5 * store.indexBytes);
    expect(prepared.core.index.keys).toBe(0);
    await store.install(prepared);
    expect(summary(store.readNewest())).toContain('key-9=v@10');
    expect(store.takeRecoveredLeases().size).toBe(9);
    expect(store.verify()).toEqual([]);
    await store.close();
    expect(store.indexBytes).toBe(0);
  });

  it('refuses a damaged record also if the memory is short', async () => {
    const { store, file } = await pair();
    writeFileSync(file, readFileSync(file, 'latin1').replaceAll('key-7', 'kex-7'), 'latin1');
    await expect(prepare(store, file, 0)).rejects.toMatchObject({ code: 'corrupt' });
    expect(store.revision).toBe(6);
    await store.close();
  });

  it('ends reads that are under way with `replaced`: their place means nothing any more', async () => {
    const { store, file } = await pair();
    const view = viewOf(store.read(3 as Revision));
    const cursor = view.cursor({ type: 'all' }, { keysOnly: false });
    await store.install(await prepare(store, file));
    expect(() => cursor.next(1)).toThrow(expect.objectContaining({ code: 'replaced' }));
    expect(summary(store.readNewest())).toContain('key-9=v@10');
    await store.close();
  });

  it.each(['before', 'after'])(
    'repeats a checkpoint that finds the old database closed %s the swap',
    async (when) => {
      const { database, store: first, file } = await pair();
      await first.close();
      const backend = await SqliteBackend.open(database);
      await using store = await MvccStore.open(backend);
      const checkpoint = backend.checkpoint.bind(backend);
      const prepareReplacement = backend.prepareReplacement.bind(backend);
      let goOn = (): void => undefined;
      const delayed = new Promise<void>((resolve) => (goOn = resolve)).then(() => checkpoint());
      vi.spyOn(backend, 'checkpoint').mockReturnValueOnce(delayed);
      vi.spyOn(backend, 'prepareReplacement').mockImplementation(async (received) => {
        await prepareReplacement(received);
        if (when === 'after') return;
        goOn();
        await Promise.allSettled([delayed]);
      });
      const interrupted = store.checkpoint();
      await store.install(await prepare(store, file));
      goOn();
      expect(await interrupted).toEqual({ index: 9, term: 3 });
      await expect(delayed).rejects.toMatchObject({ code: 'closed' });
      expect(store.failure).toBeUndefined();
    },
  );

  it('lets copies and checkpoints that are asked for meanwhile be of the new state', async () => {
    const { store, file } = await pair();
    const prepared = await prepare(store, file);
    for (let n = 0; n < 40; n++) {
      const txn = store.begin();
      request(txn, () => txn.put(key(`large-${n}`), new Uint8Array(1_000_000), NO_LEASE));
      txn.end();
    }
    await store.checkpoint();
    // This export is still running when the store is replaced, because its 40 MB are copied in several parts.
    const early = store.exportImage();
    const installing = store.install(prepared);
    const asked = new Promise<void>((resolve, reject) => {
      const untilReplaced = (): void => {
        if (store.revision === 10) resolve();
        else store.checkpoint().then(untilReplaced, reject);
      };
      untilReplaced();
    });
    await installing;
    await asked;
    const image = await early;
    expect([5, 9]).toContain(image.consistentIndex.index);
    await image.close();
    write(store, 10, 10);
    expect(await store.checkpoint()).toEqual({ index: 10, term: 3 });
    await store.close();
  });

  it('refuses a copy with a flipped bit, and keeps what it has', async () => {
    const { store, file } = await pair();
    const image = readFileSync(file);
    const at = image.indexOf('key-7');
    image[at] = (image[at] ?? 0) ^ 1;
    writeFileSync(file, image);
    await expect(prepare(store, file)).rejects.toThrow(
      expect.objectContaining({ code: 'corrupt' }),
    );
    write(store, 6, 6);
    expect(store.revision).toBe(7);
    await store.close();
  });

  it('can be replaced again', async () => {
    const { database, store, file } = await pair();
    await store.install(await prepare(store, file));
    const leader = await openStore();
    write(leader, 1, 20);
    const second = await copyOf(leader, database);
    await leader.close();
    await store.install(await prepare(store, second));
    expect(store.consistentIndex.index).toBe(20);
    await store.close();
  });
});

describe('a crash while a store is replaced', () => {
  it('before the replacement is prepared: the old state', async () => {
    const { database, store, file } = await pair();
    await prepare(store, file);
    const left = path();
    copyDatabase(database, left);
    const survivor = await openStore(left);
    expect(survivor.consistentIndex.index).toBe(5);
    await survivor.close();
    await store.close();
  });

  it('with the old log still there, or already gone: the new state', async () => {
    const { store, file } = await pair();
    const prepared = await prepare(store, file);
    const survivors = [path(), path()] as const;
    await store.close();
    for (const left of survivors) {
      const old = await openStore(left);
      write(old, 1, 5);
      await old.checkpoint();
      copyDatabase(left, `${left}-copy`);
      await old.close();
      copyDatabase(`${left}-copy`, left);
      writeFileSync(`${left}.next`, readFileSync(prepared.path));
    }
    writeFileSync(`${survivors[1]}-wal`, '');
    for (const left of survivors) {
      const survivor = await openStore(left);
      expect(survivor.consistentIndex.index).toBe(9);
      expect(survivor.verify()).toEqual([]);
      await survivor.close();
    }
  });
});
