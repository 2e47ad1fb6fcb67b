/** Writes to the engine one batch at a time, in the order of the calls. After a failure it writes nothing more. */
import type { MvccError } from '@kv/mvcc';
import type { Change, StorageEngine } from './port.js';

export class WriteQueue {
  /** The failure that has stopped the queue. */
  failure: MvccError | undefined;
  /** The size of the values that are queued and not written yet. */
  bytes = 0;
  #last: Promise<void> = Promise.resolve();
  readonly #engine: StorageEngine;
  readonly #errorOf: (error: unknown) => MvccError;

  constructor(engine: StorageEngine, errorOf: (error: unknown) => MvccError) {
    this.#engine = engine;
    this.#errorOf = errorOf;
  }

  /** Resolves with the result of `then` once the changes are durable. `then` runs before the next write starts. */
  write<T>(changes: readonly Change[], then: () => T): Promise<T> {
    const bytes = changes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    this.bytes += bytes;
    const written = this.#last.then(async () => {
      if (this.failure !== undefined) throw this.failure;
      try {
        if (changes.length > 0) await this.#engine.write(changes);
      } catch (error) {
        throw (this.failure = this.#errorOf(error));
      }
      this.bytes -= bytes;
      return then();
    });
    this.#last = written.then(
      () => undefined,
      () => undefined,
    );
    return written;
  }

  /** Resolves when all writes that are queued now have settled. Never rejects. */
  idle(): Promise<void> {
    return this.#last;
  }
}
