// Tests what is specific to the SQLite backend: pragmas, query plans, refused files, a full disk, flipped bits, a torn
// WAL, and that the WAL stays short.
// Promise: detected
import { Buffer } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
  copyFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { runSeed, scaled } from '@kv/harness/campaign';
import Database from 'better-sqlite3';
import { describe, expect, it, vi } from 'vitest';
import {
  bytes,
  copyDatabase,
  EVERYTHING,
  finish,
  key,
  NO_LEASE,
  request,
  rev,
  scratch,
  summary,
  viewOf,
} from '../../../test/scratch.js';
import { MvccError } from '../../errors.js';
import type { MvccLimits } from '../../api/limits.js';
import { MvccStore } from '../../store.js';
import { DRIVE_CACHE_SETTINGS } from './drive-cache.js';
import { checkEngineVersion, checkNodeVersion } from './engine-version.js';
import { SqliteBackend } from './sqlite-backend.js';
import type { SqliteBackendOptions } from './sqlite-backend.js';
import { INSERT_RECORDS_MAX, sql } from './statements.js';

const { path } = scratch();

async function openStore(
  database: string,
  options: SqliteBackendOptions = {},
  limits: Partial<MvccLimits> = {},
): Promise<MvccStore> {
  return MvccStore.open(await SqliteBackend.open(database, options), { verify: true, limits });
}

/** Applies the log entries `from` to `to`, one per batch. Each puts one of 50 keys. */
function write(store: MvccStore, from: number, to: number, valueBytes = 300): void {
  for (let index = from; index <= to; index++) {
    const txn = store.begin();
    request(txn, () =>
      txn.put(key(`key-${index % 50}`), bytes(`${index}`.padEnd(valueBytes, '.')), NO_LEASE),
    );
    txn.bucket('lease').put(bytes(`row-${index % 9}`), bytes(`${index}`));
    txn.setConsistentIndex({ index, term: 1 });
    txn.end();
  }
}

describe('settings', () => {
  it('hold for the file: write-ahead log, incremental vacuum, identity, version', async () => {
    const database = path();
    const store = await openStore(database);
    write(store, 1, 3);
    await store.close();
    const plain = new Database(database);
    const read = (pragma: string): unknown => plain.pragma(pragma, { simple: true });
    expect(read('journal_mode')).toBe('wal');
    expect(read('auto_vacuum')).toBe(2);
    expect(read('page_size')).toBe(4096);
    expect(read('application_id')).toBe(0x6b76_6d76);
    expect(read('user_version')).toBe(1);
    plain.close();
  });

  it("make SQLite's syncs reach the drive on macOS, as Node's do", async () => {
    const pragma = vi.spyOn(Database.prototype, 'pragma');
    await (await SqliteBackend.open(path())).close();
    const settings = pragma.mock.calls.map(([setting]) => setting);
    pragma.mockRestore();
    expect(settings).toEqual(expect.arrayContaining([...DRIVE_CACHE_SETTINGS]));
    const plain = new Database(':memory:');
    for (const setting of DRIVE_CACHE_SETTINGS) {
      plain.pragma(setting);
      const [name = ''] = setting.split(' ');
      expect(plain.pragma(name, { simple: true }), name).toBe(1);
    }
    plain.close();
  });

  it('no statement scans a table', async () => {
    const database = path();
    await (await SqliteBackend.open(database)).close();
    const plain = new Database(database);
    for (const [name, text] of Object.entries(sql)) {
      if (['begin', 'beginRead', 'commit', 'rollback'].includes(name)) continue;
      const parameters = Array.from({ length: text.split('?').length - 1 }, () => null);
      const plan = plain.prepare(`EXPLAIN QUERY PLAN ${text}`).all(...parameters) as {
        detail: string;
      }[];
      const scans = plan.filter(({ detail }) => /^SCAN (record|row)/.test(detail));
      expect(scans, name).toEqual([]);
    }
    plain.close();
  });

  it('inserts any number of records per batch', async () => {
    const backend = await SqliteBackend.open(path());
    let seq = 0;
    for (let count = 1; count <= 2 * INSERT_RECORDS_MAX + 1; count++) {
      backend.begin();
      for (let i = 0; i < count; i++) backend.appendRecord(++seq, bytes('h'), bytes('t'));
      backend.commit();
    }
    expect(backend.scanHeads(1, 1000, 1e6)).toHaveLength(seq);
    await backend.close();
  });
});

