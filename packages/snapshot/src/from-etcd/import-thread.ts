/** The worker thread that converts a database in etcd's file format into a store. `importDatabase` starts it. */
import { FileSource } from '@kv/bolt';
import { MvccError, SqliteBackend } from '@kv/mvcc';
import { serveJob } from '@kv/threads/worker';
import { readDatabase, type StoreChanges } from './read-database.js';

export interface ImportTask {
  readonly path: string;
  readonly target: string;
  readonly changes: StoreChanges;
}

async function run({ path, target, changes }: ImportTask): Promise<void> {
  using source = new FileSource(path);
  const backend = await SqliteBackend.open(target, { locked: false, isDraft: true });
  try {
    await readDatabase(source, backend, changes);
  } finally {
    await backend.close();
  }
}

/** Any failure other than a full or failing disk is blamed on the source file. */
function throwImportError(error: unknown): never {
  const { code, message }: NodeJS.ErrnoException =
    error instanceof Error ? error : new Error(String(error));
  throw new MvccError(code === 'disk-full' || code === 'io' ? code : 'not-a-store', message);
}

serveJob((task: ImportTask) => run(task).catch(throwImportError));
