/**
 * Goal: no copy of a store contains damage. Method: a seed chooses how to damage a store, through its backend or in its
 * file. Each way of copying it must then either fail or give exactly the undamaged contents. `@kv/etcdutl` repeats this on
 * every storage engine and with its commands.
 * Promise: verified
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fixedThenNewSeeds, newSeeds } from '@kv/harness/campaign';
import Database from 'better-sqlite3';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { digestOf, digestOfFile } from '../../test/copied-contents.js';
import { bytes, scratch } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { SqliteSource } from '../backend/sqlite/sqlite-source.js';
import { StoreContents } from './store-contents.js';
import { MvccStore } from '../store.js';
import { damageKinds, damageStore, fillStore } from '../testing/damage.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { applyEntries } from '../testing/workload.js';
import { runToCompletion, verifyStore } from './verification.js';

const { path } = scratch();
const corrupt = expect.objectContaining({ code: 'corrupt' }) as Error;

async function filled(): Promise<{ backend: MemoryBackend; store: MvccStore }> {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  fillStore(store);
  await store.checkpoint();
  return { backend, store };
}

describe('a store that is damaged while it is open', () => {
  it.each(damageKinds)('is refused by every reader, and tells its owner: %s', async (kind) => {
    for (const seed of newSeeds(2, 4)) {
      const { backend, store } = await filled();
      const told = vi.fn();
      store.onDamage(told);
      await store.exportImage();
      damageStore(backend, kind, seededRandom(seed));
      expect(() => digestOf(backend), `seed ${seed}`).toThrow(corrupt);
      await expect(store.exportImage(), `seed ${seed}`).rejects.toEqual(corrupt);
      expect(told.mock.calls).toEqual([[corrupt]]);
      const receiver = await MvccStore.open(new MemoryBackend());
      receiver.onDamage(told);
      await expect(receiver.prepare('received', backend), `seed ${seed}`).rejects.toEqual(corrupt);
      expect([receiver.failure, told.mock.calls.length]).toEqual([undefined, 1]);
    }
  });

  it('is refused when a row has gone back to an older version with a valid checksum', async () => {
    const { backend, store } = await filled();
    const older = backend.readRow('lease', bytes('last')) ?? bytes('');
    applyEntries(store, 120, 121);
    await store.checkpoint();
    backend.begin();
    backend.writeRow('lease', bytes('last'), older);
    backend.commit();
    expect(() => new StoreContents(backend)).toThrow(corrupt);
    await expect(store.exportImage()).rejects.toEqual(corrupt);
  });

  it('is refused when a row is lost after the rows were verified', async () => {
    const { backend } = await filled();
    const contents = new StoreContents(backend);
    backend.begin();
    backend.deleteRow('auth', bytes('authEnabled'));
    backend.commit();
    expect(() => [...contents.rows('auth')]).toThrow(corrupt);
  });
});

describe('a damaged file of SQLite', () => {
  let intact: Buffer;
  let digest: string;
  beforeAll(async () => {
    const file = path();
    const store = await MvccStore.open(await SqliteBackend.open(file));
    fillStore(store);
    await store.close();
    intact = readFileSync(file);
    digest = await digestOfFile(file);
    expect(digest).not.toBe('refused');
  });

  /** Reads the file over a plain SQLite connection, as the worker thread that makes copies does. */
  function readInThread(file: string): string {
    const database = new Database(file);
    try {
      const source = SqliteSource.of(database);
      runToCompletion(verifyStore(source));
      return digestOf(source);
    } finally {
      database.close();
    }
  }

  it('is refused or exact, whichever bit is flipped', async () => {
    const outcomes = new Set<string>();
    for (const seed of fixedThenNewSeeds(20, 60)) {
      const random = seededRandom(seed);
      const damaged = Buffer.from(intact);
      // Every second bit flip hits the start of a page, where SQLite describes the page's structure.
      const at = 4096 * random(intact.length / 4096) + random(seed % 2 === 0 ? 4096 : 32);
      damaged[at] = (damaged[at] ?? 0) ^ (1 << random(8));
      const file = path();
      writeFileSync(file, damaged);
      const restored = await digestOfFile(file);
      const sent = await digestOfFile(file, () => readInThread(file));
      for (const outcome of [restored, sent]) {
        expect(['refused', digest], `seed ${seed}`).toContain(outcome);
        outcomes.add(outcome);
      }
      rmSync(file);
    }
    expect(outcomes.size).toBe(2);
  }, 3_600_000);

  it('is refused by a receiver that verifies in a thread, whenever one that does not refuses it', async () => {
    const receive = async (content: Buffer, readAheadRecordsMin: number): Promise<string> => {
      const file = path();
      writeFileSync(file, content);
      const limits = { readAheadRecordsMin };
      await using receiver = await MvccStore.open(new MemoryBackend(), { limits });
      const backend = await SqliteBackend.open(file, { locked: false });
      if (readAheadRecordsMin === 1) {
        backend.readRecords = () => expect.fail('the main thread reads no value');
      }
      return await receiver.prepare(file, backend).then(
        () => 'accepted',
        (error: unknown) => String((error as { code?: string }).code),
      );
    };
    expect(await receive(intact, 1)).toBe('accepted');
    for (const seed of newSeeds(2, 3)) {
      const file = path();
      writeFileSync(file, intact);
      const database = new Database(file);
      const column = seed % 2 === 0 ? 'head' : 'tail';
      const rows = database
        .prepare<[], [number, Buffer]>(`SELECT seq, ${column} FROM record WHERE length(tail) > 0`)
        .raw()
        .all();
      const random = seededRandom(seed);
      const [seq, part] = rows[random(rows.length)] ?? expect.fail('the store has records');
      const at = random(part.length);
      part[at] = (part[at] ?? 0) ^ (1 << random(8));
      database.prepare(`UPDATE record SET ${column} = ? WHERE seq = ?`).run(part, seq);
      database.close();
      const damaged = readFileSync(file);
      expect([await receive(damaged, Infinity), await receive(damaged, 1)], `seed ${seed}`).toEqual(
        ['corrupt', 'corrupt'],
      );
    }
  }, 3_600_000);

  it('is refused when the name of a bucket is no longer valid UTF-8', async () => {
    const file = path();
    const damaged = intact.toString('latin1').replaceAll('authauthEnabled', 'a\xf5thauthEnabled');
    writeFileSync(file, damaged, 'latin1');
    expect(await digestOfFile(file)).toBe('refused');
    expect(() => readInThread(file)).toThrow(corrupt);
  });

  it('is not sent when an intact record has another number, under which no read would find it', () => {
    const file = path();
    writeFileSync(file, intact);
    const database = new Database(file);
    database.exec('UPDATE record SET seq = seq + 1024 WHERE seq = (SELECT max(seq) FROM record)');
    database.close();
    expect(() => readInThread(file)).toThrow(corrupt);
  });
});
