/** Adapts an `HttpHandler` to Node's HTTP/1.1 server. */
import { setMaxListeners } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Socket } from 'node:net';
import { shareAbortListener, type Logger } from '@kv/base';
import { remoteAddressOf } from '@kv/rpc';
import { commonNameOf } from '@kv/rpc/tls';
import type { HttpHandler, HttpRequest } from './exchange.js';
import { abortSocket } from './metered-socket.js';
import { runHandler } from './run-handler.js';
import type { CarriedReply } from './run-handler.js';
import { CLIENT_GONE } from './exchange.js';

/**
 * How much of an unread request body is discarded after the response has ended, so that the connection can be reused.
 * If the body is longer, the connection is closed. Go uses the same limit.
 */
export const UNREAD_BYTES_MAX: number = 256 * 1024;

/**
 * The callbacks by which a request reports its progress to its connection, which reads the socket in slices and charges
 * the memory budget.
 */
export interface ConnectionFlow {
  /** Called when the handler has consumed a piece of the request body, so that more can be read. */
  readonly wake: () => void;
  /** Called when the handler has written to the response, so that the buffered bytes are charged. */
  count(): void;
  /** Called when data that the handler wrote has been handed to the kernel. */
  readonly onWritten: () => void;
}

export function requestListener(handler: HttpHandler, logger: Logger): RequestListener {
  return (message, response) => {
    serveRequest(handler, logger, message, response, undefined);
  };
}

export function serveRequest(
  handler: HttpHandler,
  logger: Logger,
  message: IncomingMessage,
  response: ServerResponse,
  flow: ConnectionFlow | undefined,
): void {
  void runHandler(
    handler,
    requestOf(message, flow),
    new NodeReply(message, response, flow),
    logger,
  );
}

/** Splits a request target into path and query string. The target may be an absolute URL (RFC 9112 §3.2.2). */
export function targetOf(url: string): { readonly path: string; readonly query: string } {
  const local = url.startsWith('/') ? url : url.replace(/^https?:\/\/[^/?]*/i, '');
  const mark = local.indexOf('?');
  if (mark < 0) return { path: local || '/', query: '' };
  return { path: local.slice(0, mark) || '/', query: local.slice(mark + 1) };
}

type Connection = Pick<HttpRequest, 'secure' | 'remoteAddress' | 'commonName' | 'signal'>;

const connections = new WeakMap<Socket, Connection>();

/** Returns the properties that all requests on one connection share. They are computed once per socket. */
function connectionOf(socket: Socket): Connection {
  const known = connections.get(socket);
  if (known !== undefined) return known;
  const remoteAddress = remoteAddressOf(socket) ?? 'unix';
  const secure = socket instanceof TLSSocket;
  const common =
    secure && socket.authorized ? commonNameOf(socket.getPeerCertificate()) : undefined;
  const gone = new AbortController();
  // All pipelined requests of the connection listen to this signal, so Node's warning about many listeners does not
  // apply.
  setMaxListeners(0, gone.signal);
  shareAbortListener(gone.signal);
  socket.once('close', () => {
    gone.abort(CLIENT_GONE);
  });
  const connection = {
    secure,
    remoteAddress,
    signal: gone.signal,
    ...(typeof common === 'string' ? { commonName: common } : {}),
  };
  connections.set(socket, connection);
  return connection;
}

function requestOf(message: IncomingMessage, flow: ConnectionFlow | undefined): HttpRequest {
  const { path, query } = targetOf(message.url ?? '/');
  const { secure, remoteAddress, signal, commonName } = connectionOf(message.socket);
  const request = {
    method: message.method ?? 'GET',
    path,
    query,
    headers: fieldsOf(message),
    secure,
    remoteAddress,
    body: new Body(message, flow),
    signal,
  };
  return commonName === undefined ? request : { ...request, commonName };
}

/**
 * Returns the headers with one string per name. Node has already joined all repeated headers except `Set-Cookie`, which
 * does not belong in a request.
 */
function fieldsOf({ headers }: IncomingMessage): HttpRequest['headers'] {
  const cookies = headers['set-cookie'];
  const joined = headers as HttpRequest['headers'];
  return cookies === undefined ? joined : { ...joined, 'set-cookie': cookies.join(', ') };
}

/**
 * Iterates over a request body as it arrives. This replaces Node's own iterator, which sets up a dozen listeners and
 * callbacks for each request, even if the body arrived together with the headers. Leaving the iteration early does not
 * close the socket, because the handler still has to respond on it.
 */
