/**
 * Forwards HTTP requests from an I/O thread to the main thread as streaming calls, over the same channel as gRPC calls.
 * The first message of a request holds its method, path and headers, and the others hold its body. Each message of the
 * reply begins with a byte that marks it as the head, a piece of the body, or the last piece.
 */
import { RpcCode, RpcError, consume, singleUse } from '@kv/rpc';
import type { Peer, Service, StreamCall, StreamHandler } from '@kv/rpc';
import type { HttpHandler, HttpReply, HttpRequest } from '../http/exchange.js';
import { CLIENT_GONE } from '../http/exchange.js';

export const HTTP_SERVICE: string = 'kv.Http';

/** The HTTP status with which the `admission` handler permits the I/O thread to open a WebSocket. */
export const SWITCHING_PROTOCOLS: number = 101;

/** The handler on the main thread that a forwarded request is meant for. */
export type HttpTarget = 'client' | 'gateway' | 'admission';

type RequestHead = Pick<
  HttpRequest,
  'method' | 'path' | 'query' | 'headers' | 'secure' | 'remoteAddress' | 'commonName'
>;

interface ReplyHead {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
}

const Part = { head: 0, piece: 1, last: 2 } as const;

/** A part of this size is freed as soon as it has been forwarded. Under a flood, the garbage collector would come too late. */
const LARGE_PART_BYTES = 16 * 1024;

const withoutMetadata = { get: () => undefined, getBinary: () => undefined };

function part(kind: number, bytes: Uint8Array | string): Uint8Array {
  const body = typeof bytes === 'string' ? Buffer.from(bytes) : bytes;
  const whole = new Uint8Array(1 + body.length);
  whole[0] = kind;
  whole.set(body, 1);
  return whole.length < LARGE_PART_BYTES ? whole : singleUse(whole);
}

/** Returns what follows the first byte of a part. A part that shares its memory with others is copied, so that it does not keep them alive. */
function contentOf(message: Uint8Array): Buffer {
  const { buffer, length } = message;
  return buffer.byteLength === length ? Buffer.from(buffer, 1) : Buffer.from(message.subarray(1));
}

/**
 * Runs in the I/O thread. Returns an HTTP handler that forwards each request to the matching handler of {@link
 * httpServices} on the main thread.
 */
export function forwardedHandler(forward: StreamHandler): HttpHandler {
  return (request, reply) =>
    new Promise((resolve, reject) => {
      forward(new HttpCall(request, reply, { resolve, reject }));
    });
}

interface Outcome {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Presents one HTTP request and its reply as a streaming call, which the I/O thread can forward. */
class HttpCall implements StreamCall {
  readonly metadata = withoutMetadata;
  readonly peer: Peer;
  readonly deadlineMs = undefined;
  readonly #request: HttpRequest;
  readonly #reply: HttpReply;
  readonly #outcome: Outcome;
  #ended = false;
  #paused = false;
  #wake: () => void = () => undefined;
  #onHalfClose: (() => void) | undefined;
  #onDrain: (() => void) | undefined;
  #onAbort: (() => void) | undefined;
  #isDraining = false;
  #hasStarted = false;

  constructor(request: HttpRequest, reply: HttpReply, outcome: Outcome) {
    const { remoteAddress: address, commonName } = request;
    this.peer = commonName === undefined ? { address } : { address, commonName };
    this.#request = request;
    this.#reply = reply;
    this.#outcome = outcome;
  }

  get cancelled(): boolean {
    return !this.#ended && this.#request.signal.aborted;
  }

  /**
   * Always 0, because the HTTP reply does its own accounting of unsent bytes. `write` returns false when too many are
   * buffered.
   */
  get bufferedBytes(): number {
    return 0;
  }

