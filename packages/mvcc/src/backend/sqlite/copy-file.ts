/** Reads and deletes the file of a snapshot copy, which a worker thread may still be writing. */
import { open, rm } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { MvccError } from '../../errors.js';
import { LARGE_COPY_BYTES_MIN, shrink } from './large-copies.js';
import { engineError } from './sqlite-errors.js';

const CHUNK_BYTES = 256 * 1024;

export class CopyFile {
  readonly bytes: number;
  readonly #path: string;
  #file: FileHandle | undefined;
  /** Set once the copy has failed or was deleted. Readers then fail with this error. */
  #ended: MvccError | undefined;
  #shrinking: Promise<void> | undefined;
  #allowedBytes = 0;
  #wakeReader: () => void = () => undefined;

  /** `bytes` is the size of the complete file. */
  constructor(path: string, bytes: number) {
    this.#path = path;
    this.bytes = bytes;
  }

  /** Lets the reader go on up to this offset. */
  allow(bytes: number): void {
    this.#allowedBytes = bytes;
    this.#wakeReader();
  }

  /**
   * Yields the contents of the file. The file is opened for the first chunk, so a copy that is never read holds no file
   * descriptor.
   */
  async *chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (let at = 0; at < this.bytes;) {
        if (this.#ended !== undefined) throw this.#ended;
        if (at === this.#allowedBytes) {
          await new Promise<void>((resolve) => (this.#wakeReader = resolve));
          continue;
        }
        this.#file ??= await open(this.#path, 'r');
        const chunk = new Uint8Array(Math.min(CHUNK_BYTES, this.#allowedBytes - at));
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

  /** Makes a reader that is not finished fail with `reason`. The first reason counts. */
  end(reason: MvccError): void {
    this.#ended ??= reason;
    this.#wakeReader();
  }

  /** Deletes the file. A reader that is not finished fails with `reason`. Idempotent. */
  async remove(reason?: MvccError): Promise<void> {
    this.end(reason ?? new MvccError('io', `${this.#path}: the copy is closed`));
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
