/** The default backend: one SQLite database in WAL mode. The package's DESIGN.md explains the choices. */
import { existsSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncDirectory } from '@kv/base/files';
import { checkString } from '@kv/wire';
import Database from 'better-sqlite3';
import { isRefusedThread } from '@kv/threads';
import { MvccError } from '../../errors.js';
import { engineError } from './sqlite-errors.js';
import {
  completeReplacement,
  effectiveFile,
  holdFile,
  stageReplacement,
} from './sqlite-replacement.js';
import type {
  Backend,
  BackendImage,
  FiledRecords,
  RecordFileAddress,
  RowAddress,
} from '../backend.js';
import { Checkpointer } from './checkpointer.js';
import { DRIVE_CACHE_SETTINGS } from './drive-cache.js';
import { FileSync } from './file-sync.js';
import { freeBytesOf } from '../disk-space.js';
import type { FreeBytes } from '../disk-space.js';
import { checkEngineVersion, checkNodeVersion } from './engine-version.js';
import { headsAhead } from './heads-ahead.js';
import { checkIdentity } from './identity.js';
import type { ImageCheck, ImageForm } from '../image-form.js';
import { KUBERNETES_DICTIONARY } from './kubernetes-dictionary.js';
import { linkTargetOf, LockFile } from './lock-file.js';
import { verifyCopy } from './sqlite-image.js';
import { SqliteRecordLoader } from './record-loader.js';
import { prepareSchema } from './schema.js';
import { isSuspicion } from './second-read.js';
import { configureConnection, configureNewFile, writerSettings } from './settings.js';
import { SqliteConnection } from './sqlite-connection.js';
import { SqliteContents } from './sqlite-contents.js';
import { removeLeftoverCopies, SqliteCopies } from './sqlite-copies.js';
import { prepareStatements } from './statements.js';
import { WorkerHost } from './worker-host.js';
import { TailCompressor } from './zstd.js';

export interface SqliteBackendOptions {
  /** The page size of a new database in bytes. Default 4096, or 8192 with `expectsCompression`. */
  readonly pageBytes?: number;
  /** Set this if the values of a new database will be compressed. It has no effect on an existing one. Default false. */
  readonly expectsCompression?: boolean;
  /** The size of SQLite's page cache in bytes. Default 4 MiB. */
  readonly cacheBytes?: number;
  /** The size that SQLite's WAL may reach before `gate` asks the caller to pause its writes. Default 64 MiB. */
  readonly logBytesMax?: number;
  /** The maximum size of the database. A write beyond it fails with `disk-full`. Default: no limit. */
  readonly databaseBytesMax?: number;
  /**
   * Whether to take the lock that keeps other processes from opening the database. Default true. Pass false only to
   * open a snapshot file while holding the lock of the database next to it.
   */
  readonly locked?: boolean;
  /**
   * Set this for a new file that is useless until it is complete, as in a restore. Such a draft has no journal on disk,
   * so a crash leaves it damaged. `checkpoint` makes it durable. Default false.
   */
  readonly isDraft?: boolean;
  /**
   * Reports the free space of a folder's file system in bytes, or undefined if it is unknown. Snapshots use it to leave
   * room for the store. Default: ask the file system.
   */
  readonly freeBytes?: FreeBytes;
  /**
   * After this many bytes of records have been written, a writer thread takes over writing transactions as soon as the
   * store is busy, at the cost of some memory. Default 4 MiB. With 0, the thread is running when `open` resolves.
   */
  readonly threadBytesMin?: number;
}

const DEFAULT_PAGE_BYTES = 4096;
/** A compressed pod has about 1.6 kB. SQLite does not split such a row, so a fifth of each smaller page would stay empty. */
const COMPRESSED_PAGE_BYTES = 8192;
const DEFAULT_CACHE_BYTES = 4 * 1024 * 1024;
const DEFAULT_LOG_BYTES_MAX = 64 * 1024 * 1024;
const DEFAULT_THREAD_BYTES_MIN = 4 * 1024 * 1024;
const PROBLEMS_MAX = 100;

