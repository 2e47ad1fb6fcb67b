/**
 * The default transport, which implements gRPC over HTTP/2 on plain sockets. It suits programs that run for
 * milliseconds or make many calls.
 *
 * Loading `node:http2` takes about 20 ms and grpc-js 40 ms, which is longer than a whole put; this loads in 2 ms. It
 * supports TCP and Unix sockets, and imports `node:tls` only for TLS. It has no compression, load balancing or
 * channelz.
 */
import { realTime } from '../clock.js';
import type {
  CallOptions,
  Channel,
  ChannelOptions,
  Endpoint,
  StreamCall,
  TlsOptions,
  Transport,
} from './port.js';
import { connectionError, type ConnectionError } from './connection-error.js';
import { RpcCode } from '../errors.js';
import { StatusError } from './status-error.js';
import { Backoff, type FailedAttempt } from './backoff.js';
import { Call, type RequestHead } from './call.js';
import { GoneAway } from './gone-away.js';
import { Link, type LinkSocket } from './link.js';
import { openSocket, proxyOf } from './open-socket.js';
import { PulledStream } from './pulled-stream.js';
import type { TlsMistake } from './tls-problem.js';

/** A probe costs up to three more connections. So it follows this many failed rounds at first, and then one in this many. */
const PROBED_ROUNDS = 4;
/** An attempt that has failed before it had a socket. */
const NO_SOCKET: FailedAttempt = { triedCount: 1, addressCount: 1, wasSilent: false };
/**
 * The limit on connections to one endpoint. Another is opened when the peer accepts no more streams on the existing
 * ones.
 */
const LINKS_MAX = 256;

/**
 * The default transport: a built-in HTTP/2 client, with or without TLS. It connects directly, and ignores proxy
 * variables.
 */
export const wireTransport: Transport = {
  channel: (endpoint, options) => new WireChannel(endpoint, options, 'direct'),
};

/** The same transport, but it connects through the proxy in `HTTPS_PROXY` unless `NO_PROXY` covers the endpoint, as etcd's client does. */
export const proxyAwareTransport: Transport = {
  channel: (endpoint, options) => new WireChannel(endpoint, options, 'proxyAware'),
};

/** How a channel gets its sockets. */
type Route = 'direct' | 'proxyAware' | (() => LinkSocket);

/** The same transport over sockets that the caller makes, such as a pipe to another thread. The endpoint only names the connection. */
export function socketTransport(open: () => LinkSocket): Transport {
  return { channel: (endpoint, options) => new WireChannel(endpoint, options, open) };
}

interface Waiter {
  resolve(): void;
  reject(reason: unknown): void;
}

/**
 * New calls go to `#current`. Another connection replaces it when it breaks, gets GOAWAY or is full, or when a call
 * times out with nothing received on it. The old connection stays open for its remaining calls. Unless it was merely full,
 * the new one tries the host's other addresses first.
 */
class WireChannel implements Channel {
  readonly endpoint: Endpoint;
  readonly #options: ChannelOptions;
  readonly #route: Route;
  /** Ends the setup of a tunnel when the channel is closed. */
  readonly #closing = new AbortController();
  /** Whether the last attempt went to the endpoint's own address. Only then may a probe connect there too. */
  #isDirect = false;
  readonly #waiters = new Set<Waiter>();
  /** All connections that have a socket. */
  readonly #links = new Set<Link>();
  readonly #heads = new Map<string, RequestHead>();
  #current: Link | undefined;
  #isConnecting = false;
  #newestSocket: LinkSocket | undefined;
  #retry: NodeJS.Timeout | undefined;
  #isClosed = false;
  #lastError: Error | undefined;
  /** What a probe has found last. While it is the last error, a failure without a reason does not replace it. */
  #explained: Error | undefined;
  readonly #backoff: Backoff;
  #wasConnected = false;
  /** The connection that `reconnect` is replacing. */
  #leaving: Link | undefined;
  /** The ping interval, which grows when a server responds with `too_many_pings`. */
  #keepAliveMs: number;

  constructor(endpoint: Endpoint, options: ChannelOptions, route: Route) {
    this.endpoint = endpoint;
    this.#route = route;
    this.#options = options;
    this.#keepAliveMs = options.keepAliveMs;
    this.#backoff = new Backoff(options.random ?? Math.random);
  }

