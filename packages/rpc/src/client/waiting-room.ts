/**
 * The streams that wait until the peer accepts more. Unary calls go first, because streaming calls may last for days.
 * The callers bound its size, since each entry is one of their calls.
 */
import type { Opening, Stream } from './stream.js';

export class WaitingRoom {
  readonly #calls = new Map<Stream, Opening>();
  readonly #streams = new Map<Stream, Opening>();

  get size(): number {
    return this.#calls.size + this.#streams.size;
  }

  add(stream: Stream, opening: Opening): void {
    (opening.isCall ? this.#calls : this.#streams).set(stream, opening);
  }

  /** Returns false if the stream is not waiting here. */
  delete(stream: Stream): boolean {
    return this.#calls.delete(stream) || this.#streams.delete(stream);
  }

  /** Removes and returns the next stream. */
  next(): readonly [Stream, Opening] | undefined {
    for (const waiting of [this.#calls, this.#streams]) {
      for (const entry of waiting) {
        waiting.delete(entry[0]);
        return entry;
      }
    }
    return undefined;
  }
}
