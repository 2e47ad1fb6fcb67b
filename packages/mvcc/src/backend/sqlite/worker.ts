/**
 * The storage worker. It checkpoints, copies, verifies and scans the database over its own connection, so that no sync
 * or long read blocks the main thread. In tests it runs under Node's type stripping, which cannot resolve our `.js`
 * import paths, so it imports only types from this package.
 */
import { createRequire } from 'node:module';
import { getPriority, setPriority } from 'node:os';
import { workerData } from 'node:worker_threads';
import { system } from '@kv/base/system';
import { serveRequests } from '@kv/threads/worker';
import type { Database } from 'better-sqlite3';
import type { CopyDatabase, CopyInOrder, StreamDatabase, VerifyDatabase } from '../image-form.js';
import type { CopyOutline, WorkerInput, WorkerReply, WorkerRequest } from './worker-protocol.js';

type ExportRequest = Extract<WorkerRequest, { readonly type: 'export' }>;
type HeadsRequest = Extract<WorkerRequest, { readonly type: 'heads' }>;
/** Yields the size that a copy has reached, and returns the values of the requested rows. */
type Copying = Generator<
  number | { readonly bytes: number; readonly outline: CopyOutline },
  CopyOutline['rows']
>;

type Engine = new (
  path: string,
  options: { readonly fileMustExist: boolean; readonly timeout: number },
) => Database;

/** The worker copies about this many bytes, and then lets the main thread decide whether to continue. */
const COPY_PART_BYTES = 8 * 1024 * 1024;
const COPY_PART_RECORDS_MAX = 32_768;
/**
 * How many steps of a verification the worker runs before it replies to the main thread. Each step reads about a
 * mebibyte.
 */
const VERIFY_PART_STEPS = 8;

const input = workerData as WorkerInput;
/**
 * The nice value of this thread while it copies the database. It is relative to that of the process, which may already
 * run at a low priority.
 */
const copyPriority = Math.min(19, getPriority() + input.copyNiceness);
const SqliteEngine = createRequire(import.meta.url)(input.engine) as Engine;

function open(path: string): Database {
  const database = new SqliteEngine(path, { fileMustExist: true, timeout: 1000 });
  database.pragma('synchronous = NORMAL');
  database.pragma('wal_autocheckpoint = 0');
  database.pragma('cache_size = -2000');
  database.pragma('mmap_size = 0');
  for (const setting of input.settings) database.pragma(setting);
  return database;
}

/** The copy of the database that this worker is making, if any. */
let copying: Copying | undefined;
/** The remaining steps of the verification that is under way. */
let verifying: ReturnType<VerifyDatabase> | undefined;
/** The streamed snapshot that this worker is producing, and its connection to the copy without records. */
let streaming: ReturnType<StreamDatabase> | undefined;
let skeleton: Database | undefined;
/** The remaining batches of the running scan of record heads (records without their values). */
let reading: Generator<Uint8Array, undefined> | undefined;

async function handle(database: Database, request: WorkerRequest): Promise<WorkerReply> {
  switch (request.type) {
    case 'checkpoint': {
      // A passive checkpoint neither waits for a writer nor blocks one.
      const [row] = database.pragma('wal_checkpoint(PASSIVE)') as {
        readonly log: number;
        readonly checkpointed: number;
      }[];
      return {
        type: 'checkpointed',
        logFrames: row?.log ?? -1,
        movedFrames: row?.checkpointed ?? -1,
      };
    }
    case 'check': {
      const report = String(database.prepare('PRAGMA integrity_check').pluck().get());
      return { type: 'checked', report };
    }
    case 'use-log':
      database.pragma('journal_mode = WAL');
      return { type: 'uses-log' };
    case 'export':
      giveWay();
      copying = await beginCopy(database, request);
      return copyMore(copying);
    case 'export-more':
      if (copying === undefined) throw new Error('no copy is being made');
      return copyMore(copying);
    case 'stream': {
      const { streamDatabase } = (await import(request.module)) as {
        readonly streamDatabase: StreamDatabase;
      };
      skeleton = open(request.skeleton);
      streaming = streamDatabase(database, skeleton);
      return { type: 'streamed', step: 'sizing' };
    }
    case 'stream-more':
      if (streaming === undefined) throw new Error('nothing is being streamed');
      return { type: 'streamed', step: streaming.next().value ?? undefined };
    case 'verify': {
      giveWay();
      const { verifyDatabase } = (await import(request.module)) as {
        readonly verifyDatabase: VerifyDatabase;
      };
      verifying = verifyDatabase(database);
      return verifyMore(verifying);
    }
    case 'verify-more':
      if (verifying === undefined) throw new Error('nothing is being verified');
      return verifyMore(verifying);
    case 'heads':
      reading = readHeads(database, request);
      return { type: 'heads', heads: reading.next().value };
    case 'heads-more':
      if (reading === undefined) throw new Error('no heads are being read');
      return { type: 'heads', heads: reading.next().value };
    case 'close':
      skeleton?.close();
      database.close();
      return { type: 'closed' };
  }
}

