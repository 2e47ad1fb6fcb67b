/**
 * A backend on any storage engine. What was committed is in memory until it is written, in the order of commits and in parts that are each
 * durable as a whole: so a crash finds the store as of some commit, and the log of the member brings the rest back. Reading and committing
 * never wait for the engine.
 */
import type {
  Backend,
  BackendImage,
  BackendRow,
  BackendSize,
  ImageCheck,
  ImageForm,
  RowAddress,
} from '@kv/mvcc';
import { MvccError } from '@kv/mvcc';
import { Contents } from './contents.js';
import type { Copies, ReadSnapshot } from './copies.js';
import { storeError } from './errors.js';
import { TIMES_BUCKET, type EngineFormats } from './formats.js';
import { findGeneration, namesToRemove, useGeneration } from './generations.js';
import { importStore } from './import-store.js';
import { textOf } from './keys.js';
import type { StorageEngine } from './port.js';
import { scan } from './scan.js';
import { verifyContents } from './verify.js';
import { WriteQueue } from './write-queue.js';
import { closeSnapshot, openSnapshot } from './snapshot.js';

/** Committed changes in memory from which on they are written without being asked for. */
const CHANGED_BYTES_MAX = 4 * 1024 * 1024;
/** Changes on their way into the engine from which on `gate` asks for a pause. */
const QUEUED_BYTES_MAX = 32 * 1024 * 1024;

/** What outlives a replacement of the store. */
export interface EngineParts {
  /** Of the folder; names the store in messages. */
  readonly path: string;
  readonly engine: StorageEngine;
  readonly copies: Copies;
  /** Releases the lock. */
  readonly release: () => void;
}

export class EngineBackend implements Backend {
  readonly name: string;
  readonly formats: EngineFormats;
  readonly #parts: EngineParts;
  readonly #contents: Contents;
  readonly #queue: WriteQueue;
  #isWriting = false;
  /** Called when the transaction has ended. */
  readonly #waiting: (() => void)[] = [];
  #next: Contents | undefined;
  #removing: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** Owns the parts, if it resolves. Begins a store where there is none. MvccError `newer-schema`, `corrupt`. */
  static async open(parts: EngineParts): Promise<EngineBackend> {
    const { path, engine } = parts;
    let generation = findGeneration(engine, path);
    if (generation === 0) await useGeneration(engine, (generation = 1));
    return EngineBackend.#start(parts, await Contents.load(engine, path, generation));
  }

