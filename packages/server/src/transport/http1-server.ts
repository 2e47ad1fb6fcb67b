/**
 * The HTTP/1.1 part of a listener. It wraps Node's HTTP server, which does not listen itself but is handed connections
 * by the listener.
 */
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Logger } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import { wireTexts } from '@kv/proto/errors';
import { wantsWebSocket } from '../gateway/websocket.js';
import type { UpgradeListener } from '../gateway/websocket.js';
import type { HttpHandler } from '../http/exchange.js';
import { Http1Connection } from '../http/http1-connection.js';
import type { ServeRequest } from '../http/http1-connection.js';
import { serveRequest } from '../http/http1.js';

// An ES import of node:http would evaluate every export, and so load Node's WebSocket client and `fetch`, which cost 7
// MiB.
const { createServer, setMaxIdleHTTPParsers } = process.getBuiltinModule('node:http');

/**
 * The number of HTTP parsers of closed connections that Node keeps for reuse. Its default is 1,000, and each retains
 * the memory of its last request head, which can be a megabyte.
 */
const IDLE_PARSERS_MAX = 8;

/**
 * The response to a gRPC request on a connection for which TLS has chosen HTTP/1.1. A proxy that offers both versions gets that one while the
 * member is aside, and may still use the connection afterwards. Clients take 404 for `UNIMPLEMENTED` and give up, but they repeat a
 * request after this status. The message is one after which etcd's Go client also repeats a write.
 */
const GRPC_UNAVAILABLE = {
  'Content-Type': 'application/grpc',
  'Grpc-Status': '14',
  'Grpc-Message': wireTexts.writeReturned,
  'Content-Length': '0',
  Connection: 'close',
};

function isMisdirectedGrpc({ socket, headers }: IncomingMessage): boolean {
  const isChosen = socket instanceof TLSSocket && socket.alpnProtocol === 'http/1.1';
  return isChosen && /^application\/grpc(?:$|[+;])/.test(headers['content-type'] ?? '');
}

export interface Http1ServerOptions {
  /**
   * The code that serves the requests. A `handler` runs under the time and memory limits of `Http1Connection`. A Node
   * request listener (`http`) gets Node's unmodified behaviour: Raft messages arrive that way, and they must not wait
   * behind client requests.
   */
  readonly serves: { readonly handler: HttpHandler } | { readonly http: RequestListener };
  readonly upgrade: UpgradeListener | undefined;
  readonly budget: MemoryBudget | undefined;
  readonly logger: Logger;
  readonly headBytesMax: number;
  /** Called when a request starts on the socket, or when the socket is upgraded to a WebSocket. */
  readonly onBusy: (socket: Socket) => void;
  /** Called when a response on the socket has ended. */
  readonly onIdle: (socket: Socket) => void;
}

export class Http1Server {
  readonly #options: Http1ServerOptions;
  readonly #server: Server;
  readonly #connections = new WeakMap<Socket, Http1Connection>();
  /** Whether a connection has had a response, and waits for its next request. A set would be rebuilt all the time, as entries come and go. */
  readonly #isIdle = new WeakMap<Socket, boolean>();
  #keepsConnections = true;

  constructor(options: Http1ServerOptions) {
    const { serves, upgrade, logger, onBusy } = options;
    this.#options = options;
    if (options.budget !== undefined) setMaxIdleHTTPParsers(IDLE_PARSERS_MAX);
    const isBusy = (socket: Socket): boolean => this.#connections.get(socket)?.isBusy === true;
    this.#server = createServer({
      maxHeaderSize: options.headBytesMax,
      keepAliveTimeout: 0,
      // For clients, we check the `Host` header ourselves. Node would send its 400 responses outside our queue, and any
      // number of them could pile up unread.
      requireHostHeader: 'http' in serves,
      shouldUpgradeCallback: (message) =>
        upgrade !== undefined && wantsWebSocket(message) && !isBusy(message.socket),
    });
    this.#server.on('upgrade', (message: IncomingMessage, socket: Socket, head: Buffer) => {
      // Node versions without `shouldUpgradeCallback` also emit an upgrade while an earlier response is still being
      // written.
      if (isBusy(socket)) {
        socket.destroy();
        return;
      }
      this.#connections.get(socket)?.upgrade();
      onBusy(socket);
      upgrade?.(message, socket, head);
    });
    if ('http' in serves) {
      this.#server.on('request', (message, response) => {
        this.#track(message, response);
        serves.http(message, response);
      });
      return;
    }
    this.#queue('request', (message, response, flow) => {
      serveRequest(serves.handler, logger, message, response, flow);
    });
    this.#queue('checkContinue', (message, response, flow) => {
      response.writeContinue();
      serveRequest(serves.handler, logger, message, response, flow);
    });
    this.#queue('checkExpectation', (_, response) => {
      response.writeHead(417).end();
    });
  }

  accept(socket: Socket): void {
    this.#server.emit('connection', socket);
    if ('http' in this.#options.serves) return;
    this.#connections.set(socket, new Http1Connection(socket, this.#options.budget));
  }

  /** Sets whether a connection stays open after a response. If not, those of `sockets` that are between two requests are closed now. */
  keepConnections(keeps: boolean, sockets: Iterable<Socket>): void {
    this.#keepsConnections = keeps;
    if (keeps) return;
    for (const socket of sockets) if (this.#isIdle.get(socket) === true) socket.destroySoon();
  }

  /**
   * Listens for one kind of request event of Node's server. Each request is queued on its connection, and served when
   * the earlier ones have finished.
   */
  #queue(event: 'request' | 'checkContinue' | 'checkExpectation', serve: ServeRequest): void {
    const start: ServeRequest = (message, response, flow) => {
      this.#track(message, response);
      // An HTTP/1.1 request without a `Host` header must be rejected (RFC 9112, section 3.2).
      if (message.headers.host === undefined && message.httpVersion === '1.1') {
        response.writeHead(400, { Connection: 'close' }).end();
      } else if (isMisdirectedGrpc(message)) {
        response.writeHead(503, GRPC_UNAVAILABLE).end();
      } else {
        serve(message, response, flow);
      }
    };
    this.#server.on(event, (message: IncomingMessage, response: ServerResponse) => {
      this.#connections.get(message.socket)?.add(message, response, start);
    });
  }

  #track({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#isIdle.set(socket, false);
    this.#options.onBusy(socket);
    if (!this.#keepsConnections) response.shouldKeepAlive = false;
    response.on('close', () => {
      this.#isIdle.set(socket, true);
      this.#options.onIdle(socket);
      // This response may have begun before connections had to be closed.
      if (!this.#keepsConnections) socket.destroySoon();
    });
  }
}
