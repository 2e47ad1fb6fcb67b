/**
 * Serves the JSON gateway over WebSockets, which let a browser send and receive at the same time. Internally a
 * WebSocket becomes a POST to the same path: each incoming message is a piece of the request body, and each line of the
 * response is an outgoing message. etcd does the same with grpc-websocket-proxy.
 */
import { createRequire } from 'node:module';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { bufferOver, shareAbortListener, type Logger } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import type * as Ws from 'ws';
import { replyText } from '../http/answers.js';
import { hasCommonName, type HttpHandler, type HttpRequest } from '../http/exchange.js';
import { HeldBytes } from '../http/held-bytes.js';
import { requestListener, targetOf } from '../http/http1.js';
import { abortSocket } from '../http/metered-socket.js';
import { NO_ROOM_FOR_STREAM, STREAM_BYTES } from '../http/pacer.js';
import { unescaped, withCurrentPrefix } from '../http/paths.js';
import { runHandler } from '../http/run-handler.js';
import { WebSocketConnection } from './websocket-connection.js';

/**
 * The handlers and the message size limit for WebSockets. They are the same whether the sockets are in the main thread
 * or in an I/O thread.
 */
export interface WebSocketParts {
  readonly gateway: HttpHandler;
  /** Wraps a handler in the access checks that apply to all HTTP requests of clients. */
  readonly guard: (next: HttpHandler) => HttpHandler;
  readonly messageBytesMax: number;
}

export interface WebSocketOptions extends WebSocketParts {
  /** `BIDI_PATHS` of `routes.ts`. It is passed in because importing that file would load the whole member into each I/O thread. */
  readonly bidiPaths: readonly string[];
  readonly logger: Logger;
  /** The memory budget of the thread that owns the sockets. */
  readonly budget?: MemoryBudget | undefined;
}

/**
 * The largest allowed message may be split into fragments as small as this. It sets the limit on the number of
 * fragments, which is needed because `ws` keeps a buffer for each.
 */
const FRAGMENT_BYTES_MIN = 1024;

const METADATA_BYTES_MAX = 16 * 1024;

/** Handles a connection whose HTTP request asks to upgrade to a WebSocket. */
export type UpgradeListener = (message: IncomingMessage, socket: Socket, head: Buffer) => void;

/**
 * Returns whether a request should go to {@link webSocketListener}. A request to upgrade to any other protocol gets an
 * ordinary HTTP response.
 */
export function wantsWebSocket({ url = '', headers }: IncomingMessage): boolean {
  const hasBody =
    headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0;
  return !hasBody && /^\/v3(beta)?\//.test(url) && headers.upgrade?.toLowerCase() === 'websocket';
}

export function webSocketListener(options: WebSocketOptions): UpgradeListener {
  const { gateway, guard, messageBytesMax, bidiPaths, logger, budget } = options;
  let server: Ws.WebSocketServer | undefined;
  return (message, socket, head) => {
    // This response is used only if the upgrade is refused.
    const response = new (process.getBuiltinModule('node:http').ServerResponse)(message);
    // The socket closes after a refusal, so the client must not send its next request there.
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.once('finish', () => {
      socket.destroySoon();
    });
    const upgrade: HttpHandler = (request, reply) => {
      if (socket.destroyed) return;
      if (!reserveFor(socket, request.remoteAddress, budget)) {
        replyText(reply, 429, `${NO_ROOM_FOR_STREAM}\n`);
        return;
      }
      response.detachSocket(socket);
      server ??= openServer(messageBytesMax);
      server.handleUpgrade(message, socket, head, (webSocket) => {
        const gone = new AbortController();
        shareAbortListener(gone.signal);
        webSocket.once('close', () => {
          gone.abort();
        });
        // Errors need no handling here, because `ws` emits 'close' after each.
        webSocket.on('error', () => undefined);
        const connection = new WebSocketConnection(
          webSocket,
          socket,
          request.remoteAddress,
          budget,
        );
        const path = withCurrentPrefix(unescaped(targetOf(message.url ?? '/').path));
        const isBidi = bidiPaths.includes(path);
        const isReused = !isBidi && request.query === 'reuse';
        const inner: HttpRequest = {
          ...request,
          method: 'POST',
          path,
          headers: headersOf(request),
          body: connection.body(isBidi || isReused),
          signal: gone.signal,
        };
        const serve = (call: HttpRequest): Promise<void> =>
          runHandler(gateway, call, connection, logger);
        const served = isReused ? serveInTurn(request, inner, serve) : serve(inner);
        void served.then(() => {
          connection.close();
        });
      });
    };
    requestListener(guard(upgrade), logger)(message, response);
  };
}

