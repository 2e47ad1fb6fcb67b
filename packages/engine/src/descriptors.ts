/** How many file descriptors an engine may use. The engine limits itself by this rule, and the daemon keeps as many from its clients. */
import { processLimit } from '@kv/base/files';
import type { EngineName } from './engines.js';

/** RocksDB's cache of open files has this many shards, and rounds its capacity up to a multiple of that. */
const SHARDS = 64;
const CACHED_FILES_MAX = 16_384;
/** The files that RocksDB has open beside those in its cache: the inputs and outputs of flushes and compactions, and its manifest and log. */
const UNCACHED_FILES = 32;

/** The number of table and blob files that RocksDB keeps open: about an eighth of the process's limit. */
export function cachedFilesMax(limit: number = processLimit('Max open files') ?? 1024): number {
  const shards = Math.floor(Math.min(limit / 8, CACHED_FILES_MAX) / SHARDS);
  return Math.max(1, shards) * SHARDS;
}

/** The descriptors that an engine needs beyond the few of SQLite. LevelDB maps its tables into memory, and closes their files. */
export const engineDescriptors = (name: EngineName, limit: number): number =>
  name === 'rocksdb' ? cachedFilesMax(limit) + UNCACHED_FILES : 0;
