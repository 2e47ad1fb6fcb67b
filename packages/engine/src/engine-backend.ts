/**
 * A backend on any storage engine. Committed changes stay in memory until they are written, in commit order and in
 * atomic, durable batches. After a crash the store is therefore at some commit, and the member's WAL restores the rest.
 * Reads and commits never wait for a write to the engine.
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
import { CURRENT_KEY, Names, textOf } from './keys.js';
import type { StorageEngine } from './port.js';
import { scan } from './scan.js';
import { verifyContents } from './verify.js';
import { WriteQueue } from './write-queue.js';
import { closeSnapshot, openSnapshot } from './snapshot.js';

/** Committed changes are written without a checkpoint once they reach this size. */
const CHANGED_BYTES_MAX = 4 * 1024 * 1024;
/** Once this many bytes are waiting to be written, `gate` applies backpressure. */
const QUEUED_BYTES_MAX = 32 * 1024 * 1024;
/** One part of a compaction covers about this much of the files. Smaller parts would rewrite the same table of RocksDB several times. */
const COMPACTED_PART_BYTES = 64 * 1024 * 1024;

/** The parts that are kept when the store is replaced. */
export interface EngineParts {
  /** The store's folder, which also names the store in messages. */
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
  /** Resolves when the running part of a compaction has ended. Never rejects. */
  #compacting: Promise<unknown> | undefined;
  #closing: Promise<void> | undefined;

  /**
   * Opens the store in the engine, or creates one. If it resolves, the backend owns the parts. Throws `MvccError` with
   * `newer-schema` or `corrupt`.
   */
  static async open(parts: EngineParts): Promise<EngineBackend> {
    const { path, engine } = parts;
    let generation = findGeneration(engine, path);
    if (generation === 0) await useGeneration(engine, (generation = 1));
    return EngineBackend.#start(parts, await Contents.load(engine, path, generation));
  }

  /** Creates the backend, and removes the remains of earlier stores in the background. */
  static #start(parts: EngineParts, contents: Contents): EngineBackend {
    const backend = new EngineBackend(parts, contents);
    // Remains that a failure leaves are harmless, and are removed at the next start.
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
    // The next transaction or checkpoint reports a failure.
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
    // The value is copied without `slice`, which returns a view for a Buffer.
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
    // This starts before any `await`, so that it writes the state as of this call.
    const written = this.#write();
    await Promise.all([written, this.#parts.copies.keepRoom()]);
  }

  gate(): Promise<void> | undefined {
    return this.#queue.bytes > QUEUED_BYTES_MAX ? this.#queue.idle() : undefined;
  }

  /**
   * Returns the logical size, which the quota applies to. It is measured before compression, and excludes garbage that
   * the engine has not removed yet.
   */
  size(): BackendSize {
    const { records, rows } = this.#contents;
    const bytes = records.bytes + rows.bytes;
    return { bytes, inUseBytes: bytes, logBytes: records.changedBytes + this.#queue.bytes };
  }

  /** There are no free pages to reclaim. The engine removes garbage by itself, or in `compact`. */
  reclaim(): 'done' {
    return 'done';
  }

  fileBytes(): number {
    return this.#read(() => this.#parts.engine.fileBytes?.() ?? this.size().bytes);
  }

  compact(): Promise<void> {
    return this.#compact();
  }

  async *compactInParts(): AsyncGenerator<void, void> {
    await this.#removing;
    if (this.#closing !== undefined) return;
    const { names, records } = this.#contents;
    const ids = records.boundaries(Math.ceil(this.fileBytes() / COMPACTED_PART_BYTES));
    const ends = [
      ...ids.map((id) => names.run('heads', id)),
      ...ids.map((id) => names.run('tails', id)),
      // The parts also cover the remains of earlier stores, and of a later one that was not received completely.
      new Names(names.generation + 1).range[1],
    ];
    for (const [n, end] of ends.entries()) {
      // After a compaction has found the disk full, both engines refuse all writes.
      await this.assertRoom(Math.min(COMPACTED_PART_BYTES, this.size().bytes));
      if (!(await this.#compactPart(ends[n - 1] ?? CURRENT_KEY, end))) return;
      yield;
    }
  }

  /** Returns false if the store has been closed, or is being replaced. */
  async #compactPart(from: Uint8Array, to: Uint8Array): Promise<boolean> {
    if (this.#closing !== undefined || this.#next !== undefined) return false;
    const compacting = this.#compact([from, to]);
    this.#compacting = Promise.allSettled([compacting]);
    await compacting;
    return true;
  }

  async #compact(range?: readonly [Uint8Array, Uint8Array]): Promise<void> {
    try {
      await this.#parts.engine.compact(range);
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
    // The caller that waits for the copy gets the error.
    written.catch(() => undefined);
    const read: ReadSnapshot = async (use) => {
      await written;
      const snapshot = await this.#queue.write([], () =>
        openSnapshot(parts.engine, contents.names),
      );
      try {
        return await use(snapshot);
      } catch (error) {
        // The engine reports damage with its own messages, and the member must recognize it.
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
      if (this.#compacting !== undefined) await this.#compacting;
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
      // This write is optional, but leaves the next start less of the WAL to replay.
      await this.#write().catch(() => undefined);
      await this.#queue.idle();
      if (this.#compacting !== undefined) await this.#compacting;
      await engine.close();
    } catch (error) {
      throw storeError(error, this.name, 'closing');
    } finally {
      release();
    }
  }

  /** Makes the committed changes durable. If a transaction is open, it waits for its end and includes it. */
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

  /**
   * Removes the remains of stores that this one has replaced. It stops when the backend closes, and the next start
   * continues.
   */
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