/**
 * Serves one call after another on a WebSocket that was opened with `?reuse`, which saves the browser client a handshake
 * for each write. A call is two messages: its metadata in the form of a query, and its request.
 */
async function serveInTurn(
  upgrade: HttpRequest,
  inner: HttpRequest,
  serve: (call: HttpRequest) => Promise<void>,
): Promise<void> {
  let query: string | undefined;
  let isNewline = true;
  // The loop reads on while a call runs, so that it notices a client that leaves.
  let serving: Promise<void> | undefined;
  for await (const piece of inner.body) {
    // The body has a newline after each message.
    isNewline = !isNewline;
    if (isNewline) continue;
    if (query === undefined) {
      if (piece.length > METADATA_BYTES_MAX) return;
      query = bufferOver(piece).toString();
      await serving;
    } else {
      serving = serve({
        ...inner,
        headers: headersOf({ ...upgrade, query }),
        body: Readable.from([piece]),
      });
      query = undefined;
    }
  }
  await serving;
}

/**
 * Loads `ws` and creates its server. That happens only when the first WebSocket arrives, because most members never get
 * one.
 */
function openServer(messageBytesMax: number): Ws.WebSocketServer {
  const { WebSocketServer } = createRequire(import.meta.url)('ws') as typeof Ws;
  return new WebSocketServer({
    noServer: true,
    clientTracking: false,
    autoPong: false,
    perMessageDeflate: false,
    maxPayload: messageBytesMax,
    maxFragments: Math.ceil(messageBytesMax / FRAGMENT_BYTES_MIN) + 1,
    handleProtocols: (protocols) => (protocols.has('Bearer') ? 'Bearer' : false),
  });
}

/** Charges a WebSocket to the memory budget until its socket closes. Returns false if the budget has no room for it. */
function reserveFor(socket: Socket, client: string, budget: MemoryBudget | undefined): boolean {
  const shed = (): void => {
    abortSocket(socket);
  };
  const held = new HeldBytes(budget, { client, what: 'a WebSocket', shed });
  socket.once('close', () => {
    held.close();
  });
  return held.reserve(STREAM_BYTES);
}

/** Returns the token that a WebSocket's handshake has as its subprotocols, in the form `Bearer, TOKEN`. */
export const protocolTokenOf = (headers: HttpRequest['headers']): string | undefined =>
  /Bearer,(.*)/.exec(headers['sec-websocket-protocol'] ?? '')?.[1]?.trim();

/**
 * Returns the headers for the inner request. A browser cannot set headers on a WebSocket, so the token comes as a
 * subprotocol or as a cookie. Unlike in etcd, the subprotocol takes precedence: the page has chosen it, whereas the cookie
 * may belong to any application on any port of the host. Other metadata comes in the query, under the names of its
 * headers; etcd ignores it there.
 */
function headersOf(request: HttpRequest): HttpRequest['headers'] {
  const { headers, query } = request;
  const { origin, referer } = headers;
  const cookie = /(?:^|;)\s*token=([^;]*)/.exec(headers['cookie'] ?? '')?.[1]?.trim();
  const token = protocolTokenOf(headers) ?? cookie;
  const authorization = token === undefined ? undefined : `Bearer ${token}`;
  const metadata = [...new URLSearchParams(query)].filter(([name]) =>
    name.startsWith('grpc-metadata-'),
  );
  const inner = { ...Object.fromEntries(metadata), origin, referer, authorization };
  return token === undefined && hasCommonName(request) ? withOtherTokens(inner, headers) : inner;
}

/**
 * A WebSocket ignores the usual headers for a token, as in etcd. With a certificate that names a user, a client that sent its token there,
 * or as a malformed subprotocol, would get that user's rights instead of the token's.
 */
function withOtherTokens(
  inner: HttpRequest['headers'],
  handshake: HttpRequest['headers'],
): HttpRequest['headers'] {
  const protocols = handshake['sec-websocket-protocol'] ?? '';
  return {
    'grpc-metadata-token': handshake['grpc-metadata-token'],
    'grpc-metadata-authorization': handshake['grpc-metadata-authorization'],
    ...inner,
    authorization:
      handshake['authorization'] ?? (/bearer/i.test(protocols) ? protocols : undefined),
  };
}
