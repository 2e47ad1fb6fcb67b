/**
 * Adapts an `HttpHandler` to HTTP/2. It serves the requests that arrive at the gRPC transport but are not gRPC calls.
 */
import { systemClock, type Logger } from '@kv/base';
import type { WebHandler, WebRequest } from '@kv/rpc';
import type { HttpHandler, HttpRequest } from './exchange.js';
import { hasNoBody, targetOf } from './http1.js';
import { runHandler } from './run-handler.js';
import type { CarriedReply } from './run-handler.js';
import { CLIENT_GONE } from './exchange.js';

export function webHandler(handler: HttpHandler, logger: Logger): WebHandler {
  return (web) => {
    const request = requestOf(web);
    void runHandler(handler, request, new WebReply(web, request), logger);
  };
}

/**
 * The headers of which Node's HTTP/1.1 server keeps only the first value when they are repeated. HTTP/2 requests are
 * treated alike.
 */
const SINGLE: ReadonlySet<string> = new Set([
  'authorization',
  'content-length',
  'content-type',
  'from',
  'host',
  'if-modified-since',
  'if-unmodified-since',
  'max-forwards',
  'referer',
  'user-agent',
]);

function headersOf({ fields }: WebRequest): Record<string, string | undefined> {
  const headers: Record<string, string | undefined> = {};
  for (const { name: given, value } of fields) {
    const name = given === ':authority' ? 'host' : given;
    if (name.startsWith(':')) continue;
    const before = headers[name];
    if (before === undefined) headers[name] = value;
    else if (!SINGLE.has(name))
      headers[name] = `${before}${name === 'cookie' ? '; ' : ', '}${value}`;
  }
  return headers;
}

function requestOf(web: WebRequest): HttpRequest {
  const pseudo = (wanted: string): string =>
    web.fields.find(({ name }) => name === wanted)?.value ?? '';
  const { address, commonName } = web.peer;
  const gone = new AbortController();
  web.onGone(() => {
    gone.abort(CLIENT_GONE);
  });
  return {
    method: pseudo(':method'),
    ...targetOf(pseudo(':path')),
    headers: headersOf(web),
    secure: web.secure,
    remoteAddress: address,
    ...(commonName === undefined ? {} : { commonName }),
    body: bodyOf(web),
    signal: gone.signal,
  };
}

/** This is not a generator, which would keep its last piece while it waits. Thousands of streams can wait. */
function bodyOf(web: WebRequest): AsyncIterable<Uint8Array> {
  const next = async (): Promise<IteratorResult<Uint8Array, undefined>> => {
    const value = await web.read();
    return value === undefined ? { done: true, value } : { done: false, value };
  };
  return { [Symbol.asyncIterator]: () => ({ next }) };
}

class WebReply implements CarriedReply {
  started = false;
  readonly #web: WebRequest;
  readonly #isHead: boolean;
  readonly #gone: AbortSignal;
  #status = 200;
  #fields: (readonly [string, string])[] = [];
  #sent = false;
  #ended = false;
  #isBlocked = false;
  #drainWaiters: (() => void)[] = [];

  constructor(web: WebRequest, { method, signal }: HttpRequest) {
    this.#web = web;
    this.#isHead = method === 'HEAD';
    this.#gone = signal;
    web.onDrain(() => {
      this.#isBlocked = false;
      for (const wake of this.#drainWaiters.splice(0)) wake();
    });
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    this.started = true;
    this.#status = status;
    this.#fields = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]);
  }

  write(chunk: Uint8Array | string): boolean {
    if (this.#ended) return false;
    this.#sendHead(false);
    this.#isBlocked = !this.#isHead && !this.#web.write(bytesOf(chunk));
    return !this.#isBlocked;
  }

  drained(): Promise<void> {
    // A write to a stream that has been reset returns false, but no drain follows it.
    if (!this.#isBlocked || this.#gone.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      this.#drainWaiters.push(resolve);
    });
  }

  end(chunk: Uint8Array | string = ''): void {
    if (this.#ended) return;
    this.#ended = true;
    const bytes = bytesOf(chunk);
    const bodiless = hasNoBody(this.#status);
    if (!this.#sent && !bodiless && !this.#fields.some(([name]) => name === 'content-length')) {
      this.#fields.push(['content-length', String(bytes.length)]);
    }
    const empty = bodiless || this.#isHead || bytes.length === 0;
    if (this.#sendHead(empty)) return;
    if (!empty) this.#web.write(bytes);
    this.#web.end();
  }

  cut(): void {
    this.#web.cut();
  }

  abort(): void {
    this.#web.cut();
  }

  /** Sends the status and headers unless they were already sent. Returns true if that also ended the response. */
  #sendHead(last: boolean): boolean {
    if (this.#sent) return false;
    this.#sent = true;
    const date = new Date(systemClock.wallMs()).toUTCString();
    this.#web.respond(this.#status, [...this.#fields, ['date', date]], last);
    return last;
  }
}

const bytesOf = (chunk: Uint8Array | string): Uint8Array =>
  typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
