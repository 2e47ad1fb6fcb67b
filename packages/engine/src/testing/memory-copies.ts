/** Copies in the format of `MemoryBackend`, which simulated members send each other whichever engine they use. */
import type { BackendImage, MvccError } from '@kv/mvcc';
import { revisionTimesFormat } from '@kv/mvcc/backend';
import { MemoryBackend } from '@kv/mvcc/testing';
import type { Copies, ReceivedStore } from '../copies.js';
import { takePart } from '../image-protocol.js';
import { sendStore } from '../send-store.js';

export interface MemoryCopiesOptions {
  /** The bytes of a file. */
  readonly readFile: (path: string) => Uint8Array;
  /** Resolves in a later event-loop iteration. */
  readonly turn: () => Promise<void>;
}

export class MemoryCopies implements Copies {
  readonly #options: MemoryCopiesOptions;
  readonly #making = new Set<Promise<unknown>>();
  #stopped: MvccError | undefined;

  constructor(options: MemoryCopiesOptions) {
    this.#options = options;
  }

  make(...[, rows, signal, form, read, check]: Parameters<Copies['make']>): Promise<BackendImage> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    const copy = new MemoryBackend();
    const making = read(async (snapshot) => {
      await sendStore(snapshot, rows, async (part) => {
        await this.#options.turn();
        if (this.#stopped !== undefined) throw this.#stopped;
        signal?.throwIfAborted();
        copy.begin();
        takePart(copy, part);
        copy.commit();
      });
      return copy.exportImage(rows, signal, form, check);
    });
    this.#making.add(making);
    const ended = (): void => {
      this.#making.delete(making);
    };
    making.then(ended, ended);
    return making;
  }

  read(path: string): ReceivedStore {
    const copy = MemoryBackend.fromImage(this.#options.readFile(path));
    const { formats } = copy;
    return {
      format: formats.current,
      recordsAfter: (after, countMax) => copy.recordsAfter(after, countMax),
      bucketNames: () => copy.bucketNames(),
      scanRows: (bucket, after, countMax) => copy.scanRows(bucket, after, countMax),
      scanTimes: (after, countMax) =>
        formats.current < revisionTimesFormat ? [] : formats.scanTimes(after, countMax),
      [Symbol.dispose]: () => undefined,
    };
  }

  async stop(reason: MvccError): Promise<void> {
    this.#stopped = reason;
    await Promise.allSettled(this.#making);
  }

  resume(): void {
    this.#stopped = undefined;
  }

  assertRoom(): Promise<void> {
    return Promise.resolve();
  }

  keepRoom(): Promise<void> {
    return Promise.resolve();
  }
}
