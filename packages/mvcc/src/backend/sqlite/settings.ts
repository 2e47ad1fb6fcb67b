/** The SQLite pragmas for a new database file and for each connection. */
import type { Database } from 'better-sqlite3';
import { MvccError } from '../../errors.js';

/**
 * Applies the settings that are fixed when a file is created. Call it before the first table is made. It has no effect
 * on an existing file.
 */
export function configureNewFile(database: Database, pageBytes: number): void {
  // In an existing file, `auto_vacuum` would rewrite the first page, and so sync the header of a new WAL.
  if (
    database.pragma('page_count', { simple: true }) !== 0 &&
    database.pragma('auto_vacuum', { simple: true }) === 2
  )
    return;
  database.pragma(`page_size = ${pageBytes}`);
  database.pragma('auto_vacuum = INCREMENTAL');
}

/**
 * Applies the settings of the main connection. Each one is read back, because SQLite silently ignores a misspelled
 * pragma.
 */
export function configureConnection(
  database: Database,
  cacheBytes: number,
  logBytesMax: number,
  journal: 'wal' | 'memory',
): void {
  const cacheKib = Math.floor(cacheBytes / 1024);
  set(database, 'journal_mode', journal, journal);
  if (journal === 'wal') set(database, 'synchronous', 'NORMAL', 1);
  else set(database, 'synchronous', 'OFF', 0);
  set(database, 'wal_autocheckpoint', '0', 0);
  set(database, 'journal_size_limit', String(keptBytes(logBytesMax)), keptBytes(logBytesMax));
  set(database, 'cache_size', `-${cacheKib}`, -cacheKib);
  if (!database.memory) set(database, 'mmap_size', '0', 0);
  set(database, 'temp_store', 'MEMORY', 2);
  set(database, 'trusted_schema', 'OFF', 0);
  set(database, 'cell_size_check', 'ON', 1);
}

/**
 * The pragmas of the writer thread's connection. They match those of the main connection, with a page cache that is
 * just large enough for inserts.
 */
export function writerSettings(logBytesMax: number): readonly string[] {
  return [
    'synchronous = NORMAL',
    'wal_autocheckpoint = 0',
    `journal_size_limit = ${keptBytes(logBytesMax)}`,
    'cache_size = -4096',
    'mmap_size = 0',
    'temp_store = MEMORY',
    'trusted_schema = OFF',
  ];
}

/**
 * The size to which SQLite truncates the WAL file when it restarts it. The WAL restarts slightly above its limit, and
 * truncating that excess every time would stall the disk.
 */
function keptBytes(logBytesMax: number): number {
  return Math.floor(1.25 * logBytesMax);
}

function set(database: Database, name: string, value: string, expected: string | number): void {
  database.pragma(`${name} = ${value}`);
  const actual: unknown = database.pragma(name, { simple: true });
  if (actual !== expected) {
    throw new MvccError(
      'io',
      `${database.name}: setting ${name} is ${String(actual)} after it was set to ${String(expected)}`,
    );
  }
}
