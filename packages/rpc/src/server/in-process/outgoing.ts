/** What a handler has written and its caller in the same process has not read: the messages of a stream, or the parts of a response. */
import type { RpcError } from '../../errors.js';
import type { StreamBuffer } from '../stream-buffer.js';

export class Outgoing {
  readonly #buffer: StreamBuffer;
  #items: Uint8Array[] = [];
  #bytes = 0;
  #isOver = false;
  #error: RpcError | undefined;
  #reader: (() => void) | undefined;

  constructor(buffer: StreamBuffer) {
    this.#buffer = buffer;
  }

  /** Returns whether the handler may write more. */
  write(item: Uint8Array): boolean {
    this.#items.push(item);
    this.#bytes += item.length;
    this.#wake();
    return this.#buffer.wrote(this.#bytes);
  }

  /** Ends the output. The caller still gets the buffered items, and the account stays open until it has. */
  end(error: RpcError | undefined): void {
    this.#isOver = true;
    this.#error = error;
    if (this.#items.length === 0) this.#buffer.account?.close();
    this.#wake();
  }

  /** Drops what waits. If that loses anything, the caller gets `error` instead. */
  drop(error: RpcError): void {
    if (this.#items.length === 0) return;
    this.#items = [];
    this.#bytes = 0;
    this.end(this.#error ?? error);
  }

  /**
   * Yields the items, then throws the error if there is one. `left` is called however the loop ends. This is not a generator, because one
   * would keep its last item alive while it waits for the next.
   */
  read(left: () => void): AsyncIterableIterator<Uint8Array, undefined> {
    let hasLeft = false;
    const leave = (): IteratorReturnResult<undefined> => {
      if (!hasLeft) {
        hasLeft = true;
        left();
        this.#buffer.account?.close();
      }
      return { done: true, value: undefined };
    };
    const iterator: AsyncIterableIterator<Uint8Array, undefined> = {
      [Symbol.asyncIterator]: () => iterator,
      return: () => Promise.resolve(leave()),
      next: async () => {
        while (!hasLeft && !this.#isOver && this.#items.length === 0) {
          await new Promise<void>((resolve) => {
            this.#reader = resolve;
          });
        }
        if (hasLeft) return leave();
        const item = this.#take();
        if (item !== undefined) return { done: false, value: item };
        const error = this.#error;
        const end = leave();
        if (error !== undefined) throw error;
        return end;
      },
    };
    return iterator;
  }

  #take(): Uint8Array | undefined {
    const item = this.#items.shift();
    if (item === undefined) return undefined;
    this.#bytes -= item.length;
    this.#buffer.taken(this.#bytes);
    return item;
  }

  #wake(): void {
    this.#reader?.();
    this.#reader = undefined;
  }
}
