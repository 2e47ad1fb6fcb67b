/** Reads a snapshot completely into a scratch store, as a restore would, and says what it holds. */
import { join } from 'node:path';
import { textOf } from '@kv/base';
import { BoltReader, checkDatabase, type ByteSource } from '@kv/bolt';
import { MvccStore, SqliteBackend } from '@kv/mvcc';
import { readDatabase, readRows } from '@kv/snapshot';
import { withScratch } from './scratch.js';
import { placeToImport } from './space.js';
import { failure } from './utility.js';

export const hasAuthOn = (database: ByteSource): boolean =>
  readRows(database, 'auth').some(
    ([key, value]) => textOf(key) === 'authEnabled' && value[0] === 1,
  );

export async function checkDatabaseFile(
  database: ByteSource,
): Promise<{ readonly revision: number; readonly liveKeys: number }> {
  const problems = checkDatabase(new BoltReader(database));
  if (problems.length > 0) throw failure(problems.join('\n'));
  return withScratch(async (folder) => {
    const backend = await SqliteBackend.open(join(folder, 'db'), { locked: false, isDraft: true });
    await readDatabase(database, backend, { keepsTables: true });
    await using store = await MvccStore.open(backend);
    const wrong = [...store.verify(), ...unknownLeases(store)];
    if (wrong.length > 0) throw failure(wrong.join('\n'));
    return { revision: store.revision, liveKeys: store.counts.liveKeys };
  }, placeToImport(database));
}

/** Keys that end with a lease that is not there would stay for ever. */
function unknownLeases(store: MvccStore): readonly string[] {
  const known = new Set(
    Array.from(store.bucket('lease').entries(), ([id]) => Buffer.from(id).readBigInt64BE()),
  );
  const missing = new Set([...store.takeRecoveredLeases().values()].filter((id) => !known.has(id)));
  return Array.from(missing, (id) => `lease ${id.toString(16)} has keys but does not exist`);
}