describe('refusals', () => {
  it('of a store in memory on a Node that is too old', () => {
    using versions = vi.spyOn(process, 'versions', 'get');
    versions.mockReturnValue({ ...process.versions, node: '20.20.2' });
    expect(() => SqliteBackend.inMemory()).toThrow('Node 20.20.2 is too old');
  });

  it('of a Node that is too old', () => {
    for (const bad of ['20.20.2', '25.9.0']) {
      expect(() => {
        checkNodeVersion(bad);
      }).toThrow(expect.objectContaining({ code: 'old-engine' }) as Error);
    }
    for (const good of ['26.0.0', '100.0.0']) {
      checkNodeVersion(good);
    }
  });

  it('of an engine with the WAL-reset bug', () => {
    for (const bad of ['3.7.0', '3.51.2', '3.50.99', '2.99.99']) {
      expect(() => {
        checkEngineVersion(bad);
      }).toThrow(expect.objectContaining({ code: 'old-engine' }) as Error);
    }
    for (const good of ['3.51.3', '3.54.1', '3.100.0', '4.0.0']) checkEngineVersion(good);
  });

  it('of a folder that does not exist', async () => {
    await expect(SqliteBackend.open(join(path(), 'missing/db'))).rejects.toBeInstanceOf(Error);
  });

  it('of a second opener, in this process and in another, until the first closes', async () => {
    const database = path();
    const first = await SqliteBackend.open(database);
    const refused = {
      code: 'in-use',
      message: expect.stringContaining('this process already has') as string,
    };
    await expect(SqliteBackend.open(database)).rejects.toMatchObject(refused);
    const program = `
      const { SqliteBackend } = await import(process.argv[1]);
      await SqliteBackend.open(process.argv[2]).catch((error) => console.log(error.code, error.message));`;
    const built = join(import.meta.dirname, '../../../dist/index.js');
    const said = execFileSync(
      process.execPath,
      ['--input-type=module', '-e', program, built, database],
      { encoding: 'utf8' },
    );
    expect(said).toMatch(/^in-use .* another process has this store open/);
    await first.close();
    await (await SqliteBackend.open(database)).close();
  });
});

describe('a full disk', () => {
  it('stops the thread that writes: the next transaction says so, and every commit before is whole', async () => {
    const database = path();
    const store = await openStore(
      database,
      { databaseBytesMax: 400_000, threadBytesMin: 0 },
      { commitBatchesMax: 1 },
    );
    let index = 0;
    await expect(async () => {
      for (; index < 5000; index++) {
        write(store, index + 1, index + 1, 2000);
        await store.gate();
      }
    }).rejects.toMatchObject({ code: 'disk-full' });
    await expect(store.checkpoint()).rejects.toMatchObject({ code: 'poisoned' });
    await store.close();
    const again = await openStore(database);
    const kept = again.consistentIndex.index;
    expect(kept).toBeGreaterThan(50);
    expect(kept).toBeLessThan(index);
    expect(again.revision).toBe(kept + 1);
    write(again, kept + 1, kept + 50, 2000);
    await again.close();
  });

  it.each([1, 8])(
    'is a typed error, keeps every commit before it whole (of %i batches), and works again with space',
    async (commitBatchesMax) => {
      const database = path();
      const store = await openStore(database, { databaseBytesMax: 400_000 }, { commitBatchesMax });
      let index = 0;
      let failure: unknown;
      while (failure === undefined && index < 5000) {
        try {
          write(store, index + 1, index + 1, 2000);
          index++;
        } catch (error) {
          failure = error;
        }
      }
      expect(failure).toBeInstanceOf(MvccError);
      expect(failure).toMatchObject({ code: 'disk-full' });
      expect(() => store.begin()).toThrow(expect.objectContaining({ code: 'poisoned' }) as Error);
      await store.close();
      const again = await openStore(database);
      const kept = index - (index % commitBatchesMax);
      expect(again.consistentIndex.index).toBe(kept);
      expect(again.revision).toBe(kept + 1);
      write(again, kept + 1, kept + 50, 2000);
      await again.close();
    },
  );
});

