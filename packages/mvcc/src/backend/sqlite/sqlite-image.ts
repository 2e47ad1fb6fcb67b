/**
 * Makes one consistent, compact copy of a running database. A worker thread writes it to a file, which is then read as
 * a stream.
 */
import { open, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { invariant } from '@kv/wire';
import { MvccError } from '../../errors.js';
import type { RowAddress } from '../backend.js';
import type { CopyRoom } from '../disk-space.js';
import type { ImageCheck, ImageForm } from '../image-form.js';
import { LARGE_COPY_BYTES_MIN, shrink } from './large-copies.js';
import { engineError } from './sqlite-errors.js';
import { WorkerHost } from './worker-host.js';

const CHUNK_BYTES = 256 * 1024;

/**
 * How to make a snapshot copy of the database: its file format, its reserved disk space, and the callback that can
 * cancel it.
 */
export interface CopyPlan {
  /** The file format of the copy. If undefined, the copy is an SQLite database. */
  readonly form: ImageForm | undefined;
  readonly room: CopyRoom;
  /** Called after each part of the copy. It rejects to cancel the copy. */
  readonly check: () => Promise<void>;
}

/**
 * Copies the database at `path` into the empty file `target`. Returns the values that the requested rows have in the
 * copy.
 */
export async function writeCopy(
  path: string,
  target: string,
  rows: readonly RowAddress[],
  { form, room, check }: CopyPlan,
): Promise<readonly (Uint8Array | undefined)[]> {
  const worker = new WorkerHost(path);
  const ask: WorkerHost['ask'] = (request) =>
    worker.ask(request).catch((error: unknown) => {
      throw copyError(error, target);
    });
  try {
    let reply = await ask({ type: 'export', target, rows, module: form?.module });
    while (reply.type === 'exporting') {
      room.written(reply.bytes);
      await check();
      reply = await ask({ type: 'export-more' });
    }
    invariant(reply.type === 'exported', 'an export is answered by one', { reply: reply.type });
    return reply.rows;
  } finally {
    await worker.close();
  }
}

/** With half of this, a verification spends a quarter of its time in full garbage collections. */
const VERIFYING_HEAP_MEBIBYTES = 64;

/**
 * Verifies the complete database copy at `path` in a worker thread. `check` can cancel the verification by throwing.
 * Rejects with MvccError `corrupt` if the copy is damaged.
 */
export async function verifyCopy(
  path: string,
  { module }: ImageCheck,
  check: CopyPlan['check'],
): Promise<void> {
  const worker = new WorkerHost(path, VERIFYING_HEAP_MEBIBYTES);
  try {
    let reply = await worker.ask({ type: 'verify', module });
    while (reply.type === 'verifying') {
      await check();
      reply = await worker.ask({ type: 'verify-more' });
    }
    invariant(reply.type === 'verified', 'a verification is answered by one', {
      reply: reply.type,
    });
  } finally {
    await worker.close();
  }
}

/** The file of a complete snapshot copy of the database. */
export class CopyFile {
  readonly bytes: number;
  readonly #path: string;
  #file: FileHandle | undefined;
  /** Set once the copy has been deleted. Readers then fail with this error. */
  #ended: MvccError | undefined;
  #shrinking: Promise<void> | undefined;

  private constructor(path: string, bytes: number) {
    this.#path = path;
    this.bytes = bytes;
  }

  static async of(path: string): Promise<CopyFile> {
    const { size } = await stat(path);
    return new CopyFile(path, size);
  }

  /**
   * Yields the contents of the file. The file is opened for the first chunk, so a copy that is never read holds no file
   * descriptor.
   */
  async *chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (let at = 0; at < this.bytes;) {
        if (this.#ended !== undefined) throw this.#ended;
        this.#file ??= await open(this.#path, 'r');
        const chunk = new Uint8Array(Math.min(CHUNK_BYTES, this.bytes - at));
        const { bytesRead } = await this.#file.read(chunk, 0, chunk.length, at);
        if (bytesRead === 0) {
          throw new MvccError('io', `${this.#path} ends at ${at} of ${this.bytes} bytes`);
        }
        at += bytesRead;
        yield chunk.subarray(0, bytesRead);
      }
    } catch (error) {
      throw this.#ended ?? engineError(error, this.#path, 'reading the copy');
    } finally {
      await this.#closeFile();
    }
  }

  /** Deletes the file. A reader that is not finished fails with `reason`. Idempotent. */
  async remove(reason?: MvccError): Promise<void> {
    this.#ended ??= reason ?? new MvccError('io', `${this.#path}: the copy is closed`);
    // A `reason` means that the store needs the disk space now, so the file is then deleted at once and not truncated
    // in steps.
    if (reason === undefined && this.bytes >= LARGE_COPY_BYTES_MIN) {
      await (this.#shrinking ??= shrink(this.#path));
    }
    await rm(this.#path, { force: true });
    await this.#closeFile();
  }

  async #closeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}

/** Rewords `disk-full` so that it refers to the copy. The store itself is unaffected and keeps working. */
export function copyError(error: unknown, target: string): MvccError {
  const found = engineError(error, target, 'copying the database');
  if (found.code !== 'disk-full') return found;
  const what = `${dirname(target)}: no space left on device for a copy of the store`;
  return new MvccError('disk-full', what, { cause: found });
}
