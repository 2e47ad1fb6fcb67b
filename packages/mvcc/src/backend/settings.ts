/** Settings of a new database file, and of each connection to one. */
import type { Database } from 'better-sqlite3';
import { MvccError } from '../errors.js';

/** Settings that a new file keeps for ever; without effect on an existing one. Before the first table. */
export function configureNewFile(database: Database, pageBytes: number): void {
  database.pragma(`page_size = ${pageBytes}`);
  database.pragma('auto_vacuum = INCREMENTAL');
}

/** Settings of each connection, every one read back: a typo in a pragma is silence. */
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

/** Pragmas of the connection over which another thread writes: as above, with the cache that inserts need. */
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

/** What the log's file is cut to when it starts over. It does so a little past its bound, and to cut that off each time stops the disk. */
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
