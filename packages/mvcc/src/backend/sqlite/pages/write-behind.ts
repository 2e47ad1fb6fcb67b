/**
 * Writes a large file in libuv's thread pool while the caller produces the next part. It syncs as it goes, so that the
 * final sync is short.
 */
import { fdatasync, write } from 'node:fs';
import { promisify } from 'node:util';

const PART_BYTES = 1024 * 1024;
/** The number of pending writes at which the caller has to wait. */
const PARTS_MAX = 8;
/** A sync starts each time this many bytes have been written. */
const SYNC_BYTES = 32 * 1024 * 1024;

const writePart = promisify(write);
const syncFile = promisify(fdatasync);

export class WriteBehind {
  readonly #file: number;
  readonly #spare: Uint8Array[] = [];
  readonly #underWay = new Set<Promise<void>>();
  #syncing: Promise<void> | undefined;
  #unsynced = 0;
  /** The first error of a write or a sync. */
  #failure: { readonly error: unknown } | undefined;

  constructor(file: number) {
    this.#file = file;
  }

  /** Returns a buffer to fill, whose size is a multiple of the page size. It may still contain old data. */
  take(): Uint8Array {
    return this.#spare.pop() ?? new Uint8Array(PART_BYTES);
  }

  /**
   * Writes the first `length` bytes of a buffer from `take` at `position` of the file. The caller must not use the
   * buffer afterwards.
   */
  write(part: Uint8Array, length: number, position: number): void {
    const writing = this.#writeAll(part, length, position)
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => {
        this.#spare.push(part);
        this.#underWay.delete(writing);
      });
    this.#underWay.add(writing);
    this.#unsynced += length;
    if (this.#unsynced >= SYNC_BYTES && this.#syncing === undefined) this.#sync();
  }

  /**
   * Backpressure: returns a promise to await if too many writes are pending, and otherwise undefined. It rejects if a
   * write has failed.
   */
  gate(): Promise<void> | undefined {
    return this.#underWay.size < PARTS_MAX && this.#failure === undefined
      ? undefined
      : this.#whenBelow(PARTS_MAX);
  }

  /** Resolves when all writes and the running sync have finished. The last bytes may not be synced yet. */
  finish(): Promise<void> {
    return this.#whenBelow(1);
  }

  async #whenBelow(count: number): Promise<void> {
    while (this.#underWay.size >= count) await Promise.race(this.#underWay);
    if (count === 1) await this.#syncing;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #writeAll(part: Uint8Array, length: number, position: number): Promise<void> {
    for (let done = 0; done < length;) {
      const { bytesWritten } = await writePart(
        this.#file,
        part,
        done,
        length - done,
        position + done,
      );
      done += bytesWritten;
    }
  }

  #sync(): void {
    this.#unsynced = 0;
    this.#syncing = syncFile(this.#file)
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => {
        this.#syncing = undefined;
      });
  }
}
