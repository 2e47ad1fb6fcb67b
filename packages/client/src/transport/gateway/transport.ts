/**
 * The transport for browsers: gRPC calls over the JSON gateway. Reads use `fetch`. Streams and writes use WebSockets.
 *
 * A stream over `fetch` would occupy one of the six HTTP/1.1 connections that a browser opens to a host. A write over `fetch` could be applied twice:
 * when a reused connection breaks before the response begins, the browser silently sends the POST again. It never repeats a WebSocket message.
 */
import type {
  CallOptions,
  Channel,
  ChannelOptions,
  Endpoint,
  StreamCall,
  Transport,
} from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import { systemClock, type Timer } from '../../calls/clock.js';
import { CallScope } from '../../calls/deadline.js';
import { isRead } from '../../calls/retry.js';
import { Limiter } from './limiter.js';
import { gatewayMetadata, requestText, responseBytes } from './messages.js';
import { FETCH_OPTIONS, Reachability } from './reachability.js';
import { ROUTES, type Route } from './routes.js';
import { SocketCall, type SocketHeaders, type SocketOwner } from './socket-call.js';
import { WriteSockets } from './write-sockets.js';

/** This leaves one of the browser's six connections to probes and to the page itself. */
const FETCHES_MAX = 5;
/** After this many failed handshakes with an endpoint that responds otherwise, a write reports the cause instead of retrying until its deadline. */
const REFUSED_SOCKETS_MAX = 5;

/**
 * `allowRepeatedWrites`: whether writes use `fetch` where no WebSocket can carry them. Otherwise they are refused there. `paths` has the path
 * prefix of each endpoint, by the endpoint's text.
 */
export function gatewayTransport(
  allowRepeatedWrites: boolean,
  paths: ReadonlyMap<string, string>,
): Transport {
  return {
    channel: (endpoint, options) =>
      new GatewayChannel(endpoint, options, allowRepeatedWrites, paths.get(endpoint.text)),
  };
}

