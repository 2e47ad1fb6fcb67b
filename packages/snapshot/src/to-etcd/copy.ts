/** The module that the store's worker thread loads to write a copy of the store in etcd's file format. */
import { FileSink } from '@kv/bolt/writing';
import type { CopyDatabase, StreamDatabase } from '@kv/mvcc/internal';
import { SqliteSource, StoreContents, streamedSource, type CopyInOrder } from '@kv/mvcc/copying';
import { streamContents, writeInOrder } from './stream-database.js';
import { writeDatabase } from './write-database.js';

export const copyDatabase: CopyDatabase = function* (database, target) {
  using sink = new FileSink(target);
  yield* writeDatabase(new StoreContents(SqliteSource.of(database)), sink);
};

export const copyInOrder: CopyInOrder = function* (database, target) {
  using sink = new FileSink(target);
  yield* writeInOrder(new StoreContents(SqliteSource.of(database)), sink);
};

export const streamDatabase: StreamDatabase = (live, skeleton) =>
  streamContents(new StoreContents(streamedSource(live, skeleton)));