  get isReady(): boolean {
    return this.#current?.connection.isOpen === true;
  }

  get lastError(): Error | undefined {
    return this.#lastError;
  }

  get delay(): string | undefined {
    return this.#newestSocket?.isResolving === true ? 'no response to the name lookup' : undefined;
  }

  get heardCount(): number {
    let count = 0;
    for (const link of this.#links) count += link.heardCount;
    return count;
  }

  whenReady(signal: AbortSignal): Promise<void> {
    if (this.isReady) return Promise.resolve();
    if (signal.aborted) return Promise.reject(signal.reason as Error);
    if (this.#isClosed) return Promise.reject(closedError());
    return new Promise((resolve, reject) => {
      const settle = (action: () => void): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener('abort', onAbort);
        action();
      };
      const waiter: Waiter = {
        resolve: () => {
          settle(resolve);
        },
        reject: (reason) => {
          settle(() => {
            reject(asError(reason));
          });
        },
      };
      const onAbort = (): void => {
        waiter.reject(signal.reason);
        this.#stopWaiting();
      };
      signal.addEventListener('abort', onAbort);
      this.#waiters.add(waiter);
      this.#connect();
    });
  }

  skipBackoff(): void {
    if (this.#retry === undefined) return;
    realTime.clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#backoff.endPause();
    this.#connect();
  }

  reconnect(): void {
    const link = this.#current;
    if (link === undefined || link === this.#leaving) return;
    this.#leaving = link;
    link.avoidAddress();
    this.#backoff.reset();
    this.#connect();
  }

  /** Whether a caller or a stream is waiting for a new connection. */
  get #isWanted(): boolean {
    if (this.#waiters.size > 0 || this.#leaving !== undefined) return true;
    for (const { connection } of this.#links) if (connection.waitingCount > 0) return true;
    return false;
  }

  /** Cancels the next attempt if no caller is waiting any more. */
  #stopWaiting(): void {
    if (this.#isWanted) return;
    realTime.clearTimeout(this.#retry);
    this.#retry = undefined;
  }

  /** One attempt at a time, and none before the pause after the last failure is over. */
  #connect(): void {
    if (this.#isClosed || this.#isConnecting || this.#retry !== undefined) return;
    const { remainingMs } = this.#backoff;
    if (remainingMs > 0) {
      this.#connectAfter(remainingMs);
      return;
    }
    this.#isConnecting = true;
    this.#openSocket().then(
      (socket) => {
        if (this.#isClosed) socket.destroy();
        else this.#attach(socket);
      },
      (error: unknown) => {
        this.#failed(asError(error), NO_SOCKET);
      },
    );
  }

  #connectAfter(pauseMs: number): void {
    this.#retry = realTime.setTimeout(() => {
      this.skipBackoff();
    }, pauseMs);
    if (this.#options.isBackground === true) this.#retry.unref();
  }

  async #openSocket(): Promise<LinkSocket> {
    const route = this.#route;
    const proxy = await (route === 'proxyAware' ? proxyOf(this.endpoint) : undefined);
    if (this.#isClosed) throw closedError();
    if (typeof route === 'function') return route();
    this.#isDirect = proxy === undefined;
    return openSocket(this.endpoint, this.#options.tls, proxy, this.#closing.signal);
  }

  #attach(socket: LinkSocket): void {
    this.#newestSocket = socket;
    const { keepAliveTimeoutMs, isBackground } = this.#options;
    const options = {
      keepAliveMs: this.#keepAliveMs,
      keepAliveTimeoutMs,
      holds: isBackground !== true,
      isOperator: this.#options.isOperator === true,
      // A single address may be a load balancer. The first connection keeps the full time, because the member may still be starting.
      handshakeMs: (addressCount: number): number =>
        addressCount > 1 || (this.#wasConnected && typeof this.#route !== 'function')
          ? this.#backoff.handshakeMs(addressCount)
          : Infinity,
    };
    let isReady = false;
    const link = new Link(socket, options, {
      ready: () => {
        isReady = true;
        this.#ready(link);
      },
      full: () => {
        if (this.#links.size < LINKS_MAX) this.#connect();
      },
      quiet: () => {
        if (link !== this.#current) link.connection.retire();
      },
      draining: (_link, reason) => {
        if (reason instanceof GoneAway && reason.isTooManyPings) this.#keepAliveMs *= 2;
        this.#lose(link);
      },
      closed: (_link, reason) => {
        this.#links.delete(link);
        if (!isReady) {
          this.#failed(reason, link.avoidAddress());
        } else if (link === this.#current) {
          this.#disconnected(reason);
          this.#lose(link);
        }
      },
    });
    this.#links.add(link);
  }

  #ready(link: Link): void {
    this.#isConnecting = false;
    this.#wasConnected = true;
    const left = this.#current?.isAvoided === true ? this.#current : undefined;
    this.#leaving = undefined;
    if (this.#current?.wasUseful === true) this.#backoff.reset();
    this.#use(link, left !== undefined);
    // Take over the streams that wait on full connections. If some still wait, another connection is needed.
    for (const other of this.#links) {
      if (other === link) continue;
      link.connection.relieve(other.connection);
      const isDone = other === left || other.connection.streamCount === 0;
      if (other.connection.isOpen && isDone) other.connection.retire();
    }
    if (this.#isWanted && this.#links.size < LINKS_MAX) this.#connect();
  }

  /** New calls go here from now on. */
  #use(link: Link, isMove = false): void {
    const wasReady = this.isReady;
    this.#current = link;
    this.#lastError = undefined;
    if (!wasReady || isMove) this.#options.onState?.({ kind: 'connected' });
    for (const waiter of [...this.#waiters]) waiter.resolve();
  }

  /** The server has ended the connection or sent GOAWAY. If that keeps happening right after the handshake, the channel backs off. */
  #lose(link: Link): void {
    if (link !== this.#current) return;
    const attempt = link.avoidAddress();
    if (link.wasUseful) this.#backoff.reset();
    else this.#backoff.failed(attempt);
    this.#replace(link);
  }

  /** Stops using the connection for new calls. */
  #replace(link: Link): void {
    if (link !== this.#current) return;
    this.#current = undefined;
    for (const other of this.#links) {
      if (other === link || !other.connection.isOpen || other.isDoubtful) continue;
      this.#current = other;
      return;
    }
    if (this.#waiters.size > 0) this.#connect();
  }

  #disconnected(reason: Error): void {
    this.#lastError = connectionError(reason);
    this.#options.onState?.({ kind: 'disconnected', error: this.#lastError });
  }

  /**
   * A call has timed out with nothing received since it began. The next call uses another connection, unless the server
   * responds to a ping first.
   */
  #doubt(link: Link): void {
    if (link !== this.#current) return;
    link.isDoubtful = true;
    link.avoidAddress();
    this.#backoff.reset();
    this.#disconnected(new Error('the server sent nothing before a request timed out'));
    this.#replace(link);
    link.ask(() => {
      link.isDoubtful = false;
      if (!this.isReady && link.connection.isOpen) this.#use(link);
    });
  }

  /** A failure is reported only at the end of a round, because a caller may give up after it. */
  #failed(error: Error, attempt: FailedAttempt): void {
    this.#isConnecting = false;
    if (this.#isClosed) return;
    const { roundCount } = this.#backoff;
    const pauseMs = this.#backoff.failed(attempt);
    if (pauseMs === 0) {
      if (this.#isWanted) this.#connect();
      return;
    }
    this.#leaving = undefined;
    const reason = connectionError(error);
    if (!this.isReady) {
      // A server that closes the connection before HTTP/2 begins either requires TLS or does not support it.
      const isVague = reason.code === undefined && this.#isDirect;
      const explained = this.#lastError === this.#explained ? this.#explained : undefined;
      this.#showFailure(isVague ? (explained ?? reason) : reason);
      if (isVague && (roundCount < PROBED_ROUNDS || roundCount % PROBED_ROUNDS === 0))
        this.#explain(reason);
    }
    if (this.#isWanted && this.#retry === undefined) this.#connectAfter(pauseMs);
  }

  #showFailure(error: Error): void {
    this.#lastError = error;
    this.#options.onState?.({ kind: 'failed', error });
  }

  /**
   * Probes the endpoint for a better reason, and reports that or else this one. It does nothing if the state has
   * changed meanwhile.
   */
  #explain(reason: Error): void {
    const shown = this.#lastError;
    explainFailure(this.endpoint, this.#options.tls)
      .then((better) => {
        if (this.#lastError !== shown) return;
        this.#explained = better?.code === undefined ? undefined : better;
        const error = this.#explained ?? reason;
        if (error !== shown) this.#showFailure(error);
      })
      .catch(() => undefined);
  }

  unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const link = this.#open();
    if (link === undefined) return Promise.reject(notReady(this.endpoint));
    if (options.signal.aborted) return Promise.reject(options.signal.reason as Error);
    const { heardCount } = link;
    return new Promise((resolve, reject) => {
      let answer: Uint8Array | undefined;
      const call = new Call(this.#target(link), method, options, request, true, {
        message: (bytes) => {
          answer ??= bytes;
          link.hasDelivered = true;
        },
        end: (error) => {
          options.signal.removeEventListener('abort', onAbort);
          if (error !== undefined) reject(error);
          else if (answer !== undefined) resolve(answer);
          else reject(new StatusError(RpcCode.internal, 'server answered without a message'));
        },
      });
      const onAbort = (): void => {
        const reason = options.signal.reason as Error;
        if (!call.hasLeft) options.neverSent = true;
        else if (isTimeLimit(reason) && heardCount === link.heardCount) this.#doubt(link);
        call.cancel();
        reject(reason);
      };
      options.signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  stream(method: string, options: CallOptions): StreamCall {
    const link = this.#open();
    if (link === undefined) throw notReady(this.endpoint);
    if (options.signal.aborted) throw options.signal.reason as Error;
    const pulled = new PulledStream(options.signal, {
      send: (message) => {
        call.send(message);
      },
      finish: () => {
        call.finish();
      },
      cancel: () => {
        call.cancel();
      },
      consumed: (message) => {
        call.consumed(message);
        link.hasDelivered = true;
      },
    });
    const call = new Call(this.#target(link), method, options, undefined, false, pulled);
    return pulled;
  }

  /** Returns the connection for a new call, preferring one with room for another stream. */
  #open(): Link | undefined {
    let link = this.#current;
    if (link?.connection.isOpen !== true) return undefined;
    if (!link.connection.hasRoom) link = this.#withRoom() ?? link;
    link.begin();
    return link;
  }

  #withRoom(): Link | undefined {
    for (const link of this.#links) {
      const { connection, isDoubtful } = link;
      if (!connection.isOpen || !connection.hasRoom || isDoubtful) continue;
      this.#current = link;
      return link;
    }
    return undefined;
  }

  #target({ connection }: Link): ConstructorParameters<typeof Call>[0] {
    return {
      connection,
      authority: this.endpoint.authority,
      secure: this.endpoint.secure,
      receiveBytesMax: this.#options.receiveBytesMax,
      heads: this.#heads,
    };
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#closing.abort();
    this.#current = undefined;
    realTime.clearTimeout(this.#retry);
    for (const waiter of [...this.#waiters]) waiter.reject(closedError());
    for (const link of this.#links) link.close(closedError());
  }
}

/** Whether the abort reason is a timeout, of the call or of the caller's `AbortSignal.timeout`. */
function isTimeLimit(reason: unknown): boolean {
  return (
    reason instanceof Error && (reason.name === 'DeadlineReached' || reason.name === 'TimeoutError')
  );
}

/**
 * Describes what is wrong with the certificates and key, as far as that shows without a connection. Resolves with
 * undefined if they are valid.
 */
export async function tlsProblem(options: TlsOptions): Promise<string | undefined> {
  return (await tlsMistake(options))?.text;
}

/** Like {@link tlsProblem}, for a caller that decides by the kind of the mistake. */
export async function tlsMistake(options: TlsOptions): Promise<TlsMistake | undefined> {
  const { problemOf } = await import('./tls-problem.js');
  return problemOf(options);
}

/**
 * Probes an endpoint on a separate connection, and resolves with the reason why it cannot be used, or with undefined if
 * it can.
 */
export async function explainFailure(
  endpoint: Endpoint,
  tls: TlsOptions,
): Promise<ConnectionError | undefined> {
  const { probe } = await import('./probe.js');
  return probe(endpoint, tls);
}

function notReady(endpoint: Endpoint): StatusError {
  return new StatusError(RpcCode.unavailable, `no connection to ${endpoint.text}`, {
    unprocessed: true,
  });
}

function closedError(): StatusError {
  return new StatusError(RpcCode.cancelled, 'the client is closed');
}

function asError(value: unknown): Error {
  return value instanceof Error ? value : new Error(String(value));
}
