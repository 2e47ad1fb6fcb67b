/**
 * The writer thread. It writes committed transactions to the database in order, over its own connection, and writes
 * nothing more after an error. In tests it runs under Node's type stripping, which cannot resolve our `.js` import
 * paths, so it loads this package's modules by URL.
 */
import { createRequire } from 'node:module';
import { workerData } from 'node:worker_threads';
import { encodeError, serveRequests } from '@kv/threads/worker';
import type { Database } from 'better-sqlite3';
import type { SharedChanges } from './changes.js';
import type * as connections from './sqlite-connection.js';
import type * as sql from './statements.js';
import type { WriterInput, WriterReply, WriterRequest } from './writer-protocol.js';
import type * as zstd from './zstd.js';

type Engine = new (
  path: string,
  options: { readonly fileMustExist: boolean; readonly timeout: number },
) => Database;

const { path, engine, modules, dictionary, settings, left, failedLeft, failures } =
  workerData as WriterInput;
const SqliteEngine = createRequire(import.meta.url)(engine) as Engine;
const { prepareStatements } = (await import(modules.statements)) as typeof sql;
const { SqliteConnection } = (await import(modules.connection)) as typeof connections;
const { TailCompressor } = (await import(modules.zstd)) as typeof zstd;

const database = new SqliteEngine(path, { fileMustExist: true, timeout: 1000 });
for (const setting of settings) database.pragma(setting);
const connection = new SqliteConnection(
  database,
  prepareStatements(database),
  (error) => error,
  new TailCompressor(dictionary),
);
let hasFailed = false;

function write(changes: SharedChanges): void {
  if (hasFailed) return;
  try {
    if (!connection.isWriting) connection.begin();
    connection.write(changes);
    if (changes.isPartial === true) return;
    connection.commit();
    Atomics.sub(left, 0, 1);
  } catch (error) {
    hasFailed = true;
    giveUp();
    failures.postMessage(encodeError(error));
    Atomics.store(left, 0, failedLeft);
  }
  Atomics.notify(left, 0);
}

/** Rolls the failed transaction back, because its lock would block other connections from writing. */
function giveUp(): void {
  try {
    connection.rollback();
  } catch {
    // Ignore this error: the one that made the write fail is reported.
  }
}

/** Moves the WAL's frames into the database file, unless they have more than `bytesMax`. */
function checkpoint(bytesMax: number): WriterReply {
  if (connection.unmovedFrames() * connection.pageBytes > bytesMax) return undefined;
  const [, logFrames, movedFrames] = database
    .prepare('PRAGMA wal_checkpoint(PASSIVE)')
    .raw()
    .get() as [number, number, number];
  return { type: 'checkpointed', logFrames, movedFrames };
}

serveRequests((request: WriterRequest): WriterReply => {
  if (request === 'ping') return undefined;
  if (request === 'trim') database.pragma('shrink_memory');
  else if (request === 'close') {
    database.close();
    failures.close();
  } else if ('steps' in request) write(request);
  else if (hasFailed) return undefined;
  else if ('movedBytesMax' in request) return checkpoint(request.movedBytesMax);
  else return connection.reclaim(request.reclaimedPagesMax);
  return undefined;
});
