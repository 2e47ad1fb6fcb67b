/** `@kv/bolt/writing`: only the writer of etcd's file format, for worker threads that should load as little as possible. */
export { BoltError } from './errors.js';
export { FileSink } from './file.js';
export { BoltWriter } from './writer.js';