export class SqliteBackend extends SqliteContents implements Backend {
  readonly #lock: LockFile | undefined;
  readonly #options: SqliteBackendOptions;
  readonly #checkpointer: Checkpointer | FileSync;
  /** The snapshot files of this database, and of the databases that it has replaced since the store was opened. */
  readonly #copies: SqliteCopies;
  /**
   * A file handle that keeps this database's disk blocks allocated while it is being replaced, so that they are not
   * freed on the main thread. See `holdFile`.
   */
  #held: FileHandle | undefined;
  /** Resolves when the file of the previous, replaced database has been freed. Never rejects. */
  #freeing: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #recordFile: RecordFileAddress | undefined;
  /** The sequence number after that of the record that was appended last, if there was one. */
  #appendedBelowSeq: number | undefined;
  /** The first sequence number that was appended since the last complete checkpoint. */
  #filedBelowSeq = Infinity;

  private constructor(
    connection: SqliteConnection,
    lock: LockFile | undefined,
    options: SqliteBackendOptions,
    copies: SqliteCopies,
  ) {
    const isDraft = options.isDraft === true;
    const { databaseBytesMax = Infinity, logBytesMax = DEFAULT_LOG_BYTES_MAX } = options;
    const pagesMax = Math.floor(databaseBytesMax / connection.pageBytes);
    const bound = Number.isFinite(pagesMax) ? [`max_page_count = ${pagesMax}`] : [];
    for (const setting of bound) connection.database.pragma(setting);
    super(connection, {
      // A draft (a new database that is still being built) gets no writer thread: it has no WAL, which a second
      // connection would need, and it is not read before it is complete.
      bytesMin: isDraft ? Infinity : (options.threadBytesMin ?? DEFAULT_THREAD_BYTES_MIN),
      settings: [...DRIVE_CACHE_SETTINGS, ...writerSettings(logBytesMax), ...bound],
    });
    this.#lock = lock;
    this.#options = options;
    this.#copies = copies;
    this.#checkpointer = isDraft
      ? new FileSync(this.name)
      : new Checkpointer(this.name, connection.pageBytes, logBytesMax, {
          onMoving: (isMoving) => {
            connection.holdsReads = !isMoving;
            if (isMoving) this.lookAgain();
          },
          writerIdle: () => this.writer?.idle(),
          moveInWriter: () => this.calmWriter?.checkpoint(),
        });
  }

  /**
   * Opens or creates the database at `path`. Its folder must exist, on a local file system. Rejects with MvccError
   * `in-use`, `not-a-store`, `newer-schema`, `old-engine`, `corrupt` or `io`. If the file is not a store or has a newer
   * data format, neither the file nor its folder is changed.
   */
  static async open(path: string, options: SqliteBackendOptions = {}): Promise<SqliteBackend> {
    checkString(path, 'path');
    if (path === '' || path === ':memory:')
      throw new TypeError(
        'path must name a file: for a store in memory, call SqliteBackend.inMemory()',
      );
    let lock: LockFile | undefined;
    let backend: SqliteBackend | undefined;
    try {
      // Check the file before taking the lock, so that refusing it does not even create a lock file. If this process
      // already has the database open, reading the file would drop SQLite's locks on it; the lock file refuses that
      // case.
      const names = [path, linkTargetOf(path) ?? path];
      if (!names.some((name) => LockFile.isHeldHere(`${name}.lock`)))
        checkIdentity(effectiveFile(path));
      if (options.locked !== false) lock = LockFile.acquireStore(path);
      // Only the holder of the lock may delete snapshot files. Otherwise they could belong to a store that is open.
      if (lock !== undefined) await removeLeftoverCopies(path);
      completeReplacement(path);
      const copies = new SqliteCopies(path, options.freeBytes ?? freeBytesOf);
      backend = SqliteBackend.#connect(path, lock, options, copies);
      await syncDirectory(dirname(path));
      if (options.threadBytesMin === 0) await backend.writer?.started;
      return backend;
    } catch (error) {
      backend?.connection.close();
      // This may read the database again, which needs the lock.
      const failure = engineError(error, path, 'opening');
      lock?.release();
      throw failure;
    }
  }

  /** Opens a snapshot beside an open database. SQLite syncs a file when it gives it a WAL, so a worker thread does that first. */
  static async openImage(path: string): Promise<SqliteBackend> {
    try {
      checkIdentity(path);
    } catch (error) {
      throw engineError(error, path, 'opening');
    }
    let worker: WorkerHost | undefined;
    try {
      worker = new WorkerHost(path);
      await worker.ask({ type: 'use-log' });
    } catch (error) {
      // Without the worker, opening the file does the same on this thread.
      if (!isRefusedThread(error)) throw error;
    } finally {
      await worker?.close();
    }
    return SqliteBackend.open(path, { locked: false });
  }

