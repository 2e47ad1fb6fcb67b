// A file that is not a store, or has a newer data format, is refused. Neither the file nor its folder changes by a
// single byte.
import { Buffer } from 'node:buffer';
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import Database from 'better-sqlite3';
import { need, needs } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { bytes, copyDatabase, key, NO_LEASE, request, scratch } from '../../../test/scratch.js';
import { DATA_FORMATS, newestFormat } from '../../formats/formats.js';
import { MvccStore } from '../../store.js';
import { readFirstPage } from './pages/first-page.js';
import { SqliteBackend } from './sqlite-backend.js';

const { path } = scratch();

/** Returns a path for a database in an otherwise empty folder. */
function alone(): string {
  const folder = path();
  mkdirSync(folder);
  return join(folder, 'db');
}

function contentsOf(folder: string): Record<string, string> {
  const names = readdirSync(folder).sort();
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, name), 'hex')]));
}

/** Leaves the files as a killed process would: the changes of `work` are only in the WAL. */
function killed(database: string, work: (connection: Database.Database) => void): string {
  const before = path();
  copyDatabase(database, before);
  const connection = new Database(before);
  connection.pragma('journal_mode = wal');
  connection.pragma('wal_autocheckpoint = 0');
  work(connection);
  copyDatabase(before, database);
  copyFileSync(`${before}-shm`, `${database}-shm`);
  connection.close();
  return database;
}

async function store(database = alone()): Promise<string> {
  const opened = await MvccStore.open(await SqliteBackend.open(database));
  const txn = opened.begin();
  request(txn, () => txn.put(key('a'), bytes('v'), NO_LEASE));
  txn.end();
  await opened.close();
  return database;
}

/**
 * Writes what a future release with a newer data format would write. Other schema entries surround the view
 * `oldest_release`, which names the oldest release that can open the file.
 */
const raise = (connection: Database.Database): void => {
  connection.exec(`
    BEGIN;
    CREATE TABLE before (a);
    CREATE VIEW oldest_release AS SELECT '0.8.0' AS release;
    DROP VIEW oldest_release;
    CREATE TABLE after (a);
    CREATE VIEW oldest_release AS SELECT '0.9.1' AS release;
    PRAGMA user_version = ${newestFormat + 1};
    COMMIT`);
};

function changed(database: string, work: (connection: Database.Database) => void): string {
  const connection = new Database(database);
  work(connection);
  connection.close();
  return database;
}

const foreign = (connection: Database.Database): void => {
  connection.exec("CREATE TABLE other (a); INSERT INTO other VALUES ('kept')");
};

/** The first page of a bbolt database, with its magic number, version and page size. */
function bolt(): Buffer {
  const page = Buffer.alloc(16_384);
  page.writeUInt16LE(4, 8);
  page.writeUInt32LE(0xed0cdaed, 16);
  page.writeUInt32LE(2, 20);
  page.writeUInt32LE(4096, 24);
  return page;
}

function file(contents: Buffer): string {
  const database = alone();
  writeFileSync(database, contents);
  return database;
}

const refused: readonly (readonly [
  what: string,
  make: () => string | Promise<string>,
  text: string,
])[] = [
  ['a foreign database', () => changed(alone(), foreign), 'another application (application id 0)'],
  [
    'a foreign database with an id of its own, and its log beside it',
    () =>
      killed(changed(alone(), foreign), (connection) => {
        connection.pragma('application_id = 7');
      }),
    'another application (application id 7)',
  ],
  [
    'a foreign database that has no tables yet',
    () =>
      changed(alone(), (connection) => {
        connection.exec('VACUUM');
      }),
    'another application',
  ],
  ["etcd's own database", () => file(bolt()), 'bbolt'],
  ['a text', () => file(Buffer.from('name: value\n')), 'not a database'],
  ['zeros', () => file(Buffer.alloc(8192)), 'not a database'],
];

describe('a file that is no store', () => {
  it.each(refused)('is refused and left alone: %s', async (_, make, text) => {
    const database = await make();
    const before = contentsOf(dirname(database));
    await expect(SqliteBackend.open(database)).rejects.toMatchObject({
      code: 'not-a-store',
      message: expect.stringContaining(text) as string,
    });
    expect(contentsOf(dirname(database))).toEqual(before);
  });
});

const newer: readonly (readonly [what: string, make: () => Promise<string>])[] = [
  ['in its file', async () => changed(await store(), raise)],
  [
    'beside the lock of a killed process',
    async () => {
      const database = await store();
      writeFileSync(`${database}.lock-journal`, Buffer.alloc(512, '\0\0\0\0\0\0\0\0\0\0\0\x7f'));
      return changed(database, raise);
    },
  ],
  ['only in the log beside it', async () => killed(await store(), raise)],
  [
    'in what is about to take its place',
    async () => {
      const database = await store();
      copyFileSync(changed(await store(), raise), `${database}.next`);
      return database;
    },
  ],
];

