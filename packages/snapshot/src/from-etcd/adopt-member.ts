/** Supplies the conversion from etcd's file format to the takeover of a data directory, which is an offline operation of `@kv/mvcc`. */
import { statSync } from 'node:fs';
import { FileSource, hasMark } from '@kv/bolt';
import { runTakeover } from '@kv/mvcc/offline';
import type { AdoptedMember, AdoptOptions } from '@kv/mvcc/offline';
import { importDatabase } from './import-database.js';
import { importedBytes } from './measure-database.js';
import type { StoreChanges } from './read-database.js';

/** bbolt's magic number, which follows the 16-byte header of the first page. */
const MAGIC = Uint8Array.of(0xed, 0xda, 0x0c, 0xed);
const MAGIC_AT = 16;

/**
 * Takes over the etcd member in `dataDir`, and resolves to undefined if there is none. `walDir` is a separate WAL directory, or ''.
 *
 * Throws MvccError `in-use` while etcd runs there, `not-a-store`, `disk-full`, `io`, or what the callbacks in `options` throw. Nothing has
 * changed then, unless the message says that the result is committed.
 *
 * `changesOf` gets the path of etcd's database, and returns what is to be different in the store.
 */
export function adoptMember(
  dataDir: string,
  walDir: string,
  options: AdoptOptions = {},
  changesOf: (database: string) => StoreChanges = () => ({}),
): Promise<AdoptedMember | undefined> {
  const convert = (path: string, target: string): Promise<void> =>
    importDatabase(path, target, changesOf(path));
  return runTakeover(dataDir, walDir, { isDatabase, storeBytes, convert }, options);
}

/** Whether the file is a database in etcd's format. */
export function isDatabase(path: string): boolean {
  return !statSync(path).isDirectory() && hasMark(path, MAGIC, MAGIC_AT);
}

function storeBytes(path: string): number {
  using source = new FileSource(path);
  return importedBytes(source);
}
