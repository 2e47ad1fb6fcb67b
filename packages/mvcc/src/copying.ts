/**
 * Internal entry point. `@kv/mvcc/copying`: the entry point with which a worker thread reads a store in order to copy it. It exports as
 * little as possible, because a thread is started for each copy, and loading modules takes half the time of a small
 * copy.
 */
import type { VerifyDatabase } from './backend/image-form.js';
import { SqliteSource } from './backend/sqlite/sqlite-source.js';
import { verifyStore } from './state/verification.js';

export { SqliteSource };
export { isTableName } from './api/tables.js';
export { bumpRecordKey } from './formats/bump-record.js';
export { doubtfulTimesKey } from './formats/doubtful-times.js';
export { StoreContents } from './state/store-contents.js';
export { streamDatabase, streamedSource } from './copies/stream-database.js';

/**
 * Verifies every record and row of a copy that is an SQLite database. The worker thread loads this function through
 * `ImageCheck`.
 */
export const verifyDatabase: VerifyDatabase = (database) => verifyStore(SqliteSource.of(database));
export type { CopyInOrder } from './backend/image-form.js';