  onCancel(callback: () => void): void {
    const { signal } = this.#request;
    const cancel = (): void => {
      if (this.#ended) return;
      this.#finish();
      callback();
      this.#outcome.resolve();
    };
    this.#onAbort = cancel;
    if (signal.aborted) queueMicrotask(cancel);
    else signal.addEventListener('abort', cancel, { once: true });
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    void this.#send(callback);
  }

  onHalfClose(callback: () => void): void {
    this.#onHalfClose = callback;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#wake();
  }

  write(message: Uint8Array): boolean {
    if (this.#ended) return false;
    const bytes = contentOf(message);
    if (message[0] === Part.head) {
      const { status, headers } = JSON.parse(bytes.toString()) as ReplyHead;
      this.#hasStarted = true;
      this.#reply.start(status, headers);
      return true;
    }
    if (message[0] === Part.last) {
      this.#reply.end(bytes);
      return true;
    }
    if (this.#reply.write(bytes)) return true;
    void this.#drain();
    return false;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  end(): void {
    this.#finish();
    this.#outcome.resolve();
  }

  /**
   * Ends the request with an error. The code `INTERNAL` means that the handler threw. Any other code means that the
   * member aborted the request on purpose.
   */
  fail(error: RpcError): void {
    this.#finish();
    if (error.code === RpcCode.internal) {
      this.#outcome.reject(new Error(error.message));
    } else if (this.#hasStarted && this.#reply.abort !== undefined) {
      this.#reply.abort();
      this.#outcome.resolve();
    } else {
      this.#outcome.reject(error);
    }
  }

  #finish(): void {
    this.#ended = true;
    // Remove the listener: all requests of an HTTP/1.1 connection share one signal, which would otherwise keep each of
    // them in memory.
    if (this.#onAbort !== undefined)
      this.#request.signal.removeEventListener('abort', this.#onAbort);
    this.#wake();
  }

  /**
   * Whether the call has ended. This is a method so that the compiler does not assume that the value is unchanged after
   * an `await`.
   */
  #isOver(): boolean {
    return this.#ended;
  }

  /** Passes the head of the request and then the pieces of its body to `callback`. Never rejects. */
  async #send(callback: (message: Uint8Array) => void): Promise<void> {
    const { method, path, query, headers, secure, remoteAddress, commonName, body } = this.#request;
    const head = { method, path, query, headers, secure, remoteAddress, commonName };
    // Yield once, because the forwarder registers this call only after `onMessage` has returned.
    await Promise.resolve();
    if (this.#isOver()) return;
    callback(Buffer.from(JSON.stringify(head)));
    const forward = (piece: Uint8Array): Promise<void> => {
      if (!this.#isOver()) callback(piece);
      return this.#resumed();
    };
    try {
      await consume(body, forward, () => this.#isOver());
    } catch {
      // The client disconnected while it was sending the body. The request's abort signal ends the call.
      return;
    }
    if (!this.#isOver()) this.#onHalfClose?.();
  }

  async #resumed(): Promise<void> {
    while (this.#paused && !this.#isOver()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  async #drain(): Promise<void> {
    if (this.#isDraining) return;
    this.#isDraining = true;
    await this.#reply.drained();
    this.#isDraining = false;
    if (!this.#isOver()) this.#onDrain?.();
  }
}

/** Runs on the main thread. Wraps HTTP handlers as the service that {@link forwardedHandler} calls. */
export function httpServices(handlers: Partial<Record<HttpTarget, HttpHandler>>): Service {
  const methods = Object.entries(handlers).map(([name, handler]) => [
    name,
    {
      type: 'stream',
      requestStream: true,
      handler: (call: StreamCall) => {
        serve(handler, call);
      },
    } as const,
  ]);
  return { name: HTTP_SERVICE, methods: Object.fromEntries(methods) as Service['methods'] };
}

function serve(handler: HttpHandler, call: StreamCall): void {
  const body = new Body(call);
  const gone = new AbortController();
  const leave = (): void => {
    gone.abort(CLIENT_GONE);
    body.end(CLIENT_GONE);
    reply.wake();
  };
  const reply: Reply = new Reply(call, gone.signal, leave);
  let isServed = false;
  call.onCancel(leave);
  call.onHalfClose(() => {
    body.end(undefined);
  });
  call.onDrain(() => {
    reply.wake();
  });
  call.onMessage((message) => {
    if (isServed) {
      body.push(Buffer.from(message));
      return;
    }
    isServed = true;
    const head = JSON.parse(Buffer.from(message).toString()) as RequestHead;
    const request = { ...head, body, signal: gone.signal };
    // Whether the handler throws synchronously or rejects, the error is sent to the I/O thread, which reports it.
    const run = async (): Promise<void> => {
      await handler(request, reply);
    };
    run().catch((error: unknown) => {
      if (call.cancelled) return;
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      call.fail(error instanceof RpcError ? error : new RpcError(RpcCode.internal, text));
    });
  });
}

/**
 * The body of a forwarded request, as the handler reads it. The call is paused while pieces are unread, which bounds
 * how much the I/O thread sends ahead.
 */
class Body implements AsyncIterable<Uint8Array> {
  readonly #call: StreamCall;
  readonly #pieces: Uint8Array[] = [];
  #ended = false;
  #error: Error | undefined;
  #wake: () => void = () => undefined;

  constructor(call: StreamCall) {
    this.#call = call;
  }

  push(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.#call.pause();
    this.#wake();
  }

  end(error: Error | undefined): void {
    this.#ended = true;
    this.#error = error;
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void> {
    for (;;) {
      const piece = this.#pieces.shift();
      if (piece !== undefined) {
        yield piece;
        if (this.#pieces.length === 0) this.#call.resume();
      } else if (this.#error !== undefined) throw this.#error;
      else if (this.#ended) return;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}

class Reply implements HttpReply {
  readonly #call: StreamCall;
  readonly #gone: AbortSignal;
  readonly #leave: () => void;
  #blocked = false;
  #waiting: (() => void)[] = [];

  /** `leave` notifies the handler that the request is over, by aborting the signal `gone`. */
  constructor(call: StreamCall, gone: AbortSignal, leave: () => void) {
    this.#call = call;
    this.#gone = gone;
    this.#leave = leave;
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    const head: ReplyHead = { status, headers };
    this.#call.write(part(Part.head, JSON.stringify(head)));
  }

  write(chunk: Uint8Array | string): boolean {
    this.#blocked = !this.#call.write(part(Part.piece, chunk));
    return !this.#blocked;
  }

  drained(): Promise<void> {
    if (!this.#blocked || this.#gone.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
    });
  }

  end(chunk: Uint8Array | string = ''): void {
    this.#call.write(part(Part.last, chunk));
    this.#call.end();
  }

  abort(): void {
    this.#call.fail(
      new RpcError(RpcCode.unavailable, 'the member is short of memory: try again later'),
    );
    this.#leave();
  }

  wake(): void {
    this.#blocked = false;
    for (const wake of this.#waiting.splice(0)) wake();
  }
}
