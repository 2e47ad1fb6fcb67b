/** `hashkv`: the hash that a member would give for the history in a file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ByteSource } from '@kv/bolt';
import { ExitCode } from '@kv/ctl';
import { MvccStore, SqliteBackend, type Backend, type KeyValueHash } from '@kv/mvcc';
import { readDatabase } from '@kv/snapshot';
import { isStore, storeBytes, withCopiedStore, withDatabase } from '../database-file.js';
import { outputOf } from '../output.js';
import { withScratch } from '../scratch.js';
import { placeToImport } from '../space.js';
import { withUnpacked } from '../unpack.js';
import { failure, type UtilityCommand } from '../utility.js';

const PROBLEMS = {
  compacted: 'mvcc: required revision has been compacted',
  future: 'mvcc: required revision is a future revision',
} as const;

export const hashkv: UtilityCommand = async (utility) => {
  const [path = ''] = utility.args;
  const revision = Number(utility.flags.int('rev'));
  const output = outputOf(utility);
  const found = await withUnpacked(path, (file) =>
    existsSync(file) && isStore(file)
      ? hashOfStore(file, revision)
      : withDatabase(file, (database) => hashOfDatabase(database, revision)),
  );
  output.print([
    { title: 'hash', key: 'hash', field: 'Hash', value: found.hash },
    {
      title: 'hash revision',
      key: 'hashRevision',
      field: 'Hash revision',
      value: found.hashRevision,
    },
    {
      title: 'compact revision',
      key: 'compactRevision',
      field: 'Compact revision',
      value: found.compactRevision,
    },
  ]);
  return ExitCode.success;
};

function hashOfStore(path: string, revision: number): Promise<KeyValueHash> {
  return withScratch(
    (folder) =>
      withCopiedStore(path, join(folder, 'store'), (backend) => hashOf(backend, revision)),
    { source: path, bytes: storeBytes(path) },
  );
}

function hashOfDatabase(database: ByteSource, revision: number): Promise<KeyValueHash> {
  return withScratch(async (folder) => {
    const backend = await SqliteBackend.open(join(folder, 'db'), { locked: false, isDraft: true });
    try {
      await readDatabase(database, backend);
      return await hashOf(backend, revision);
    } finally {
      await backend.close();
    }
  }, placeToImport(database));
}

async function hashOf(backend: Backend, revision: number): Promise<KeyValueHash> {
  await using store = await MvccStore.open(backend);
  const task = store.hashKv(revision);
  if (!('step' in task)) throw failure(PROBLEMS[task.type]);
  for (;;) {
    const hash = task.step();
    if (hash !== undefined) return hash;
    // A signal is handled only between iterations of the event loop.
    await nextTurn();
  }
}