class Body implements AsyncIterableIterator<Uint8Array, undefined> {
  readonly #message: IncomingMessage;
  readonly #flow: ConnectionFlow | undefined;

  constructor(message: IncomingMessage, flow: ConnectionFlow | undefined) {
    this.#message = message;
    this.#flow = flow;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const message = this.#message;
    // Wait for the parser to finish its current input. Body bytes that arrived together with the headers are available
    // after that.
    if (!message.complete) await Promise.resolve();
    for (;;) {
      const piece: unknown = message.read();
      if (piece instanceof Uint8Array) {
        this.#flow?.wake();
        return { done: false, value: piece };
      }
      if (message.complete) return { done: true, value: undefined };
      if (message.destroyed)
        throw new Error('the client disconnected in the middle of its request');
      await bodyProgress(message);
    }
  }
}

function bodyProgress(message: IncomingMessage): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      for (const event of ['readable', 'end', 'close']) message.off(event, done);
      resolve();
    };
    for (const event of ['readable', 'end', 'close']) message.on(event, done);
  });
}

function discardUnreadBody(message: IncomingMessage): void {
  if (message.readableEnded || message.destroyed) return;
  let bytes = 0;
  message.removeAllListeners('readable');
  message.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > UNREAD_BYTES_MAX) message.socket.destroySoon();
  });
}

/** Returns whether responses with this status never have a body. */
export const hasNoBody = (status: number): boolean =>
  status < 200 || status === 204 || status === 304;

class NodeReply implements CarriedReply {
  started = false;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #flow: ConnectionFlow | undefined;
  #status = 200;
  /**
   * The headers that have not been written yet, as a flat list of alternating names and values. Node processes this
   * form fastest.
   */
  #fields: string[] | undefined;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    flow: ConnectionFlow | undefined,
  ) {
    this.#flow = flow;
    this.#request = request;
    this.#response = response;
    // Ignore errors here. The handler learns of a disconnected client through the request's abort signal.
    response.on('error', () => undefined);
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    this.started = true;
    this.#status = status;
    const fields: string[] = [];
    for (const name in headers) fields.push(name, headers[name] ?? '');
    this.#fields = fields;
  }

  write(chunk: Uint8Array | string): boolean {
    if (this.#response.destroyed) return false;
    this.#writeHead();
    corkUntilNextTick(this.#request.socket);
    const hasRoom = this.#response.write(chunk, this.#flow?.onWritten);
    this.#flow?.count();
    return hasRoom;
  }

  drained(): Promise<void> {
    const response = this.#response;
    if (response.closed || !response.writableNeedDrain) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        response.off('drain', done);
        response.off('close', done);
        resolve();
      };
      response.on('drain', done);
      response.on('close', done);
    });
  }

  end(chunk: Uint8Array | string = ''): void {
    const response = this.#response;
    // Node omits the body from a response to HEAD, but still sends the `Content-Length` that is set here.
    if (!hasNoBody(this.#status) && this.#fields?.some(isContentLength) === false) {
      this.#fields.push('Content-Length', String(Buffer.byteLength(chunk)));
    }
    this.#writeHead();
    if (!this.#request.complete) {
      response.once('finish', () => {
        discardUnreadBody(this.#request);
      });
    }
    response.end(chunk);
    this.#flow?.count();
  }

  cut(): void {
    const { socket, httpVersion } = this.#request;
    // Data that was written in this event-loop iteration is still sent, but the terminating chunk is not, so the client
    // sees an incomplete response. HTTP/1.0 has no chunks, so there only a TCP reset can signal that.
    process.nextTick(() => {
      if (httpVersion === '1.0' || socket.writableLength > 0) abortSocket(socket);
      else socket.destroySoon();
    });
  }

  abort(): void {
    abortSocket(this.#request.socket);
  }

  #writeHead(): void {
    if (this.#fields === undefined) return;
    this.#response.writeHead(this.#status, this.#fields);
    this.#fields = undefined;
  }
}

/**
 * Otherwise Node corks the response, and merges the writes of one tick into one chunk. etcd sends each message of a stream as a chunk,
 * and etcd3gw depends on that: its watch ends silently at a chunk with two messages. A corked socket still needs only one system call.
 */
function corkUntilNextTick(socket: Socket): void {
  if (socket.writableCorked > 0) return;
  socket.cork();
  process.nextTick(() => {
    socket.uncork();
  });
}

const CONTENT_LENGTH = 'content-length';
const isContentLength = (text: string, at: number): boolean =>
  at % 2 === 0 && text.length === CONTENT_LENGTH.length && text.toLowerCase() === CONTENT_LENGTH;