class GatewayChannel implements Channel {
  readonly endpoint: Endpoint;
  readonly #options: ChannelOptions;
  readonly #allowRepeatedWrites: boolean;
  readonly #origin: string;
  readonly #closing = new AbortController();
  readonly #reachability: Reachability;
  readonly #fetches = new Limiter(FETCHES_MAX);
  readonly #writes = new WriteSockets((route, headers) =>
    this.#openSocket(route, headers, new AbortController().signal),
  );
  readonly #sockets = new Set<SocketCall>();
  readonly #socketOwner: SocketOwner;
  #keepAliveTimer: Timer | undefined;
  /** Whether anything has arrived since the last keep-alive check. */
  #wasHeard = false;

  constructor(
    endpoint: Endpoint,
    options: ChannelOptions,
    allowRepeatedWrites: boolean,
    path = '',
  ) {
    this.endpoint = endpoint;
    this.#allowRepeatedWrites = allowRepeatedWrites;
    this.#options = options;
    const host = `${endpoint.secure ? 's' : ''}://${endpoint.authority}${path}`;
    this.#origin = `http${host}`;
    this.#reachability = new Reachability(this.#origin, options, this.#closing.signal);
    this.#socketOwner = {
      origin: `ws${host}`,
      receiveBytesMax: options.receiveBytesMax,
      handshakeMsMax: options.keepAliveTimeoutMs,
      opened: () => {
        this.#reachability.refusedSocketCount = 0;
      },
      heard: () => {
        this.#wasHeard = true;
      },
      lost: (call) => this.#socketLost(call),
      ended: (call) => {
        this.#sockets.delete(call);
      },
    };
  }

  get isReady(): boolean {
    return this.#reachability.isReady;
  }

  get lastError(): Error | undefined {
    return this.#reachability.lastError;
  }

  whenReady(signal: AbortSignal): Promise<void> {
    return this.#reachability.whenReady(signal);
  }

  skipBackoff(): void {
    this.#reachability.skipBackoff();
  }

  async unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const route = routeOf(method);
    // etcd has none of our own methods. Asking would not show that, because their metadata already fails its CORS preflight.
    if (route.path.startsWith('/v3/_kv/') && !this.#reachability.hasUnaryWebSockets)
      throw notServed(method);
    const scope = new CallScope(systemClock, Infinity, options.signal, this.#closing.signal);
    const { signal } = scope;
    try {
      if (this.#needsSocket(method))
        return await this.#writes.write(route, request, options, signal);
      return await this.#fetches.run(signal, () => this.#fetch(route, request, options, signal));
    } finally {
      scope[Symbol.dispose]();
    }
  }

  stream(method: string, options: CallOptions): StreamCall {
    return this.#openSocket(routeOf(method), gatewayMetadata(options), options.signal).stream;
  }

  close(): void {
    const error = new StatusError(RpcCode.cancelled, 'the client is closed');
    this.#closing.abort(error);
    this.#keepAliveTimer?.cancel();
    this.#writes.close();
    for (const call of this.#sockets) call.end(error);
  }

  #needsSocket(method: string): boolean {
    if (isRead(method)) return false;
    const { hasUnaryWebSockets, refusedSocketCount } = this.#reachability;
    if (this.#allowRepeatedWrites)
      return hasUnaryWebSockets && refusedSocketCount < REFUSED_SOCKETS_MAX;
    if (hasUnaryWebSockets) return true;
    const message = this.#reachability.isMember
      ? `${this.endpoint.text} takes writes only by POST, which a browser may send twice. It is etcd or an older release. To write anyway, set allowRepeatedWrites`
      : `${this.endpoint.text} does not respond to /version as a member does. Check the address, and that any proxy forwards /version`;
    throw new StatusError(RpcCode.failedPrecondition, message);
  }

  async #fetch(
    route: Route,
    request: Uint8Array,
    options: CallOptions,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const { token, headers } = gatewayMetadata(options);
    if (token !== undefined) headers.push(['authorization', token]);
    // The gateway ignores the content type. The default, text/plain, needs no CORS preflight.
    const body = requestText(route, request);
    const init = { ...FETCH_OPTIONS, method: 'POST', headers: new Headers(headers), body, signal };
    let response: Response;
    let text: string;
    try {
      response = await fetch(this.#origin + route.path, init);
      this.#wasHeard = true;
      text = await response.text();
    } catch (error) {
      signal.throwIfAborted();
      throw this.#reachability.lost(`a request to ${this.#origin} failed: ${String(error)}`, false);
    }
    return responseBytes(route, text, this.#options.receiveBytesMax, response.status);
  }

  #openSocket(route: Route, headers: SocketHeaders, signal: AbortSignal): SocketCall {
    signal.throwIfAborted();
    if (!this.isReady) {
      const message = `no connection to ${this.endpoint.text}`;
      throw new StatusError(RpcCode.unavailable, message, { unprocessed: true });
    }
    const call = new SocketCall(this.#socketOwner, route, headers, signal);
    this.#sockets.add(call);
    this.#scheduleKeepAlive();
    return call;
  }

  #socketLost({ wasOpen, route }: SocketCall): StatusError {
    const reachability = this.#reachability;
    const { origin } = this.#socketOwner;
    if (wasOpen) return reachability.lost(`the connection to ${origin} was lost`, false);
    // Handshakes that fail together, after one lost connection, count once.
    if (this.isReady) reachability.refusedSocketCount += 1;
    const message = `cannot open a WebSocket to ${origin}`;
    if (reachability.refusedSocketCount < REFUSED_SOCKETS_MAX) {
      return reachability.lost(message, true);
    }
    const explained = `${message}: check that --enable-grpc-gateway is on, that proxies forward WebSockets, and that the page's content security policy allows them`;
    const error = reachability.lost(explained, true);
    // With `allowRepeatedWrites`, the write's next attempt uses `fetch`.
    const isFinal = route.kind === 'unary' && !this.#allowRepeatedWrites;
    return isFinal ? new StatusError(RpcCode.failedPrecondition, explained) : error;
  }

  #scheduleKeepAlive(): void {
    this.#keepAliveTimer ??= systemClock.after(this.#options.keepAliveMs, () => {
      void this.#keepAlive();
    });
  }

  /** A WebSocket does not notice that its peer has vanished. If the endpoint is silent and fails a probe, its calls are ended so that they can move. */
  async #keepAlive(): Promise<void> {
    const calls = [...this.#sockets];
    for (const call of calls) call.keepAlive();
    const isAlive = calls.length === 0 || this.#wasHeard || (await this.#reachability.responds());
    if (!isAlive && !this.#wasHeard) {
      const message = `${this.endpoint.text} has stopped responding`;
      for (const call of calls) call.end(this.#reachability.lost(message, !call.wasOpen));
    }
    this.#wasHeard = false;
    this.#keepAliveTimer = undefined;
    if (this.#sockets.size > 0) this.#scheduleKeepAlive();
  }
}

function routeOf(method: string): Route {
  const route = ROUTES.get(method);
  if (route === undefined) throw notServed(method);
  return route;
}

function notServed(method: string): StatusError {
  return new StatusError(RpcCode.unimplemented, `the JSON gateway does not serve ${method}`);
}
