/**
 * Calls an HTTP handler without a connection. The test plays the client: it decides when to read the response and when
 * to disconnect.
 */
import { silentLogger, type Logger } from '@kv/base';
import type { HttpHandler, HttpRequest } from '../exchange.js';
import { runHandler } from '../run-handler.js';
import type { CarriedReply } from '../run-handler.js';

export interface MemoryRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The request body, either complete or as pieces that arrive over time. */
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array>;
  readonly secure?: boolean;
  readonly commonName?: string;
  readonly remoteAddress?: string;
  readonly logger?: Logger;
  /** The number of unread response bytes above which `write` signals backpressure. The default is 64 KiB. */
  readonly unreadBytesMax?: number;
}

export interface MemoryHead {
  readonly status: number;
  /** The response headers, keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
}

export class MemoryReply implements CarriedReply, AsyncDisposable {
  /** Resolves with the status and headers when the handler first writes to the body or ends the response. */
  readonly head: Promise<MemoryHead>;
  started = false;
  /** The number of bytes that the handler has written and the test has not read yet. */
  unreadBytes = 0;
  readonly #unreadBytesMax: number;
  readonly #chunks: Uint8Array[] = [];
  readonly #gone = new AbortController();
  #head: MemoryHead = { status: 200, headers: {} };
  #sendHead: (head: MemoryHead) => void = () => undefined;
  #ended = false;
  #wake: (() => void)[] = [];

  constructor(unreadBytesMax: number) {
    this.#unreadBytesMax = unreadBytesMax;
    this.head = new Promise((resolve) => {
      this.#sendHead = resolve;
    });
  }

  get signal(): AbortSignal {
    return this.#gone.signal;
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    this.started = true;
    const lower = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]);
    this.#head = { status, headers: Object.fromEntries(lower) as Record<string, string> };
  }

  write(chunk: Uint8Array | string): boolean {
    if (this.#ended || this.signal.aborted) return false;
    const bytes = Buffer.from(chunk);
    if (bytes.length > 0) this.#chunks.push(bytes);
    this.unreadBytes += bytes.length;
    this.#sendHead(this.#head);
    this.#wakeWaiters();
    return this.unreadBytes <= this.#unreadBytesMax;
  }

  async drained(): Promise<void> {
    while (this.unreadBytes > this.#unreadBytesMax && !this.signal.aborted) await this.#next();
  }

  end(chunk: Uint8Array | string = ''): void {
    this.write(chunk);
    this.#ended = true;
    this.#wakeWaiters();
  }

  /** Cuts the response off. To the client this looks like a closed connection. */
  cut(): void {
    this.leave();
  }

  abort(): void {
    this.leave();
  }

  /** Simulates a client that disconnects. */
  leave(): void {
    if (!this.#ended) this.#gone.abort(new Error('the client is gone'));
    this.#wakeWaiters();
  }

  /** Returns the next piece of the response body, or undefined at its end. Rejects if the response was cut off. */
  async read(): Promise<string | undefined> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        this.unreadBytes -= chunk.length;
        this.#wakeWaiters();
        return Buffer.from(chunk).toString();
      }
      if (this.#ended) return undefined;
      this.signal.throwIfAborted();
      await this.#next();
    }
  }

  /** Reads the remaining response body as text. */
  async text(): Promise<string> {
    let text = '';
    for (let piece = await this.read(); piece !== undefined; piece = await this.read()) {
      text += piece;
    }
    return text;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.leave();
    return Promise.resolve();
  }

  #next(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake.push(resolve);
    });
  }

  #wakeWaiters(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }
}

async function* pieces(body: string | Uint8Array): AsyncGenerator<Uint8Array> {
  const bytes = await Promise.resolve(Buffer.from(body));
  if (bytes.length > 0) yield bytes;
}

/** Starts a request to the handler. `target` is the path and query string, as in a request line. */
export function callInMemory(
  handler: HttpHandler,
  target: string,
  options: MemoryRequest = {},
): MemoryReply {
  const { method = 'GET', headers = {}, body = '', secure = false, commonName } = options;
  const reply = new MemoryReply(options.unreadBytesMax ?? 64 * 1024);
  const [path = '', ...query] = target.split('?');
  const request: HttpRequest = {
    method,
    path,
    query: query.join('?'),
    headers,
    secure,
    remoteAddress: options.remoteAddress ?? '127.0.0.1:1',
    body: typeof body === 'string' || body instanceof Uint8Array ? pieces(body) : body,
    signal: reply.signal,
    ...(commonName === undefined ? {} : { commonName }),
  };
  void runHandler(handler, request, reply, options.logger ?? silentLogger);
  return reply;
}

/** Sends a request to the handler, and returns the status, headers and complete body of the response. */
export async function answerInMemory(
  handler: HttpHandler,
  target: string,
  options?: MemoryRequest,
): Promise<MemoryHead & { readonly body: string }> {
  const reply = callInMemory(handler, target, options);
  const body = await reply.text();
  return { ...(await reply.head), body };
}
