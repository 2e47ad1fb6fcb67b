/**
 * The interface of every HTTP handler: a function of a request and a reply, independent of the protocol version.
 * HTTP/1.1, HTTP/2 and tests all call handlers in the same way.
 */

/** An HTTP request, as a handler sees it. */
export interface HttpRequest {
  readonly method: string;
  /** The path exactly as the client sent it: still percent-encoded, not normalized, and without the query string. */
  readonly path: string;
  /** The query string without the leading `?`. Empty if the request has none. */
  readonly query: string;
  /** The request headers, keyed by lower-case name. The values of a repeated header are joined as Node joins them. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Whether the connection uses TLS. */
  readonly secure: boolean;
  /** The client's address, such as `127.0.0.1:51234`, or `unix` for a Unix socket. */
  readonly remoteAddress: string;
  /** The common name in the client's certificate, if the client presented one and it was verified. */
  readonly commonName?: string;
  /**
   * The request body. It can be iterated only once. The iteration throws if the client disconnects before the body is
   * complete.
   */
  readonly body: AsyncIterable<Uint8Array>;
  /** Aborted when the client disconnects, which may happen after the reply has ended. */
  readonly signal: AbortSignal;
}

/** Returns whether the client's verified certificate names a user. */
export const hasCommonName = ({ commonName }: Pick<HttpRequest, 'commonName'>): boolean =>
  commonName !== undefined && commonName !== '';

/** The interface through which a handler sends its response. */
export interface HttpReply {
  /**
   * Sets the status and headers. Call it exactly once, before any other method. They are sent with the first bytes of
   * the body, or by `end`.
   */
  start(status: number, headers: Readonly<Record<string, string>>): void;
  /**
   * Writes part of the body. Returns false if the client is not keeping up; the handler must then wait for `drained`
   * before it writes more.
   */
  write(chunk: Uint8Array | string): boolean;
  /** Resolves when the handler may write again, or when the client has disconnected. */
  drained(): Promise<void>;
  end(chunk?: Uint8Array | string): void;
  /**
   * Ends the request immediately and drops unsent data. The client sees an incomplete response, and the request's
   * `signal` is aborted.
   */
  abort?(): void;
}

/**
 * Handles one request. If the handler throws before `start`, the client gets status 500. If it throws later, the
 * response is cut off. Both cases are logged.
 */
export type HttpHandler = (request: HttpRequest, reply: HttpReply) => void | Promise<void>;

/**
 * The reason with which a request's signal is aborted. All requests share one error, because a stack trace costs 50 µs,
 * and one disconnecting client can end tens of thousands of requests.
 */
export const CLIENT_GONE: Error = new Error('the client is gone');
