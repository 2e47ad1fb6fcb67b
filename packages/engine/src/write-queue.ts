/** Writes into the engine, one after the other, in the order in which they were asked for. After a failure nothing is written any more. */
import type { MvccError } from '@kv/mvcc';
import type { Change, StorageEngine } from './port.js';

export class WriteQueue {
  /** Why nothing can be written. */
  failure: MvccError | undefined;
  /** Handed over, and not written yet. */
  bytes = 0;
  #last: Promise<void> = Promise.resolve();
  readonly #engine: StorageEngine;
  readonly #errorOf: (error: unknown) => MvccError;

  constructor(engine: StorageEngine, errorOf: (error: unknown) => MvccError) {
    this.#engine = engine;
    this.#errorOf = errorOf;
  }

  /** Resolves when the changes are durable, with what `then` returns: it runs before anything else is written. */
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

  /** Resolves when nothing is to be written any more; never rejects. */
  idle(): Promise<void> {
    return this.#last;
  }
}