  /** Creates an empty database in memory. It has no file, so it can be neither exported nor replaced. */
  static inMemory(): SqliteBackend {
    checkNodeVersion(process.versions.node);
    const name = ':memory:';
    return SqliteBackend.#connect(
      name,
      undefined,
      { isDraft: true },
      new SqliteCopies(name, freeBytesOf),
    );
  }

  static #connect(
    path: string,
    lock: LockFile | undefined,
    options: SqliteBackendOptions,
    copies: SqliteCopies,
  ): SqliteBackend {
    const database = new Database(path, { timeout: 1000 });
    try {
      checkEngineVersion(String(database.prepare('SELECT sqlite_version()').pluck().get()));
      const pageBytes =
        options.expectsCompression === true ? COMPRESSED_PAGE_BYTES : DEFAULT_PAGE_BYTES;
      // The first settings are written to the file, for which SQLite would briefly create a journal beside it.
      if (options.isDraft === true) database.pragma('journal_mode = memory');
      configureNewFile(database, options.pageBytes ?? pageBytes);
      configureConnection(
        database,
        options.cacheBytes ?? DEFAULT_CACHE_BYTES,
        options.logBytesMax ?? DEFAULT_LOG_BYTES_MAX,
        options.isDraft === true ? 'memory' : 'wal',
      );
      for (const setting of DRIVE_CACHE_SETTINGS) database.pragma(setting);
      prepareSchema(database);
      const connection = new SqliteConnection(
        database,
        prepareStatements(database),
        (error, doing) => engineError(error, path, doing),
        new TailCompressor(KUBERNETES_DICTIONARY),
      );
      return new SqliteBackend(connection, lock, options, copies);
    } catch (error) {
      database.close();
      throw error;
    }
  }

  /** A restore learns only from the rows that its store is compressed. A draft without records can still change its page size. */
  override compressValues(isOn: boolean, usesDictionary?: boolean): void {
    super.compressValues(isOn, usesDictionary);
    const { connection } = this;
    const { isDraft = false, pageBytes } = this.#options;
    if (!isOn || !isDraft || pageBytes !== undefined || connection.isWriting) return;
    if (connection.pageBytes === COMPRESSED_PAGE_BYTES || this.scanHeads(0, 1, 1).length > 0)
      return;
    this.lookAgain();
    connection.changePageSize(COMPRESSED_PAGE_BYTES);
  }

  override appendRecord(seq: number, head: Uint8Array, tail: Uint8Array): void {
    super.appendRecord(seq, head, tail);
    this.#appendedBelowSeq = seq + 1;
    if (seq < this.#filedBelowSeq) this.#filedBelowSeq = seq;
  }

  filedRecords(): FiledRecords | undefined {
    const { descriptor } = this.#checkpointer;
    if (descriptor === undefined) return undefined;
    const { connection } = this;
    this.#recordFile ??= {
      descriptor,
      pageBytes: connection.pageBytes,
      rootPage: connection.recordRootPage(),
    };
    return { file: this.#recordFile, belowSeq: this.#filedBelowSeq };
  }

  loadRecords(): SqliteRecordLoader | undefined {
    if (this.#options.isDraft !== true) return undefined;
    this.lookAgain();
    const { connection } = this;
    return connection.attempt('loading records', () => new SqliteRecordLoader(connection.database));
  }

  headsAhead(from: number, countMax: number, bytesMax: number): AsyncIterable<Uint8Array> {
    return headsAhead(this.name, from, countMax, bytesMax);
  }

  verifyInThread(check: ImageCheck, signal: AbortSignal): Promise<void> {
    return verifyCopy(this.name, check, () => {
      signal.throwIfAborted();
      return Promise.resolve();
    });
  }

  async readInBackground<T>(read: () => T): Promise<T> {
    let failure: unknown;
    this.connection.convertsErrors = false;
    try {
      return read();
    } catch (error) {
      failure = error;
    } finally {
      this.connection.convertsErrors = true;
    }
    throw isSuspicion(failure)
      ? await this.#copies.examine(failure)
      : engineError(failure, this.name, 'reading');
  }

  async checkpoint(commitOpen: () => void = () => undefined): Promise<void> {
    if (this.connection.database.memory) return;
    const appendedBelowSeq = this.#appendedBelowSeq;
    await this.#copies.keepRoom();
    await this.writer?.idle();
    const left = await this.#checkpointer.run(async () => {
      commitOpen();
      await this.writer?.idle();
    });
    // The current read transaction would go on looking pages up in the WAL, so end it. The next one reads the database
    // file.
    this.moved(left);
    if (left === 0 && appendedBelowSeq !== undefined) this.#filedBelowSeq = appendedBelowSeq;
  }

  override trimMemory(): void {
    super.trimMemory();
    this.#recordFile = undefined;
    this.calmWriter?.trimMemory();
    if (this.calmWriter !== undefined) this.#checkpointer.stopWorker();
  }

  isGone(): boolean {
    return !this.connection.database.memory && !existsSync(this.name);
  }

  gate(): Promise<void> | undefined {
    return this.writerStart ?? this.#checkpointer.gate() ?? this.writer?.gate();
  }

  reclaim(pagesMax: number): 'more' | 'done' {
    const connection = this.here();
    this.lookAgain();
    return connection.reclaim(pagesMax);
  }

  reclaimInThread(pagesMax: number): Promise<'more' | 'done'> | undefined {
    if (this.writer?.isReady !== true) return this.writerStart?.then(() => 'more');
    this.lookAgain();
    return this.writer.reclaim(pagesMax).finally(() => {
      if (this.connection.database.open) this.lookAgain();
    });
  }

  async exportImage(
    rows: readonly RowAddress[] = [],
    signal?: AbortSignal,
    form?: ImageForm,
    check?: ImageCheck,
  ): Promise<BackendImage> {
    await this.writer?.idle();
    return this.#copies.make(this.size().inUseBytes, rows, signal, form, undefined, check);
  }

  async streamImage(
    rows: readonly RowAddress[],
    signal: AbortSignal | undefined,
    module: string,
  ): Promise<BackendImage> {
    await this.writer?.idle();
    return this.#copies.stream(rows, signal, module);
  }

  assertRoom(bytes: number): Promise<void> {
    return this.#copies.assertRoom(bytes);
  }

  async prepareReplacement(path: string): Promise<void> {
    await this.#copies.stop(
      new MvccError('replaced', `${this.name}: the store was replaced while it was copied`),
    );
    await this.closeWriter();
    await this.#checkpointer.close();
    await this.#freeing;
    this.#held ??= await holdFile(this.name);
    // If `close` started while the handle on the old database file was being opened, it may have missed that handle, so
    // release it here.
    if (this.#closing !== undefined) {
      await Promise.allSettled([this.#closing]);
      await this.#letGo();
    }
    try {
      await stageReplacement(this.name, path);
    } catch (error) {
      throw engineError(error, path, 'putting it in place of the database');
    }
  }

  replace(): SqliteBackend {
    const { connection } = this;
    return connection.attempt('replacing it', () => {
      connection.close();
      this.#checkpointer.release();
      try {
        completeReplacement(this.name);
      } finally {
        this.#freeing = this.#letGo();
      }
      const lock = this.#lock;
      const copies = this.#copies;
      this.#closing = Promise.resolve();
      const next = SqliteBackend.#connect(this.name, lock, this.#options, copies);
      next.#freeing = this.#freeing;
      if (this.keepsWriter) void next.writeInThread();
      copies.resume();
      return next;
    });
  }

  verify(): string[] {
    const connection = this.here();
    connection.prepareRead();
    const rows = connection.attempt('checking the structure', () =>
      connection.database.pragma(`integrity_check(${PROBLEMS_MAX})`),
    ) as { readonly integrity_check: string }[];
    const problems = rows.map((row) => row.integrity_check);
    return problems.length === 1 && problems[0] === 'ok' ? [] : problems;
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeOnce();
    return this.#closing;
  }

  async #closeOnce(): Promise<void> {
    try {
      await this.#copies.stop(new MvccError('closed', `${this.name}: the store was closed`));
      await this.closeWriter();
      await this.#checkpointer.close();
      this.connection.close();
      this.#checkpointer.release();
      await Promise.all([this.#freeing, this.#letGo()]);
    } finally {
      this.#lock?.release();
    }
  }

  /**
   * Closes the handle that kept the replaced database's file allocated (see `holdFile`). Call this only after SQLite
   * has closed the database. Never rejects.
   */
  async #letGo(): Promise<void> {
    const held = this.#held;
    this.#held = undefined;
    await held?.close().catch(() => undefined);
  }
}