/**
 * The times, in milliseconds, that are recorded for the revisions of the stores that get damaged. There are enough to
 * fill several pages.
 */
const times = Array.from({ length: 1000 }, (_, i) => 10 * i);

/** Raises the data format, and records one of `times` for each revision of the store until either runs out. */
function writeTimes(store: MvccStore): void {
  const txn = store.begin();
  store.raiseFormat(2);
  for (const [i, timeMs] of times.entries()) {
    if (i < store.revision) store.revisionTimes.record(rev(i + 1), timeMs);
  }
  txn.end();
}

/** Opens a damaged store and reads everything. Returns the contents as text, or a note that the store was refused. */
async function readAll(database: string): Promise<string> {
  let store: MvccStore | undefined;
  try {
    store = await openStore(database);
    const past = viewOf(store.read(rev(store.revision - 20)));
    const rows = [...store.bucket('lease').entries()].map((row) => row.map(String).join(':'));
    return [
      store.consistentIndex.index,
      summary(store.readNewest()),
      summary(past),
      rows.join(),
      times.map((timeMs) => store?.revisionTimes.revisionAt(timeMs)).join(),
      finish(store.hashKv()).hash,
    ].join('\n');
  } catch (error) {
    expect(error).toBeInstanceOf(MvccError);
    expect(['corrupt', 'not-a-store', 'io', 'newer-schema']).toContain((error as MvccError).code);
    return 'refused';
  } finally {
    await store?.close();
  }
}

describe('a flipped bit in the database', () => {
  it('gives an error or the right answer, never a wrong one', async () => {
    console.log(`flipped bits: KV_SEED=${runSeed}`);
    const database = path();
    const store = await openStore(database);
    write(store, 1, 300);
    writeTimes(store);
    await store.close();
    const intact = readFileSync(database);
    const expected = await readAll(database);
    let refused = 0;
    const flips = scaled(24, 100);
    for (let i = 0; i < flips; i++) {
      // Every second bit flip hits the first bytes of a page, where SQLite describes the page's structure.
      const random = (runSeed + Math.imul(i + 1, 0x9e37_79b1)) >>> 0;
      const page = random % (intact.length / 4096);
      const offset =
        i % 2 === 0 ? page * 4096 + ((random >>> 8) % 64) : (random >>> 3) % intact.length;
      const damaged = Buffer.from(intact);
      damaged[offset] = (damaged[offset] ?? 0) ^ (1 << (random & 7));
      const target = path();
      writeFileSync(target, damaged);
      const found = await readAll(target);
      if (found === 'refused') refused++;
      else expect(found, `offset ${offset}, bit ${random & 7}`).toBe(expected);
    }
    expect(refused).toBeGreaterThan(flips / 4);
  }, 120_000);

  it('a lost record and a lost row are noticed, though every checksum that is left matches', async () => {
    for (const loss of [
      'DELETE FROM record WHERE seq = 7',
      "DELETE FROM row WHERE bucket = 'lease' AND key = CAST('row-3' AS BLOB)",
    ]) {
      const database = path();
      const store = await openStore(database);
      write(store, 1, 20);
      await store.close();
      const plain = new Database(database);
      expect(plain.prepare(loss).run().changes).toBe(1);
      plain.close();
      await expect(openStore(database)).rejects.toMatchObject({
        code: 'corrupt',
        message: expect.stringContaining('are not those that were written') as string,
      });
    }
  });
});