describe('a store of a newer data format', () => {
  it.each(newer)('is refused and left alone, with the release to start: %s', async (_, make) => {
    const database = await make();
    const before = contentsOf(dirname(database));
    for (const options of [{}, { locked: false }]) {
      await expect(SqliteBackend.open(database, options)).rejects.toMatchObject({
        code: 'newer-schema',
        message: expect.stringMatching(
          `data format ${newestFormat + 1}.*up to ${newestFormat}.*release 0\\.9\\.1 or newer`,
        ) as string,
      });
    }
    expect(contentsOf(dirname(database))).toEqual(before);
  });

  it('records the oldest release that opens it, where every release looks for it', async () => {
    const database = alone();
    const backend = await SqliteBackend.open(database);
    backend.begin();
    backend.formats.raise(newestFormat);
    backend.commit();
    await backend.close();
    // Give the file a format above those that this release knows, which is how an older release would see it.
    changed(database, (connection) => {
      connection.pragma(`user_version = ${newestFormat + 1}`);
    });
    await expect(SqliteBackend.open(database)).rejects.toMatchObject({
      message: expect.stringContaining(
        `Start release ${DATA_FORMATS.at(-1)?.release ?? ''} or newer`,
      ) as string,
    });
  });
});

describe('a store that is open', () => {
  // Closing any descriptor of a file releases the locks that the process has on it. The test reads the locks from
  // Linux's `/proc/locks`.
  it('keeps its locks when it is opened again', needs(need.linux()), async () => {
    const database = await store();
    const first = await SqliteBackend.open(database);
    const inode = `:${statSync(database).ino} `;
    const locks = (): string[] => {
      const lines = readFileSync('/proc/locks', 'utf8').split('\n');
      return lines.filter((line) => line.includes(inode)).map((line) => line.replace(/^\d+:/, ''));
    };
    const before = locks();
    await expect(SqliteBackend.open(database)).rejects.toMatchObject({ code: 'in-use' });
    expect(locks()).toEqual(before);
    await first.close();
  });
});

describe('the first page', () => {
  it("is that of SQLite's last whole transaction, wherever its log ends", async () => {
    const database = killed(await store(), (connection) => {
      for (let i = 1; i <= 5; i++) connection.exec(`CREATE TABLE t${i} (a)`);
    });
    const log = readFileSync(`${database}-wal`);
    const found = new Set<string>();
    for (let i = 0; i <= 60; i++) {
      const left = path();
      copyFileSync(database, left);
      const damaged = Buffer.from(log.subarray(0, Math.ceil((log.length * i) / 60)));
      // Every third truncated WAL also has a flipped bit.
      const at = (i * 7919) % Math.max(damaged.length, 1);
      if (i % 3 === 0 && damaged.length > 0) damaged[at] = (damaged[at] ?? 0) ^ 4;
      writeFileSync(`${left}-wal`, damaged);
      const page = readFirstPage(left)?.toString('hex', 0, 4096);
      changed(left, (connection) => {
        connection.prepare('SELECT count(*) FROM sqlite_schema').get();
      });
      expect(page).toBe(readFileSync(left).toString('hex', 0, 4096));
      found.add(page ?? '');
    }
    expect(found.size).toBeGreaterThan(4);
  });
});

describe('a store whose creation was interrupted', () => {
  it.each([
    ['before anything was written', Buffer.alloc(0), undefined],
    ['after the settings of the file', 'settings', undefined],
    ['within its very first page', Buffer.alloc(4096), 0],
  ] as const)('is created anew: %s', async (_, contents, pagesBefore) => {
    const database = alone();
    if (contents === 'settings') {
      changed(database, (connection) => {
        connection.pragma('auto_vacuum = INCREMENTAL');
        connection.pragma('journal_mode = wal');
      });
    } else writeFileSync(database, contents);
    if (pagesBefore !== undefined) {
      const journal = Buffer.alloc(512);
      journal.write('d9d505f920a163d7', 'hex');
      journal.writeUInt32BE(pagesBefore, 16);
      journal.writeUInt32BE(512, 20);
      journal.writeUInt32BE(4096, 24);
      writeFileSync(`${database}-journal`, journal);
    }
    await store(database);
    const again = await MvccStore.open(await SqliteBackend.open(database));
    expect(again.revision).toBe(2);
    await again.close();
  });
});
