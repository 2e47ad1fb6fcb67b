/** `@kv/bolt`: reads and writes etcd's file format, bbolt, at the level of pages and buckets. `@kv/snapshot` converts their contents. */
export type { BoltBucket } from './bucket-reader.js';
export { checkDatabase } from './check.js';
export type { BoltCursor } from './cursor.js';
export { BoltError } from './errors.js';
export type { BoltErrorCode } from './errors.js';
export { FileSink, FileSource, hasMark } from './file.js';
export { MemoryFile } from './memory-file.js';
export type { ByteSink, ByteSource } from './ports.js';
export { BoltReader } from './reader.js';
export { BoltWriter } from './writer.js';
