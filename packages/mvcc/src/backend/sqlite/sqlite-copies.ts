/**
 * Manages the snapshot files (copies) of one database, both while they are written and while callers read them.
 *
 * A copy can outlive its database when that is replaced. So the numbering of the files continues across a replacement,
 * and each copy deletes only its own file. A copy that is being written holds a connection, and SQLite deletes the WAL
 * by its file name when the last connection closes. That could hit the WAL of a successor, so the database is replaced,
 * or released to another process, only while no copy is being written.
 */
import { open, readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { MvccError } from '../../errors.js';
import type { BackendImage, RowAddress } from '../backend.js';
import { DiskSpace } from '../disk-space.js';
import type { FreeBytes } from '../disk-space.js';
import type { ImageCheck, ImageForm } from '../image-form.js';
import { CopyFile } from './copy-file.js';
import { Flusher, LARGE_COPY_BYTES_MIN, shrink } from './large-copies.js';
import { copyError, verifyCopy, writeCopy } from './sqlite-image.js';
import { StreamedImage } from './streamed-image.js';
import { WorkerHost } from './worker-host.js';
import type { CopyOutline } from './worker-protocol.js';

/**
 * Copies the store at `path` into the empty file `target`, and returns the values that the requested rows have in the
 * copy.
 */
export type WriteCopy = typeof writeCopy;

/** The arguments of `SqliteCopies.make`. */
interface CopyOrder {
  readonly bytes: number;
  readonly rows: readonly RowAddress[];
  readonly signal: AbortSignal;
  readonly form: ImageForm | undefined;
  readonly write: WriteCopy;
  readonly imageCheck: ImageCheck | undefined;
}

/** Hands a copy to its reader, with the values of the requested rows. */
type OfferCopy = (file: CopyFile, rows: CopyOutline['rows']) => void;

/** The file name of a copy is this prefix followed by a number. */
function copyPrefix(path: string): string {
  return `${basename(path)}.image-`;
}

export class SqliteCopies {
  readonly #path: string;
  readonly #space: DiskSpace;
  #count = 0;
  readonly #files = new Set<CopyFile>();
  readonly #streams = new Set<StreamedImage>();
  readonly #making = new Set<Promise<unknown>>();
  /** While this is set, no snapshot copy of the database is made, and every attempt fails with this error. */
  #stopped: MvccError | undefined;

  constructor(path: string, freeBytes: FreeBytes) {
    this.#path = path;
    this.#space = new DiskSpace(dirname(path), freeBytes);
  }

  /**
   * Makes a snapshot copy of the database that takes at most `bytes`; see `Backend.exportImage`. Rejects with MvccError
   * `disk-full` if the member needs the space itself. A backend that is not an SQLite database passes its own `write`
   * function.
   */
  make(
    bytes: number,
    rows: readonly RowAddress[],
    signal: AbortSignal | undefined,
    form?: ImageForm,
    write: WriteCopy = writeCopy,
    imageCheck?: ImageCheck,
  ): Promise<BackendImage> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    const closing = new AbortController();
    const cancel = signal ? AbortSignal.any([signal, closing.signal]) : closing.signal;
    const order = { bytes, rows, signal: cancel, form, write, imageCheck };
    return new Promise((resolve, reject) => {
      const offer: OfferCopy = (file, found) => {
        const close = async (): Promise<void> => {
          closing.abort(new MvccError('io', `${this.#path}: the copy is closed`));
          await making;
          this.#files.delete(file);
          await file.remove();
        };
        resolve({ bytes: file.bytes, rows: found, chunks: file.chunks(), close });
      };
      const making = this.#track(this.#makeOnce(order, offer)).catch(reject);
    });
  }

  /** Begins a snapshot that is produced while it is read; see `Backend.streamImage`. */
  stream(
    rows: readonly RowAddress[],
    signal: AbortSignal | undefined,
    module: string,
  ): Promise<BackendImage> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    return this.#track(this.#streamOnce(rows, signal, module));
  }

  /** See `WorkerHost.examine`. Its worker holds a connection as that of a copy does, so `stop` waits for it too. */
  async examine(suspicion: Error): Promise<MvccError> {
    if (this.#stopped !== undefined) return this.#stopped;
    return this.#track(WorkerHost.examine(suspicion, this.#path, 'reading'));
  }

  #track<T>(making: Promise<T>): Promise<T> {
    this.#making.add(making);
    const ended = (): void => {
      this.#making.delete(making);
    };
    making.then(ended, ended);
    return making;
  }

  /**
   * Cancels the copies that are being written or streamed, which fail with `reason`, and refuses new ones. Finished copies stay
   * readable.
   */
  async stop(reason: MvccError): Promise<void> {
    this.#stopped = reason;
    await Promise.allSettled(this.#making);
    await Promise.allSettled([...this.#streams].map((stream) => stream.close(reason)));
  }

  /** Allows snapshot copies to be made again, after the database has been replaced. */
  resume(): void {
    this.#stopped = undefined;
  }

  /** Rejects with MvccError `disk-full` if a file of this size would take disk space that the member needs. */
  async assertRoom(bytes: number): Promise<void> {
    (await this.#space.take(bytes)).release();
  }

  /**
   * Deletes finished copies, largest first, for as long as the member is short of disk space. It is called before each
   * checkpoint.
   */
  async keepRoom(): Promise<void> {
    const largestFirst = [...this.#files].sort((a, b) => b.bytes - a.bytes);
    for (const file of largestFirst) {
      const shortage = await this.#space.shortage(file.bytes);
      if (shortage === undefined) return;
      this.#files.delete(file);
      await file.remove(shortage);
    }
  }

  async #makeOnce(
    { bytes, rows, signal, form, write, imageCheck }: CopyOrder,
    offer: OfferCopy,
  ): Promise<void> {
    signal.throwIfAborted();
    const room = await this.#space.take(bytes);
    // The copy can outgrow its reservation, which is only the size of the store.
    let reached = 0;
    const written = (size: number): void => {
      reached = size;
      room.written(size);
    };
    let target: string | undefined;
    let flusher: Flusher | undefined;
    let file: CopyFile | undefined;
    try {
      const path = (target = await this.#createFile());
      if (bytes >= LARGE_COPY_BYTES_MIN) flusher = new Flusher(path);
      const check = async (): Promise<void> => {
        const problem = this.#stopped ?? (await this.#space.shortage(bytes, reached));
        if (problem !== undefined) throw problem;
        signal.throwIfAborted();
        await flusher?.next();
      };
      const offered = (outline: CopyOutline): CopyFile => {
        if (file === undefined) offer((file = new CopyFile(path, outline.bytes)), outline.rows);
        return file;
      };
      const onGrown = (size: number, outline: CopyOutline): void => {
        // The last part is held back until the worker has finished all of its checks.
        if (size < outline.bytes) offered(outline).allow(size);
      };
      const isEarly = bytes >= (form?.earlyBytesMin ?? Infinity);
      const plan = { form, room: { ...room, written }, check, ...(isEarly && { onGrown }) };
      const found = await write(this.#path, path, rows, plan);
      // Verify the finished copy instead of the live database. The copy is what will be sent, and the read transaction
      // on the live database ends sooner.
      if (form === undefined && imageCheck !== undefined) await verifyCopy(path, imageCheck, check);
      await flusher?.finish();
      const complete = offered({ bytes: (await stat(path)).size, rows: found });
      complete.allow(complete.bytes);
      this.#files.add(complete);
    } catch (error) {
      await flusher?.finish().catch(() => undefined);
      if (target === undefined) throw error;
      const problem = this.#blameStore(error, target);
      file?.end(problem instanceof MvccError ? problem : copyError(problem, target));
      // Truncate the unfinished copy in steps only if the caller cancelled it. In every other case the store is waiting
      // for the copy to end, or needs its disk space now.
      if (flusher !== undefined && error === signal.reason) await shrink(target);
      await rm(target, { force: true });
      // An open descriptor would keep the space in use.
      await file?.remove();
      throw problem;
    } finally {
      room.release();
    }
  }

  async #streamOnce(
    rows: readonly RowAddress[],
    signal: AbortSignal | undefined,
    module: string,
  ): Promise<BackendImage> {
    const check = (): void => {
      if (this.#stopped !== undefined) throw this.#stopped;
      signal?.throwIfAborted();
    };
    check();
    const skeleton = await this.#createFile();
    const stream = new StreamedImage(this.#path, skeleton, () => this.#streams.delete(stream));
    this.#streams.add(stream);
    try {
      return await stream.open(rows, module, check);
    } catch (error) {
      await stream.close();
      throw error;
    }
  }

  /** Damage that is found in a copy came from the store, so the message names the store and not a file that no longer exists. */
  #blameStore(error: unknown, target: string): unknown {
    if (!(error instanceof MvccError) || error.code !== 'corrupt') return error;
    if (!error.message.startsWith(target)) return error;
    const what = error.message.slice(error.message.indexOf(': ', target.length));
    return new MvccError('corrupt', this.#path + what, { cause: error });
  }

  /** Creates the file exclusively, so that the later cleanup cannot delete a file that belongs to something else. */
  async #createFile(): Promise<string> {
    const target = join(dirname(this.#path), `${copyPrefix(this.#path)}${++this.#count}`);
    await (await open(target, 'wx')).close();
    return target;
  }
}

/**
 * Deletes the snapshot files that a crash left beside the database at `path`. Only the holder of the store's lock may
 * call this, and only before it takes a snapshot, because a file that is still in use looks like a leftover.
 */
export async function removeLeftoverCopies(path: string): Promise<void> {
  const prefix = copyPrefix(path);
  for (const name of await readdir(dirname(path))) {
    if (name.startsWith(prefix)) await rm(join(dirname(path), name), { force: true });
  }
}