/**
 * Yields the heads of records (the parts without the value) by ranges of sequence numbers, which takes half as long as
 * a query with LIMIT. Compaction leaves gaps, so the range is widened while it holds few records.
 */
function* readHeads(
  database: Database,
  { from, countMax, bytesMax }: HeadsRequest,
): Generator<Uint8Array, undefined> {
  const range = 'FROM record WHERE seq BETWEEN ? AND ?';
  const firstFrom = database.prepare('SELECT min(seq) FROM record WHERE seq >= ?').pluck();
  const measure = database.prepare(`SELECT count(*), total(length(head)) ${range}`).raw();
  const scan = database.prepare(`SELECT CAST(group_concat(head, '') AS BLOB) ${range}`).pluck();
  let span = countMax;
  for (let first = firstFrom.get(from); typeof first === 'number';) {
    const last = first + span - 1;
    const [count, bytes] = measure.get(first, last) as [number, number];
    // This happens only if a damaged sequence number exceeds 2^53. Stop here; the store then reports that records are
    // missing.
    if (count === 0) return;
    if (count > 1 && (count > countMax || bytes > bytesMax)) {
      span = Math.ceil(span / 2);
      continue;
    }
    if (2 * count <= countMax && 2 * bytes <= bytesMax) span *= 2;
    yield scan.get(first, last) as Uint8Array;
    first = firstFrom.get(last + 1);
  }
}

/**
 * Lowers this thread's priority, because a copy takes seconds of CPU time and should not compete with the main thread.
 * Only Linux has per-thread priorities; elsewhere the call would affect the whole process.
 */
function giveWay(): void {
  if (system.hasThreadPriorities) setPriority(copyPriority);
}

function copyMore(copy: Copying): WorkerReply {
  const step = copy.next();
  if (step.done === true) return { type: 'exported', rows: step.value };
  const progress = typeof step.value === 'number' ? { bytes: step.value } : step.value;
  return { type: 'exporting', ...progress };
}

function verifyMore(steps: NonNullable<typeof verifying>): WorkerReply {
  for (let step = 0; step < VERIFY_PART_STEPS; step++) {
    if (steps.next().done === true) return { type: 'verified' };
  }
  return { type: 'verifying' };
}

/**
 * Copies every table as of one commit, and yields the size of the copy after each part. `VACUUM INTO` would do the same
 * in one call, but could not be cancelled when the disk fills up or the member stops. The copy is not synced: it is not
 * needed after a crash, and syncing all of it would delay the syncs of the Raft log.
 */
function* copyTo(database: Database, { target, rows, isSkeleton = false }: ExportRequest): Copying {
  prepareTarget(database, target);
  database.prepare('ATTACH ? AS image').run(target);
  database.pragma('image.journal_mode = MEMORY');
  database.pragma('image.synchronous = OFF');
  // From its first read until COMMIT, the connection sees the same state of the database.
  database.exec('BEGIN');
  const pageCount = database.prepare('PRAGMA image.page_count').pluck();
  const pageBytes = Number(database.pragma('page_size', { simple: true }));
  const size = (): number => Number(pageCount.get()) * pageBytes;
  const tables = database
    .prepare("SELECT name FROM main.sqlite_schema WHERE type = 'table'")
    .pluck()
    .all() as string[];
  for (const name of tables) {
    if (name !== 'record')
      database.exec(`INSERT INTO image."${name}" SELECT * FROM main."${name}"`);
    else if (!isSkeleton) yield* copyRecords(database, size);
    yield size();
  }
  const found = findRows(database, rows);
  database.exec('COMMIT');
  database.exec('DETACH image');
  return found;
}

