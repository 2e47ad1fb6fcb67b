/** Writes one prefix of a database as an export. The database is ordered by revision, so it is first loaded into a scratch store. */
import { appendFileSync, closeSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { system } from '@kv/base/system';
import type { ByteSource } from '@kv/bolt';
import type { Io } from '@kv/ctl';
import { spanOfPrefix, writeExport } from '@kv/ctl/grammar';
import { MvccStore, SqliteBackend } from '@kv/mvcc';
import { isDiskFullError } from '@kv/mvcc/internal';
import type { Key, KeyRange, ReadView, Revision } from '@kv/mvcc';
import { KeyValue } from '@kv/proto/kv';
import { readDatabase } from '@kv/snapshot';
import { withScratch } from '../scratch.js';
import { placeToImport } from '../space.js';
import { failure } from '../utility.js';
import { writeVersions, type VersionsRequest } from './versions.js';

const KEYS_PER_STEP = 1024;
const PIECE_BYTES: number = 64 * 1024;

export interface DumpOptions {
  /** One character per byte. */
  readonly prefix: string;
  readonly io: Pick<Io, 'stdout'>;
  /** The default is the newest revision. */
  readonly revision?: number | undefined;
  /** If this is set, the versions of some keys are written instead of an export. */
  readonly versions?: VersionsRequest | undefined;
  /** Called after the database was read and before anything is printed. It rejects if the source is damaged. */
  readonly verify?: () => Promise<void>;
}

/**
 * The export goes to a file first, and is printed only after the scratch folder has been removed. Printing blocks while the reader does
 * not read, and meanwhile no signal listener could run to remove the copy of the store.
 */
export async function dumpDatabase(database: ByteSource, options: DumpOptions): Promise<void> {
  const fd = await withScratch(async (folder) => {
    const path = join(folder, 'export');
    await exportTo(path, join(folder, 'db'), database, options);
    if (!system.pinsOpenFiles) return openSync(path, 'r');
    // The folder cannot be removed while the export is open, so only the copy of the store goes first.
    rmSync(join(folder, 'db'));
    printAndClose(openSync(path, 'r'), options.io);
    return undefined;
  }, placeToImport(database));
  if (fd !== undefined) printAndClose(fd, options.io);
}

function printAndClose(fd: number, io: DumpOptions['io']): void {
  try {
    for (;;) {
      const piece = Buffer.allocUnsafe(PIECE_BYTES);
      const length = readSync(fd, piece);
      if (length === 0) return;
      io.stdout(piece.subarray(0, length));
    }
  } catch (error) {
    // The error has no cause, so that an enclosing scratch folder is not blamed.
    throw isDiskFullError(error) ? failure('cannot write the output: its disk is full') : error;
  } finally {
    closeSync(fd);
  }
}

async function exportTo(
  path: string,
  storePath: string,
  database: ByteSource,
  { prefix, revision, versions, verify }: DumpOptions,
): Promise<void> {
  const backend = await SqliteBackend.open(storePath, { locked: false, isDraft: true });
  try {
    await readDatabase(database, backend);
    await verify?.();
    await using store = await MvccStore.open(backend);
    const view = store.read(revision as Revision | undefined);
    if (view.type !== 'view') {
      const held = `${Math.max(1, store.compactRevision)} to ${store.revision}`;
      throw failure(`the snapshot holds revisions ${held}, not revision ${view.requested}`);
    }
    const write = (bytes: string): void => {
      appendFileSync(path, bytes, 'latin1');
    };
    if (versions !== undefined) await writeVersions(store, view.revision, versions, write);
    else await writeExport(prefix, BigInt(view.revision), pairsOf(view, prefix), write);
  } finally {
    await backend.close();
  }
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
