/**
 * One HTTP/1.1 client connection. Its requests are served one at a time: the next one starts when the previous response
 * has been handed to the kernel.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { MemoryBudget } from '@kv/load';
import { remoteAddressOf } from '@kv/rpc';
import { SMALL_REQUEST_BYTES } from './held-bytes.js';
import { UNREAD_BYTES_MAX } from './http1.js';
import type { ConnectionFlow } from './http1.js';
import {
  BUFFER_OVERHEAD_BYTES,
  MeteredSocket,
  SLICE_BYTES,
  SMALL_SLICE_BYTES,
} from './metered-socket.js';
import type { SocketReader } from './metered-socket.js';

/** The estimated memory for the HTTP/1.1 state of an open connection. The socket itself is charged by the listener. */
const CONNECTION_BYTES = 6 * 1024;
/** The estimated memory of Node's objects for one request and its response. */
const EXCHANGE_BYTES = 4096;
/**
 * Node's parser copies a large request head (request line and headers) each time it grows. The measured resident memory
 * is three times the size of the head.
 */
const HEAD_COPIES = 3;
/**
 * The most chunks of a chunked body that fit into one slice of input (the bytes that the parser is fed at once). The
 * shortest chunk takes six bytes, and Node allocates a buffer for each.
 */
const CHUNKS_PER_SLICE_MAX = Math.ceil(SLICE_BYTES / 6);

export type ServeRequest = (
  message: IncomingMessage,
  response: ServerResponse,
  flow: ConnectionFlow,
) => void;

interface Exchange {
  readonly message: IncomingMessage;
  readonly response: ServerResponse;
  readonly headBytes: number;
  readonly serve: ServeRequest;
}

export class Http1Connection implements SocketReader {
  /**
   * The number of bytes that the parser has consumed without producing anything yet: an incomplete request head, or the
   * trailers of a body.
   */
  partialBytes: number = 0;
  readonly #socket: Socket;
  readonly #meter: MeteredSocket;
  /**
   * Pipelined requests that were parsed from the same slice of input as an earlier request. The socket is not read
   * while any are waiting.
   */
  readonly #waiting: Exchange[] = [];
  #waitingBytes = 0;
  #active: Exchange | undefined;
  /** The most recently parsed request, as long as its body has not fully arrived. */
  #incoming: IncomingMessage | undefined;
  /** The number of body bytes that arrived after the response to their request was sent. */
  #discardedBytes = 0;
  /**
   * The size of the largest request head so far. It stays charged, because Node's parser keeps that memory until the
   * connection closes.
   */
  #largestHeadBytes = 0;
  #isUpgraded = false;
  readonly #unreservedBytes: number;

  /** The socket must already have been handed to Node's HTTP server. */
  constructor(socket: Socket, budget: MemoryBudget | undefined) {
    this.#socket = socket;
    const client = remoteAddressOf(socket) ?? 'unix';
    const what = 'HTTP/1.1 requests and unread responses';
    this.#meter = new MeteredSocket(socket, this, { client, what }, budget);
    // A health probe must get through even if streams have reserved all the memory that can be reserved. If the
    // reservation fails, the connection is therefore accepted anyway and charged like buffered data.
    this.#unreservedBytes = this.#meter.held.reserve(CONNECTION_BYTES) ? 0 : CONNECTION_BYTES;
    this.#meter.held.setIdle(true);
  }

  /** Whether a request is being served or is waiting to be served. */
  get isBusy(): boolean {
    return this.#active !== undefined || this.#waiting.length > 0;
  }

  get heldBytes(): number {
    const active = this.#active;
    // A request head of ordinary size is not charged while the request is served. A lock or a watch request waits for a
    // long time, and must not be mistaken for a stalled client.
    const head = this.#largestHeadBytes > SMALL_REQUEST_BYTES ? this.#largestHeadBytes : 0;
    const body = active === undefined ? 0 : unreadBodyBytes(active.message);
    const copies =
      this.partialBytes > SMALL_REQUEST_BYTES ? (HEAD_COPIES - 1) * this.partialBytes : 0;
    const heads = HEAD_COPIES * head + copies;
    return this.#unreservedBytes + this.#waitingBytes + heads + body;
  }

  /** Queues a request that the parser has just produced. */
  add(message: IncomingMessage, response: ServerResponse, serve: ServeRequest): void {
    const headBytes = this.partialBytes;
    this.partialBytes = 0;
    this.#incoming = message;
    this.#discardedBytes = 0;
    this.#waiting.push({ message, response, headBytes, serve });
    this.#waitingBytes += EXCHANGE_BYTES + headBytes;
  }

  /** Called when the parser has found an upgrade request. The new protocol (WebSocket) takes over the socket. */
  upgrade(): void {
    this.#isUpgraded = true;
    this.#largestHeadBytes = Math.max(this.#largestHeadBytes, this.partialBytes);
    this.partialBytes = 0;
    this.#meter.held.setIdle(false);
    this.#meter.stop();
  }

  wantedBytes(): number {
    if (this.#waiting.length > 0) return 0;
    if (this.#incoming === undefined) {
      // Small slices limit how many pipelined requests are parsed at once. But Node copies an unfinished header for
      // each slice, so a head that is already large is fed in large slices.
      return this.partialBytes < SLICE_BYTES ? SMALL_SLICE_BYTES : SLICE_BYTES;
    }
    if (this.#active !== undefined) return this.#incoming.readableLength > 0 ? 0 : SLICE_BYTES;
    return this.#discardedBytes > UNREAD_BYTES_MAX ? 0 : SLICE_BYTES;
  }

  read(bytes: number, parse: () => void): void {
    const body = this.#incoming;
    const bodyBytes = body?.readableLength ?? 0;
    this.partialBytes += bytes;
    parse();
    if (body !== undefined && body === this.#incoming) {
      if (body.rawTrailers.length > 0) {
        this.#largestHeadBytes = Math.max(this.#largestHeadBytes, this.partialBytes);
      }
      if (body.complete || body.readableLength > bodyBytes) this.partialBytes = 0;
      if (this.#active === undefined) this.#discardedBytes += bytes;
      if (this.#discardedBytes > UNREAD_BYTES_MAX) this.#socket.destroySoon();
    }
    if (this.#incoming?.complete === true) this.#incoming = undefined;
    // Start the next request only now, outside the parser. If a response filled the socket's write buffer while the
    // slice was still being parsed, Node would pause its parser.
    this.#startNext();
  }

  #startNext(): void {
    if (this.#active !== undefined || this.#isUpgraded || !this.#socket.writable) return;
    const exchange = this.#waiting.shift();
    this.#meter.held.setIdle(exchange === undefined);
    if (exchange === undefined) return;
    this.#waitingBytes -= EXCHANGE_BYTES + exchange.headBytes;
    this.#largestHeadBytes = Math.max(this.#largestHeadBytes, exchange.headBytes);
    this.#active = exchange;
    exchange.serve(exchange.message, exchange.response, this.#meter);
    // Register this listener after those of `serve`, which may close the connection. That is not too late, because a
    // response never closes synchronously.
    exchange.response.on('close', this.#onResponseClosed);
  }

  readonly #onResponseClosed = (): void => {
    this.#active = undefined;
    this.#startNext();
    this.#meter.onWritten();
    this.#meter.wake();
  };
}

function unreadBodyBytes({ readableLength, headers }: IncomingMessage): number {
  if (readableLength === 0 || headers['transfer-encoding'] === undefined) return readableLength;
  return readableLength + Math.min(readableLength, CHUNKS_PER_SLICE_MAX) * BUFFER_OVERHEAD_BYTES;
}