async function beginCopy(database: Database, request: ExportRequest): Promise<Copying> {
  if (request.module === undefined) return copyTo(database, request);
  const form = (await import(request.module)) as {
    readonly copyDatabase: CopyDatabase;
    readonly copyInOrder: CopyInOrder;
  };
  return request.isInOrder === true
    ? growCopy(form.copyInOrder, database, request)
    : copyAs(form.copyDatabase, database, request);
}

/** Like `copyAs`, but the file can be read while it grows. */
function* growCopy(
  copyInOrder: CopyInOrder,
  database: Database,
  { target, rows }: ExportRequest,
): Copying {
  database.exec('BEGIN');
  let found: CopyOutline['rows'] | undefined;
  for (const step of copyInOrder(database, target)) {
    // The rows have been verified before the first step.
    found ??= findRows(database, rows);
    yield step === 'sizing'
      ? 0
      : { bytes: step.written, outline: { bytes: step.bytes, rows: found } };
  }
  database.exec('COMMIT');
  return found ?? [];
}

/** Like `copyTo`, but `copyDatabase` writes the copy in another file format. */
function* copyAs(
  copyDatabase: CopyDatabase,
  database: Database,
  { target, rows }: ExportRequest,
): Copying {
  database.exec('BEGIN');
  yield* copyDatabase(database, target);
  const found = findRows(database, rows);
  database.exec('COMMIT');
  return found;
}

/**
 * Reads the bucket rows that the main thread asked for. Call it inside the transaction that copies the database, so
 * that the values match the copy.
 */
function findRows(
  database: Database,
  rows: ExportRequest['rows'],
): readonly (Uint8Array | undefined)[] {
  const find = database.prepare('SELECT value FROM main.row WHERE bucket = ? AND key = ?').pluck();
  return rows.map(({ bucket, key }) => find.get(bucket, key) as Uint8Array | undefined);
}

/** Initializes `target` as an empty database with the same settings and schema as `database`. */
function prepareTarget(database: Database, target: string): void {
  const copy = new SqliteEngine(target, { fileMustExist: true, timeout: 1000 });
  try {
    copy.pragma('synchronous = OFF');
    copy.pragma('journal_mode = MEMORY');
    for (const name of ['page_size', 'auto_vacuum', 'application_id', 'user_version']) {
      copy.pragma(`${name} = ${Number(database.pragma(name, { simple: true }))}`);
    }
    const tables = database
      .prepare('SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL')
      .pluck()
      .all() as string[];
    for (const sql of tables) copy.exec(sql);
  } finally {
    copy.close();
  }
}

/** Copies the records in parts of about `COPY_PART_BYTES`, and yields the size of the copy after each part. */
function* copyRecords(database: Database, size: () => number): Generator<number, void> {
  const window = 'FROM main.record WHERE seq > ? ORDER BY seq LIMIT ?';
  const bytesOf = database
    .prepare(`SELECT total(size) FROM (SELECT length(head) + length(tail) AS size ${window})`)
    .pluck();
  const copy = database.prepare(`INSERT INTO image.record SELECT * ${window}`);
  let count = COPY_PART_RECORDS_MAX;
  for (let last = 0; ;) {
    while (count > 1 && Number(bytesOf.get(last, count)) > COPY_PART_BYTES) count >>= 1;
    const { changes, lastInsertRowid } = copy.run(last, count);
    if (changes === 0) return;
    last = Number(lastInsertRowid);
    count = Math.min(2 * count, COPY_PART_RECORDS_MAX);
    yield size();
  }
}

/** The chunks of a stream move to the main thread, which saves copying each of them twice. */
function chunksOf(reply: WorkerReply): ArrayBuffer[] {
  const isChunk = reply.type === 'streamed' && reply.step instanceof Uint8Array;
  return isChunk && reply.step.buffer instanceof ArrayBuffer ? [reply.step.buffer] : [];
}

const connection = open(input.path);
serveRequests((request: WorkerRequest) => handle(connection, request), chunksOf);
