/**
 * Keeps the handler of one request within its share of event-loop time and of the memory budget. It works the same for
 * every HTTP version.
 */
import { httpWork, type BudgetHolder, type MemoryBudget } from '@kv/load';
import { RpcCode, RpcError } from '@kv/rpc';
import type { HttpReply, HttpRequest } from './exchange.js';
import { HeldBytes, SMALL_REQUEST_BYTES } from './held-bytes.js';

/** The number of response bytes that are converted to text in one step of the work queue. */
export const STEP_BYTES: number = 64 * 1024;
/**
 * A piece of work on at most this many bytes is scheduled in the work queue like a small request, because it costs
 * about as much.
 */
export const SMALL_STEP_BYTES: number = 8 * 1024;
/** The estimated memory of the objects that an open stream keeps alive. */
export const STREAM_BYTES: number = 16 * 1024;

/**
 * One response message is charged as at most this fraction of the memory budget. Without the cap, a very large message
 * would get its client disconnected on every attempt, and could never be delivered.
 */
const MESSAGE_PART = 1 / 4;

export const NO_ROOM_FOR_STREAM: string =
  'the member has no memory left for another stream: close streams that are not needed, or try again later';

export class Pacer implements BudgetHolder {
  readonly what: string = 'an HTTP request or its response';
  readonly #request: HttpRequest;
  readonly #reply: HttpReply;
  readonly #held: HeldBytes;
  readonly #responseBytesMax: number;
  #requestBytes = 0;
  #responseBytes = 0;
  #isClosed = false;

  /** The caller must call `close` when the handler has finished. */
  constructor(request: HttpRequest, reply: HttpReply, budget: MemoryBudget | undefined) {
    this.#request = request;
    this.#reply = reply;
    this.#held = new HeldBytes(budget, this);
    this.#responseBytesMax = MESSAGE_PART * (budget?.limitBytes ?? 0);
  }

  get client(): string {
    return this.#request.remoteAddress;
  }

  /** Reserves memory for a long-lived stream. Throws `RpcError` if the memory budget has no room for it. */
  openStream(): void {
    if (this.#held.reserve(STREAM_BYTES)) return;
    throw new RpcError(RpcCode.resourceExhausted, NO_ROOM_FOR_STREAM);
  }

  /**
   * Records that more of the request body has arrived, and that it now occupies `bytes` bytes. Returns a promise if the
   * caller must wait for free memory. A request waits only once, at the point where it becomes large. If partly
   * received requests kept waiting for each other's memory, none of them would ever finish.
   */
  received(bytes: number): Promise<void> | undefined {
    const becomesLarge = this.#requestBytes <= SMALL_REQUEST_BYTES && bytes > SMALL_REQUEST_BYTES;
    this.holdRequest(bytes);
    if (!becomesLarge || !this.#held.isTight) return undefined;
    return new Promise((resolve) => {
      this.#held.waitForRoom(resolve);
    });
  }

  holdRequest(bytes: number): void {
    this.#requestBytes = bytes;
    this.#count();
  }

  /**
   * Sets the number of response bytes that are waiting to be converted to text, and charges them to the memory budget.
   */
  holdResponse(bytes: number): void {
    this.#responseBytes = Math.min(bytes, this.#responseBytesMax);
    this.#count();
  }

  /**
   * Await this before each step of work on `bytes` bytes; it waits for a slot in the work queue. Throws or rejects if
   * the request has ended.
   */
  step(bytes: number): Promise<unknown> | undefined {
    if (this.#isClosed) throw new RpcError(RpcCode.unavailable, 'the request was ended');
    const share = bytes <= SMALL_STEP_BYTES ? 'requests' : 'bulk';
    return httpWork.mayRunNow(share) ? undefined : httpWork.turn(share, this.#request);
  }

  /** Writes part of the response, and resolves when the client can accept more. */
  async write(text: string): Promise<void> {
    if (!this.#reply.write(text)) await this.#reply.drained();
    this.#held.progress();
  }

  shed(): void {
    this.close();
    this.#reply.abort?.();
  }

  close(): void {
    this.#isClosed = true;
    this.#held.close();
  }

  #count(): void {
    this.#held.hold(this.#requestBytes + this.#responseBytes);
    this.#held.progress();
  }
}
