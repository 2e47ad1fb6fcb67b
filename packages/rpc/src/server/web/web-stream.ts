/**
 * The stream of a request that is not gRPC. A request with a short body of known length is passed on only when it is
 * complete. A malformed one then has no effect (RFC 9113 §8.1.1), and streams that are opened together are counted
 * together.
 */
import type { BudgetAccount } from '@kv/load';
import type { HeaderField } from '../../hpack/tables.js';
import { ErrorCode } from '../../http2/frame.js';
import type { Connection } from '../connection.js';
import { UnreadBytes } from '../grpc/unread-bytes.js';
import type { Peer } from '../handler.js';
import { STREAM_BYTES } from '../budget/costs.js';
import { CallHolder } from '../budget/stream-account.js';
import { fieldsBytes } from '../grpc/metadata.js';
import { StreamBuffer } from '../stream-buffer.js';
import { Http2Stream } from '../stream.js';
import type { WebHandler, WebRequest } from './web-request.js';

/** What all such streams of a connection share. */
export interface WebContext {
  readonly handler: WebHandler;
  readonly peer: Peer;
  readonly secure: boolean;
  readonly bufferedBytesMax: number;
}

const SERVICE_UNAVAILABLE = 503;
const METHODS_WITH_BODY: ReadonlySet<string> = new Set(['POST', 'PUT', 'PATCH']);

interface Reader {
  readonly resolve: (piece: Uint8Array | undefined) => void;
  readonly reject: (reason: Error) => void;
}

export class WebStream extends Http2Stream implements WebRequest {
  readonly fields: readonly HeaderField[];
  readonly #context: WebContext;
  readonly #announcedBytes: number | undefined;
  readonly #unread = new UnreadBytes();
  #receivedBytes = 0;
  /** The part of `#unread` that is included in the connection's total. */
  #countedBytes = 0;
  #state: 'incomplete' | 'served' | 'gone' = 'incomplete';
  #reader: Reader | undefined;
  readonly #buffer: StreamBuffer;
  readonly #account: BudgetAccount | undefined;
  /** Whether the whole response has been queued. */
  #ended = false;
  #goneCallback: (() => void) | undefined;

  constructor(
    connection: Connection,
    id: number,
    context: WebContext,
    fields: readonly HeaderField[],
  ) {
    super(connection, id);
    this.#context = context;
    this.fields = fields;
    this.#buffer = new StreamBuffer(this, context.bufferedBytesMax);
    const { standing, client } = connection.memory;
    this.#account = standing?.open(new CallHolder(client, 'an HTTP request', this));
    if (this.#account?.reserve(STREAM_BYTES + fieldsBytes(fields)) === false) {
      this.respond(SERVICE_UNAVAILABLE, [['retry-after', '1']], true);
      return;
    }
    const get = (wanted: string): string | undefined =>
      fields.find(({ name }) => name === wanted)?.value;
    const length = get('content-length');
    if (length !== undefined)
      this.#announcedBytes = /^\d{1,15}$/.test(length) ? Number(length) : NaN;
    const awaited = METHODS_WITH_BODY.has(get(':method') ?? '') ? this.#announcedBytes : 0;
    if (awaited === undefined || awaited > connection.limits.streamWindowBytes / 2) this.#serve();
  }

  get peer(): Peer {
    return this.#context.peer;
  }

  get secure(): boolean {
    return this.#context.secure;
  }

  get open(): boolean {
    return !this.localClosed;
  }

  /** The owner of the web handler catches what that throws, so anything that arrives here is a bug of ours. */
  handlerThrew(error: unknown): void {
    throw error;
  }

  abandon(): void {
    this.cut();
  }

  override shed(): void {
    if (this.queue !== undefined || this.#countedBytes > 0) this.cut();
  }

  read(): Promise<Uint8Array | undefined> {
    const piece = this.#unread.shift();
    if (piece !== undefined) {
      this.#countHeld();
      this.connection.consumed(this, piece.length);
      return Promise.resolve(piece);
    }
    if (this.#state === 'gone') return Promise.reject(CLIENT_GONE);
    if (this.remoteClosed) return Promise.resolve(undefined);
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject };
    });
  }

  respond(status: number, fields: readonly (readonly [string, string])[], last: boolean): void {
    if (this.localClosed) return;
    if (last) this.#finishReading();
    this.connection.sender.fields(this, [[':status', String(status)], ...fields], last);
  }

  write(bytes: Uint8Array): boolean {
    if (this.#ended || this.localClosed) return false;
    const { sender, memory } = this.connection;
    if (memory.isOverrun) {
      this.cut();
      return false;
    }
    if (bytes.length > 0) sender.data(this, bytes);
    return this.#buffer.wrote(this.queue?.bytes ?? 0, memory.shouldWait);
  }

  onDrain(callback: () => void): void {
    this.#buffer.onDrain = callback;
  }

  onGone(callback: () => void): void {
    this.#goneCallback = callback;
  }

  end(): void {
    if (this.#ended || this.localClosed) return;
    this.#finishReading();
    this.connection.sender.endData(this);
  }

  cut(): void {
    if (!this.localClosed) this.connection.reset(this.id, ErrorCode.internalError);
  }

  override onData(bytes: Buffer, start: number, end: number): void {
    this.#receivedBytes += end - start;
    if (this.#announcedBytes !== undefined && this.#receivedBytes > this.#announcedBytes) {
      this.connection.resetForPeer(this.id, ErrorCode.protocolError);
      return;
    }
    if (this.#ended || this.localClosed) {
      this.connection.consumed(this, end - start);
      return;
    }
    this.#unread.push(bytes, start, end);
    this.#countHeld();
    this.#wake();
  }

  override onRemoteEnd(): void {
    if (this.localClosed) return;
    if (this.#announcedBytes !== undefined && this.#receivedBytes !== this.#announcedBytes) {
      this.connection.resetForPeer(this.id, ErrorCode.protocolError);
    } else if (this.#state === 'incomplete') this.#serve();
    else this.#wake();
  }

  override onAbort(): void {
    this.#state = 'gone';
    this.#finishReading();
    this.#reader?.reject(CLIENT_GONE);
    this.#reader = undefined;
    this.#goneCallback?.();
    this.#buffer.onDrain?.();
  }

  override onQueueShorter(): void {
    this.#buffer.taken(this.queue?.bytes ?? 0);
  }

  #serve(): void {
    this.#state = 'served';
    // The connection does not know this stream before its constructor has returned.
    queueMicrotask(() => {
      if (this.#state === 'served') this.#context.handler(this);
    });
  }

  #wake(): void {
    const reader = this.#reader;
    if (reader === undefined) return;
    this.#reader = undefined;
    this.read().then(reader.resolve, reader.reject);
  }

  /** The response is complete, so the rest of the request is discarded. */
  #finishReading(): void {
    this.#ended = true;
    this.#account?.close();
    this.#unread.clear();
    this.#countHeld();
  }

  #countHeld(): void {
    const { connection } = this;
    const bytes = this.#unread.heldBytes;
    connection.heldBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    if (bytes > 0 && connection.heldBytes > connection.limits.heldBytesMax) {
      connection.resetForPeer(this.id, ErrorCode.enhanceYourCalm);
    }
  }
}

/** Shared by all streams, because a stack trace for each would make a disconnection expensive. */
const CLIENT_GONE = new Error('the client is gone');
