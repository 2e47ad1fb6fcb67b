/** Reads a store as a restore does, so that tests can compare what two files hold. */
import { createHash } from 'node:crypto';
import { SqliteBackend } from '../src/backend/sqlite/sqlite-backend.js';
import type { StoreSource } from '../src/backend/image-form.js';
import { MvccError } from '../src/errors.js';
import { StoreContents } from '../src/state/store-contents.js';

/** Returns a SHA-256 of the store's consistent index and revisions, its auth and lease rows, and its records. */
export function digestOf(source: StoreSource): string {
  const contents = new StoreContents(source);
  const { consistentIndex, revision, scheduledCompactRevision } = contents.position;
  const hash = createHash('sha256').update(
    `${consistentIndex} ${revision} ${scheduledCompactRevision}`,
  );
  for (const bucket of ['auth', 'authUsers', 'lease'] as const) {
    for (const [key, value] of contents.rows(bucket)) hash.update(bucket).update(key).update(value);
  }
  const records = contents.records();
  while (records.next()) {
    hash.update(`${records.main} ${records.sub} ${records.isTombstone}`);
    hash.update(records.bytes.subarray(records.start, records.end));
  }
  return hash.digest('hex');
}

/**
 * Returns the SHA-256 of a database file's contents as a store, or `refused` if reading it throws an MvccError. Pass
 * `read` to check more than `digestOf` does.
 */
export async function digestOfFile(
  path: string,
  read: (backend: SqliteBackend) => string = digestOf,
): Promise<string> {
  let backend: SqliteBackend | undefined;
  try {
    backend = await SqliteBackend.open(path, { locked: false });
    return read(backend);
  } catch (error) {
    if (error instanceof MvccError) return 'refused';
    throw error;
  } finally {
    await backend?.close();
  }
}