describe("SQLite's log cut at any byte by a crash", () => {
  it('leaves the state after some commit, never before the last checkpoint', async () => {
    const database = path();
    const store = await openStore(database, {}, { commitBatchesMax: 3 });
    write(store, 1, 30);
    const durable = await store.checkpoint();
    expect(durable.index).toBe(30);
    const synced = statSync(`${database}-wal`).size;
    write(store, 31, 60);
    const expected: string[] = [];
    for (let index = 0; index <= 60; index++) {
      expected.push(index < 1 ? '' : summary(viewOf(store.read(rev(index + 1)))));
    }
    const written = statSync(`${database}-wal`).size;
    expect(written).toBeGreaterThanOrEqual(synced);
    const found = new Set<number>();
    for (let i = 0; i <= 40; i++) {
      const target = path();
      copyDatabase(database, target);
      truncateSync(`${target}-wal`, Math.floor((written * i) / 40));
      const again = await openStore(target);
      const { index } = again.consistentIndex;
      expect(index).toBeGreaterThanOrEqual(30);
      expect(summary(again.readNewest())).toBe(expected[index]);
      found.add(index);
      await again.close();
    }
    expect(found.size).toBeGreaterThan(5);
    await store.close();
  }, 120_000);
});

describe('space', () => {
  it.each([
    ['this thread writes', {}],
    ['another one does', { threadBytesMin: 0 }],
  ])(
    'the log starts over although writes never pause, when %s',
    async (_who, settings) => {
      const database = path();
      await using store = await openStore(
        database,
        { logBytesMax: 200_000, ...settings },
        { commitBatchesMax: 64 },
      );
      // Run one checkpoint in advance, because the first one also has to start the worker thread.
      await store.checkpoint();
      let gates = 0;
      // Start with a WAL above its limit. On a machine where checkpoints outpace writes, it would never grow that far.
      const before = 300;
      write(store, 1, before, 1000);
      let index = before;
      let largest = 0;
      for (let round = 0; round < 30; round++) {
        const running = { value: true };
        const checkpoint = store.checkpoint().finally(() => {
          running.value = false;
        });
        do {
          const gate = store.gate();
          if (gate !== undefined) {
            gates++;
            await gate;
          }
          write(store, index + 1, index + 4, 1000);
          index += 4;
          await new Promise(setImmediate);
        } while (running.value);
        await checkpoint;
        largest = Math.max(largest, store.size().logBytes);
      }
      expect(gates).toBeGreaterThan(0);
      // Each batch writes at least three pages, so this shows that the WAL never held more than a third of all pages
      // written.
      expect(largest).toBeLessThan(((index - before) * 3 * 4096) / 3);
    },
    120_000,
  );

  it('defragment shrinks the file after compaction, beside reads and writes', async () => {
    const database = path();
    const store = await openStore(database);
    write(store, 1, 1000, 2000);
    await store.checkpoint();
    const txn = store.begin();
    txn.compact(store.revision);
    txn.end();
    while (store.compactSlice() === 'more');
    const before = store.size();
    expect(before.inUseBytes).toBeLessThan(before.bytes / 2);
    const newest = summary(store.readNewest());
    const defragmenting = store.defragment(new AbortController().signal);
    expect(summary(store.readNewest())).toBe(newest);
    await defragmenting;
    const after = store.size();
    expect(after.bytes).toBeLessThan(before.bytes / 2);
    expect(statSync(database).size).toBe(after.bytes);
    expect(summary(store.readNewest())).toBe(newest);
    await store.close();
  });

  it('defragment needs little of the disk: what it moves goes through a short log', async () => {
    const database = path();
    const store = await openStore(database);
    // Every second record survives the compaction, so that defragmentation has to move pages from all of the rear half
    // of the file.
    for (let index = 1; index <= 400; index++) {
      const txn = store.begin();
      const name = index % 2 === 0 ? 'gone' : `stays-${index}`;
      request(txn, () => txn.put(key(name), new Uint8Array(200_000), NO_LEASE));
      txn.end();
      if (index % 50 === 0) await store.checkpoint();
    }
    const txn = store.begin();
    txn.compact(store.revision);
    txn.end();
    while (store.compactSlice() === 'more');
    await store.checkpoint();
    const logBytes = statSync(`${database}-wal`).size;
    await store.defragment(new AbortController().signal);
    expect(store.size().bytes).toBeLessThan(50_000_000);
    expect(statSync(`${database}-wal`).size).toBeLessThan(Math.max(logBytes, 16_000_000) + 1);
    await store.close();
  });

  it('defragment stops when told', async () => {
    const store = await openStore(path());
    const abort = new AbortController();
    abort.abort();
    await expect(store.defragment(abort.signal)).rejects.toThrow();
    await store.close();
  });

  it('images that a crash left over are removed at open', async () => {
    const database = path();
    const store = await openStore(database);
    write(store, 1, 3);
    const image = await store.exportImage();
    expect(existsSync(`${database}.image-1`)).toBe(true);
    await store.close();
    copyFileSync(`${database}.image-1`, `${database}.image-9`);
    await image.close();
    // Only the holder of the store's lock deletes leftover snapshot files, because a caller that opens the store
    // without the lock may be inspecting one that is in use.
    await (await SqliteBackend.open(database, { locked: false })).close();
    expect(existsSync(`${database}.image-9`)).toBe(true);
    await (await openStore(database)).close();
    expect(existsSync(`${database}.image-9`)).toBe(false);
  });

  it('an image that ends early is an error, and one that nobody reads holds no descriptor', async () => {
    const database = path();
    const store = await openStore(database);
    write(store, 1, 300);
    const [cut, unread] = [await store.exportImage(), await store.exportImage()];
    expect(cut.bytes).toBeGreaterThan(4096);
    truncateSync(`${database}.image-1`, 4096);
    const read = async (): Promise<void> => {
      for await (const chunk of cut.chunks) expect(chunk.length).toBeGreaterThan(0);
    };
    await expect(read()).rejects.toMatchObject({ code: 'io' });
    await cut.close();
    await unread.close();
    await expect(unread.chunks[Symbol.asyncIterator]().next()).rejects.toMatchObject({
      code: 'io',
    });
    await store.close();
  });

  it('an image opens as a store that is equal at its index', async () => {
    const store = await openStore(path());
    write(store, 1, 100);
    const hash = finish(store.hashKv());
    const image = await store.exportImage();
    const parts: Uint8Array[] = [];
    for await (const chunk of image.chunks) parts.push(chunk);
    await image.close();
    expect(image.bytes % 512).toBe(0);
    const copy = path();
    writeFileSync(copy, Buffer.concat(parts));
    write(store, 101, 120);
    const again = await openStore(copy);
    expect(again.consistentIndex).toEqual({ index: 100, term: 1 });
    expect(finish(again.hashKv())).toEqual(hash);
    expect(again.readNewest().count(EVERYTHING)).toBe(50);
    await again.close();
    await store.close();
  });
});

it('reads what another thread has written in place of what it looked at before', async () => {
  const backend = await SqliteBackend.open(path(), { threadBytesMin: 0 });
  const append = (seq: number): void => {
    backend.begin();
    backend.appendRecord(seq, bytes('head'), bytes('tail'));
  };
  const other = new Database(backend.name);
  const isWritten = other.prepare('SELECT count(*) FROM record WHERE seq = ?').pluck();
  for (let seq = 1; seq <= 50; seq++) {
    append(seq);
    backend.commit();
    // This read opens a read transaction, which sees the old state if the writer thread has not written yet.
    backend.readRecord(1);
    while (isWritten.get(seq) === 0) await new Promise(setImmediate);
    append(1000 + seq);
    expect(backend.readRecord(seq)).toHaveLength(8);
    expect(backend.scanHeads(seq, 1, 100)).toHaveLength(4);
    backend.rollback();
  }
  other.close();
  await backend.close();
});