  /** Clears away what is left of stores before this one, beside its work. */
  static #start(parts: EngineParts, contents: Contents): EngineBackend {
    const backend = new EngineBackend(parts, contents);
    // What is left after a failure does no harm, and goes at the next start.
    backend.#removing = backend.#removeOthers().catch(() => undefined);
    return backend;
  }

  private constructor(parts: EngineParts, contents: Contents) {
    this.name = parts.path;
    this.#parts = parts;
    this.#contents = contents;
    this.formats = contents.formats;
    this.#queue = new WriteQueue(parts.engine, (error) => storeError(error, this.name, 'writing'));
  }

  begin(): void {
    if (this.#queue.failure !== undefined) throw this.#queue.failure;
    this.#contents.begin();
    this.#isWriting = true;
  }

  commit(): void {
    this.#contents.commit();
    this.#endTransaction();
    if (this.#queue.failure !== undefined) throw this.#queue.failure;
    // What fails is told by the next transaction, or by the checkpoint.
    if (this.#contents.records.changedBytes >= CHANGED_BYTES_MAX)
      this.#write().catch(() => undefined);
  }

  rollback(): void {
    if (!this.#isWriting) return;
    this.#contents.rollback();
    this.#endTransaction();
  }

  appendRecord(seq: number, head: Uint8Array, tail: Uint8Array): void {
    this.#contents.records.append(seq, head, tail);
  }

  readRecord(seq: number): Uint8Array | undefined {
    const record = this.readRecords([seq]);
    return record.length === 0 ? undefined : record;
  }

  readRecords(seqs: readonly number[]): Uint8Array {
    return this.#read(() => {
      const parts: Uint8Array[] = [];
      for (const seq of seqs) {
        const found = this.#contents.records.find(seq);
        if (found === undefined) continue;
        const { run, index } = found;
        parts.push(run.headsOf(index, index + 1), run.tailOf(index));
      }
      return Buffer.concat(parts);
    });
  }

  deleteRecords(first: number, last: number): void {
    this.#read(() => {
      this.#contents.records.delete(first, last);
    });
  }

  scanHeads(from: number, countMax: number, bytesMax: number): Uint8Array {
    return this.#read(() => scan(this.#contents.records, { from, countMax, bytesMax }, false));
  }

  scanRecords(from: number, countMax: number, bytesMax: number): Uint8Array {
    return this.#read(() => scan(this.#contents.records, { from, countMax, bytesMax }, true));
  }

  readRow(bucket: string, key: Uint8Array): Uint8Array | undefined {
    return this.#contents.rows.get(bucket, textOf(key))?.slice();
  }

  writeRow(bucket: string, key: Uint8Array, value: Uint8Array): void {
    // Not `slice`, which of a Buffer is a view.
    this.#contents.rows.write(bucket, textOf(key), new Uint8Array(value));
  }

  deleteRow(bucket: string, key: Uint8Array): void {
    this.#contents.rows.write(bucket, textOf(key), undefined);
  }

  scanRows(bucket: string, after: Uint8Array | undefined, countMax: number): BackendRow[] {
    return this.#contents.rows.scan(bucket, after, countMax);
  }

  bucketNames(): string[] {
    return this.#contents.rows.bucketNames().filter((name) => name !== TIMES_BUCKET);
  }

  async checkpoint(commitOpen?: () => void): Promise<void> {
    if (this.#isWriting) commitOpen?.();
    // Before anything is waited for: it is the state as of this call.
    const written = this.#write();
    await Promise.all([written, this.#parts.copies.keepRoom()]);
  }

  gate(): Promise<void> | undefined {
    return this.#queue.bytes > QUEUED_BYTES_MAX ? this.#queue.idle() : undefined;
  }

  /** Without what the engine has not cleared away yet, and before compression: what a quota is about. */
  size(): BackendSize {
    const { records, rows } = this.#contents;
    const bytes = records.bytes + rows.bytes;
    return { bytes, inUseBytes: bytes, logBytes: records.changedBytes + this.#queue.bytes };
  }

  /** There are no free pages: the engine clears away by itself, or by `compact`. */
  reclaim(): 'done' {
    return 'done';
  }

  async compact(): Promise<void> {
    try {
      await this.#parts.engine.compact();
    } catch (error) {
      throw storeError(error, this.name, 'reclaiming space');
    }
  }

  exportImage(
    rows: readonly RowAddress[] = [],
    signal?: AbortSignal,
    form?: ImageForm,
    check?: ImageCheck,
  ): Promise<BackendImage> {
    const parts = this.#parts;
    const contents = this.#contents;
    const written = this.#write();
    // Whoever waits for the copy hears of it.
    written.catch(() => undefined);
    const read: ReadSnapshot = async (use) => {
      await written;
      const snapshot = await this.#queue.write([], () =>
        openSnapshot(parts.engine, contents.names),
      );
      try {
        return await use(snapshot);
      } catch (error) {
        // The engine reports damage in its own words, and the member must recognize it.
        throw signal?.aborted === true ? error : storeError(error, this.name, 'copying');
      } finally {
        await closeSnapshot(snapshot);
      }
    };
    return parts.copies.make(this.size().bytes, rows, signal, form, read, check);
  }

  assertRoom(bytes: number): Promise<void> {
    return this.#parts.copies.assertRoom(bytes);
  }

  async prepareReplacement(path: string): Promise<void> {
    const { copies, engine } = this.#parts;
    await copies.stop(
      new MvccError('replaced', `${this.name}: the store was replaced while it was copied`),
    );
    await this.#removing;
    await this.#queue.idle();
    try {
      await this.#removeOthers();
      using file = copies.read(path);
      this.#next = await importStore(engine, this.name, this.#contents.names.generation + 1, file);
      await useGeneration(engine, this.#next.names.generation);
    } catch (error) {
      throw storeError(error, this.name, `taking over ${path}`);
    }
  }

  replace(): EngineBackend {
    const next = this.#next;
    const parts = this.#parts;
    if (next === undefined) throw new MvccError('closed', `${this.name}: nothing was prepared`);
    this.#closing = Promise.resolve();
    parts.copies.resume();
    return EngineBackend.#start(parts, next);
  }

  verify(): string[] {
    return verifyContents(this.#contents);
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeOnce();
    return this.#closing;
  }

  async #closeOnce(): Promise<void> {
    const { copies, engine, release } = this.#parts;
    try {
      if (this.#isWriting) this.rollback();
      await copies.stop(new MvccError('closed', `${this.name}: the store was closed`));
      await this.#removing;
      // Nobody asked for it, but the next start has less to repeat.
      await this.#write().catch(() => undefined);
      await this.#queue.idle();
      await engine.close();
    } catch (error) {
      throw storeError(error, this.name, 'closing');
    } finally {
      release();
    }
  }

  /** Makes durable what is committed, as of this call; if a transaction is open, as of its end. */
  #write(): Promise<void> {
    if (this.#isWriting) {
      return new Promise<void>((resolve) => this.#waiting.push(resolve)).then(() => this.#write());
    }
    const changes = this.#contents.takeChanges();
    return this.#queue.write(changes, () => {
      this.#contents.records.written();
    });
  }

  #endTransaction(): void {
    this.#isWriting = false;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** Removes what is left of stores that this one has replaced. Given up when the backend closes: the next start goes on with it. */
  async #removeOthers(): Promise<void> {
    const { engine } = this.#parts;
    for await (const names of namesToRemove(engine, this.#contents.names)) {
      if (this.#closing !== undefined) return;
      await this.#queue.write(
        names.map((key) => ({ key, value: undefined })),
        () => undefined,
      );
    }
  }

  #read<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      throw storeError(error, this.name, 'reading');
    }
  }
}
