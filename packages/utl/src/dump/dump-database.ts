/** Writes one prefix of a database as an export. The database is ordered by revision, so it is first loaded into a scratch store. */
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ByteSource } from '@kv/bolt';
import type { Io } from '@kv/ctl';
import { spanOfPrefix, writeExport } from '@kv/ctl/grammar';
import { MvccStore, SqliteBackend } from '@kv/mvcc';
import type { Key, KeyRange, ReadView, Revision } from '@kv/mvcc';
import { KeyValue } from '@kv/proto/kv';
import { readDatabase } from '@kv/snapshot';
import { withScratch } from '../scratch.js';
import { placeToImport } from '../space.js';
import { failure } from '../utility.js';

const KEYS_PER_STEP = 1024;

export interface DumpOptions {
  /** One character per byte. */
  readonly prefix: string;
  readonly io: Io;
  /** The default is the newest revision. */
  readonly revision?: number | undefined;
  /** Called after the database was read and before anything is printed. It rejects if the source is damaged. */
  readonly verify?: () => Promise<void>;
}

export function dumpDatabase(database: ByteSource, options: DumpOptions): Promise<void> {
  const { prefix, io, revision, verify } = options;
  return withScratch(async (folder) => {
    const backend = await SqliteBackend.open(join(folder, 'db'), { locked: false, isDraft: true });
    try {
      await readDatabase(database, backend);
      await verify?.();
      await using store = await MvccStore.open(backend);
      const view = store.read(revision as Revision | undefined);
      if (view.type !== 'view') {
        const held = `${Math.max(1, store.compactRevision)} to ${store.revision}`;
        throw failure(`the snapshot holds revisions ${held}, not revision ${view.requested}`);
      }
      await writeExport(prefix, BigInt(view.revision), pairsOf(view, prefix), (bytes) => {
        io.stdout(bytes);
      });
    } finally {
      await backend.close();
    }
  }, placeToImport(database));
}

async function* pairsOf(view: ReadView, prefix: string): Parameters<typeof writeExport>[2] {
  const { start, end } = spanOfPrefix(prefix);
  const range: KeyRange =
    end === undefined
      ? { type: 'from', start: start as Key }
      : { type: 'range', start: start as Key, end: end as Key };
  const cursor = view.cursor(range, { keysOnly: false });
  while (!cursor.done) {
    for (const { key, encoded } of cursor.next(KEYS_PER_STEP)) {
      const { value, lease } = KeyValue.decode(encoded);
      yield { key, value: Buffer.from(value).toString('latin1'), lease };
    }
    // A signal is handled only between iterations of the event loop.
    await nextTurn();
  }
}
