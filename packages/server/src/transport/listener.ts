/**
 * A listening socket, with or without TLS. The first bytes of each connection decide whether it goes to the gRPC
 * transport or to the HTTP/1.1 server. The listener tracks every connection until it closes.
 */
import { lstatSync, rmSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { connect, createServer } from 'node:net';
import type { AddressInfo, ListenOptions, Server, Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Logger } from '@kv/base';
import { Arrivals, acceptBursts, type MemoryBudget } from '@kv/load';
import { remoteAddressOf } from '@kv/rpc';
import type { Transport } from '@kv/rpc';
import { invariant } from '@kv/wire';
import type { UpgradeListener } from '../gateway/websocket.js';
import type { HttpHandler } from '../http/exchange.js';
import { bindingsOf, listenOn } from './bindings.js';
import { Dismissals } from './dismissals.js';
import { earlyArrivalOf } from './early-arrivals.js';
import { Http1Server } from './http1-server.js';
import type { Http1ServerOptions } from './http1-server.js';
import { RejectionLog } from './rejection-log.js';
import { isAdmitted, type RefusingServices } from './restriction.js';
import { protocolOf, protocolWhileAside, readUntil } from './sniff.js';
import { SocketAccounts } from './socket-accounts.js';
import { TlsAcceptor } from '../tls/tls-acceptor.js';
import type { TlsSettings } from '../tls/tls-settings.js';

/** The timeouts and limits of a listener. */
export const LISTENER_LIMITS: {
  /**
   * How long a new connection may take to send a complete request head. etcd has the same limit. The listener enforces
   * it itself: Node starts checking its own timeouts only on `listen`, which our HTTP server never calls, and a socket
   * timeout would be reset by every byte that trickles in.
   */
  readonly requestHeadTimeoutMs: number;
  /**
   * How long a connection may stay idle between requests. This is longer than the idle timeout of common load
   * balancers, which return 502 if the server closes a connection first.
   */
  readonly idleTimeoutMs: number;
  /** The idle time after which the kernel sends TCP keepalive probes. etcd uses the same value. */
  readonly tcpKeepaliveMs: number;
  /**
   * The length of the kernel's accept queue. The kernel caps it (on Linux at net.core.somaxconn), which gives the same
   * length as in Go. A client that finds the queue full retries after one second, and then after three. With Node's
   * default of 511, that happens when a thousand clients reconnect at once.
   */
  readonly backlog: number;
  readonly http1HeaderBytesMax: number;
  /**
   * The most log lines per second about rejected connections. Further rejections are counted, and the next line reports
   * their number.
   */
  readonly refusalLinesPerSecondMax: number;
} = Object.freeze({
  requestHeadTimeoutMs: 5 * 60_000,
  idleTimeoutMs: 15 * 60_000,
  tcpKeepaliveMs: 30_000,
  backlog: 65_535,
  http1HeaderBytesMax: 1 << 20,
  refusalLinesPerSecondMax: 20,
});

/** The most new connections that start being served in one event-loop iteration. */
const CONNECTIONS_PER_ITERATION_MAX = 64;

/**
 * The most TLS handshakes that start in one event-loop iteration. Each takes about a millisecond, during which other
 * clients and Raft have to wait.
 */
const HANDSHAKES_PER_ITERATION_MAX = 4;

/** How many times per timeout period the listener looks for connections that have timed out. */
const SWEEPS_PER_TIMEOUT = 10;

/** How often a listener looks whether its restriction has begun or ended. */
const RESTRICTION_CHECK_MS = 500;

/** The services to which a listener passes its connections. */
export interface ListenerServices {
  /** The gRPC transport. Absent on listeners that serve only HTTP. */
  readonly transport?: Transport;
  /** The handler for all requests other than gRPC. Absent on listeners that serve only gRPC. */
  readonly handler?: HttpHandler;
  /**
   * A `node:http` request listener to use instead of `handler`. The peer listeners and embedding programs use this
   * form.
   */
  readonly http?: RequestListener;
  /** Takes over the connections that request an upgrade to WebSocket. */
  readonly upgrade?: UpgradeListener;
  /** Present if the listener may be restricted to its owner and to clients with a certificate. */
  readonly refusing?: RefusingServices | undefined;
}

export interface ListenerOptions {
  /** The address to listen on: a host and port (0 picks a free port), or the path of a Unix socket. */
  readonly address: { readonly host: string; readonly port: number } | { readonly path: string };
  readonly logger: Logger;
  /** The most connections that may be open. Further connections are closed immediately. */
  readonly connectionsMax: number;
  /**
   * A second limit, on the connections of all listeners of the process together. `open` has one element, their number, in memory that the I/O
   * threads share. This listener closes a new connection if `max` are open.
   */
  readonly allConnections?: { readonly open: Int32Array; readonly max: number };
  readonly reusePort?: boolean;
  /**
   * Whether a wildcard address binds only its own IP family, so that another listener can bind the other family. The
   * default is false.
   */
  readonly ownFamilyOnly?: boolean;
  /** How long a new connection may take to send a complete request head. The default is in `LISTENER_LIMITS`. */
  readonly requestHeadTimeoutMs?: number;
  /** The TLS settings. If absent, the listener uses no TLS. `open` throws a `TlsError` if the files are unusable. */
  readonly tls?: TlsSettings;
  /**
   * Whether a TLS listener also serves clients without TLS. The first byte of each connection tells them apart. The
   * default is false.
   */
  readonly allowsPlaintext?: boolean;
  /**
   * Whether clients or other members connect to this listener, which affects its log messages. The default is `client`.
   */
  readonly endpoint?: 'client' | 'peer';
  /** The time limit for a TLS handshake. The default is 10 seconds, as in etcd. */
  readonly handshakeTimeoutMs?: number;
  /**
   * The budget to which the memory of the connections is charged. If absent, only the number of connections is limited.
   */
  readonly budget?: MemoryBudget;
}

export class Listener implements AsyncDisposable {
  readonly #server: Server;
  readonly #options: ListenerOptions;
  readonly #sockets = new Set<Socket>();
  /** When each connection that waits for its first or next request times out. During an HTTP/1.1 request, that time is infinite. */
  readonly #waitingUntil = new Map<Socket, number>();
  readonly #headTimeoutMs: number;
  readonly #sweeper: NodeJS.Timeout;
  readonly #tls: TlsAcceptor | undefined;
  readonly #accounts: SocketAccounts | undefined;
  readonly #rejections: RejectionLog;
  /** Whether every connection must begin with a TLS handshake. */
  readonly #requiresTls: boolean;
  readonly #arrivals = new Arrivals<Socket>(CONNECTIONS_PER_ITERATION_MAX, (socket) => {
    if (!socket.destroyed) this.#route(socket);
  });
  readonly #handshakes = new Arrivals<Socket>(HANDSHAKES_PER_ITERATION_MAX, (socket) => {
    if (socket.destroyed) return;
    // Cancel this socket's timeout for the first request. The shorter handshake timeout applies from here on, and
    // afterwards the TLS socket gets the request timeout instead.
    this.#waitingUntil.delete(socket);
    // Node caches the remote address when it is first read. Read it now, so that the log can name a peer that
    // disconnects during the handshake.
    if (this.#options.endpoint === 'peer') remoteAddressOf(socket);
    this.#tls?.accept(socket);
  });
  #transport: Transport | undefined;
  #http: Http1Server | undefined;
  /** Serves the probes that arrive before `serve` is called. */
  #probes: Http1Server | undefined;
  /** The connections that wait for `serve`. */
  readonly #held = new Set<Socket>();
  #refusing: (RefusingServices & { readonly http: Http1Server }) | undefined;
  #wasRestricted = false;
  #restrictionTimer: NodeJS.Timeout | undefined;
  #serving = false;
  /** Present while the member is aside. */
  #dismissals: Dismissals | undefined;
  #closed: Promise<void> | undefined;

  private constructor(options: ListenerOptions) {
    this.#options = options;
    this.#rejections = new RejectionLog({
      logger: options.logger,
      endpoint: options.endpoint ?? 'client',
      isSecure: options.tls !== undefined,
      isUnixSocket: 'path' in options.address,
      linesPerSecondMax: LISTENER_LIMITS.refusalLinesPerSecondMax,
    });
    this.#tls = this.#tlsAcceptor();
    this.#accounts = options.budget && new SocketAccounts(options.budget, this.#tls !== undefined);
    this.#requiresTls = this.#tls !== undefined && options.allowsPlaintext !== true;
    const { tcpKeepaliveMs: keepAliveInitialDelay } = LISTENER_LIMITS;
    const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay };
    // Do not read from a TLS connection before its handshake starts. Until then, its data stays in the kernel's buffer.
    const pauseOnConnect = this.#requiresTls;
    this.#server = createServer({ ...socketOptions, pauseOnConnect }, (socket) => {
      this.#accept(socket);
    });
    this.#headTimeoutMs = options.requestHeadTimeoutMs ?? LISTENER_LIMITS.requestHeadTimeoutMs;
    this.#sweeper = setInterval(() => {
      this.#sweep(performance.now());
    }, this.#headTimeoutMs / SWEEPS_PER_TIMEOUT);
    this.#sweeper.unref();
    this.#server.maxConnections = options.connectionsMax;
    this.#server.on('drop', () => {
      this.#logTooMany(options.connectionsMax);
    });
  }

  /**
   * Binds the address. Clients can connect from now on, but they wait until `serve` is called. Rejects with the
   * operating system's error.
   */
  static async open(options: ListenerOptions): Promise<Listener> {
    const listener = new Listener(options);
    const { address } = options;
    // A Unix socket file that a killed process left behind must not prevent the start.
    if ('path' in address) await removeStale(address.path);
    try {
      if ('path' in address) await listener.#listen(address);
      else {
        const { reusePort = false, ownFamilyOnly } = options;
        await listenOn(await bindingsOf(address.host, ownFamilyOnly), (binding) =>
          listener.#listen({ port: address.port, reusePort, ...binding }),
        );
      }
      return listener;
    } catch (error) {
      clearInterval(listener.#sweeper);
      listener.#tls?.close();
      throw error;
    }
  }

  #listen(where: ListenOptions): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen({ backlog: LISTENER_LIMITS.backlog, ...where }, () => {
        this.#server.removeAllListeners('error');
        resolve();
      });
    });
  }

  /**
   * Until `serve` is called, passes HTTP/1.x requests for health checks and metrics to `handler`, which must close the connection after
   * its response. Other clients keep waiting.
   */
  serveProbes(handler: HttpHandler): void {
    this.#probes = this.#http1Server({ handler }, undefined);
    this.#release();
  }

  /** Starts serving the waiting connections and all future ones. It may be called only once. */
  serve(services: ListenerServices): void {
    invariant(!this.#serving, 'a listener is given its services once');
    this.#serving = true;
    this.#transport = services.transport;
    const { handler, http } = services;
    const serves = http === undefined ? handler && { handler } : { http };
    if (serves !== undefined) this.#http = this.#http1Server(serves, services.upgrade);
    const { refusing } = services;
    if (refusing !== undefined) {
      const refusingHttp = this.#http1Server({ handler: refusing.handler }, undefined);
      this.#refusing = { ...refusing, http: refusingHttp };
      this.#wasRestricted = Atomics.load(refusing.isOn, 0) === 1;
      this.#restrictionTimer = setInterval(() => this.#checkRestriction(), RESTRICTION_CHECK_MS);
      this.#restrictionTimer.unref();
    }
    this.#offerProtocols();
    this.#release();
  }

  /**
   * Sends the clients away, or takes them back. While the listener is aside, it serves no new HTTP/2 connection, except those of operators'
   * tools. It serves HTTP/1.x, but keeps no such connection between requests, so that a balancer can choose anew. Call it only after `serve`.
   */
  setAside(isAside: boolean): void {
    if (isAside === this.#isAside) return;
    this.#dismissals = isAside ? new Dismissals(() => performance.now()) : undefined;
    this.#offerProtocols();
    this.#http?.keepConnections(!isAside, this.#waitingUntil.keys());
    if (isAside) this.#transport?.drain?.();
  }

  get #isAside(): boolean {
    return this.#dismissals !== undefined;
  }

  #offerProtocols(): void {
    this.#tls?.offer({
      http2: this.#transport !== undefined,
      http1: this.#http !== undefined,
      // Probes and scrapers offer both protocols, and must get the one that stays open.
      webOverHttp2: this.#transport?.answersWeb === true && !this.#isAside,
    });
  }

  #release(): void {
    const held = [...this.#held];
    this.#held.clear();
    for (const socket of held) this.#begin(socket);
  }

  /** The bound address, such as `127.0.0.1:2379` or `[::1]:2379`, or the path of the Unix socket. */
  get address(): string {
    const address: AddressInfo | string | null = this.#server.address();
    if (address === null) return 'closed';
    if (typeof address === 'string') return address;
    const host = address.family === 'IPv6' ? `[${address.address}]` : address.address;
    return `${host}:${address.port.toString()}`;
  }

  /** Whether the listener is configured for TLS. */
  get secure(): boolean {
    return this.#tls !== undefined;
  }

  /** The bound TCP port, or 0 for a Unix socket. */
  get port(): number {
    const address = this.#server.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  /**
   * Stops accepting connections, lets the responses in progress finish, and destroys the connections that remain after
   * `graceMs`. The caller should stop the gRPC transport separately; any of its connections that remain are destroyed
   * here too. Calling this method again has no further effect.
   */
  close(graceMs = 0): Promise<void> {
    this.#closed ??= this.#close(graceMs);
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(graceMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => {
        resolve();
      });
    });
    clearInterval(this.#sweeper);
    clearInterval(this.#restrictionTimer);
    this.#tls?.close();
    // Close the idle connections now. Otherwise they would keep the listener open for minutes.
    this.#sweep(Infinity);
    const cut = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, graceMs);
    await Promise.all([closed, this.#refusing?.transport.stop(graceMs)]);
    clearTimeout(cut);
  }

  /** Destroys the connections that have waited too long for a request. */
  #sweep(nowMs: number): void {
    for (const [socket, untilMs] of this.#waitingUntil) if (untilMs < nowMs) socket.destroy();
  }

  /** Counts the socket among the connections of the process. Closes it and returns false if there is no room for it. */
  #count(socket: Socket): boolean {
    const { allConnections: all } = this.#options;
    if (all === undefined) return true;
    if (Atomics.add(all.open, 0, 1) < all.max) {
      socket.on('close', this.#uncount);
      return true;
    }
    this.#uncount();
    socket.destroy();
    this.#logTooMany(all.max);
    return false;
  }

  readonly #uncount = (): void => {
    const { allConnections: all } = this.#options;
    if (all !== undefined) Atomics.sub(all.open, 0, 1);
  };

  #logTooMany(max: number): void {
    this.#options.logger.log('warn', 'closed a connection: too many are open', {
      'connections-max': max,
      hint: 'look for a client that leaks connections, or raise LimitNOFILE or "ulimit -n"',
    });
  }

  #accept(socket: Socket): void {
    acceptBursts.accepted();
    if (!this.#count(socket)) return;
    if (this.#accounts?.admit(socket) === false) return;
    this.#own(socket);
    this.#begin(socket);
  }

  #own(socket: Socket): void {
    this.#sockets.add(socket);
    this.#waitingUntil.set(socket, performance.now() + this.#headTimeoutMs);
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#held.delete(socket);
      this.#waitingUntil.delete(socket);
    });
  }

  #begin(socket: Socket): void {
    if (this.#serving) (this.#lacksTls(socket) ? this.#handshakes : this.#arrivals).add(socket);
    else if (this.#probes === undefined) this.#held.add(socket);
    else this.#screen(socket, this.#probes);
  }

  #lacksTls(socket: Socket): boolean {
    return this.#requiresTls && !(socket instanceof TLSSocket);
  }

  /** Lets a probe through before the listener serves clients. A probe passes the same TLS checks as any client. */
  #screen(socket: Socket, probes: Http1Server): void {
    readUntil(socket, earlyArrivalOf, (arrival, first) => {
      socket.unshift(first);
      const mayShakeHands = this.#tls !== undefined && !(socket instanceof TLSSocket);
      if (this.#serving) this.#begin(socket);
      else if (arrival === 'probe' && !this.#lacksTls(socket)) probes.accept(socket);
      else if (arrival !== 'client' && mayShakeHands) this.#handshakes.add(socket);
      else this.#held.add(socket);
    });
  }

  #tlsAcceptor(): TlsAcceptor | undefined {
    const { tls: settings, handshakeTimeoutMs, logger } = this.#options;
    if (settings === undefined) return undefined;
    return new TlsAcceptor({
      settings,
      logger,
      servesPeers: this.#options.endpoint === 'peer',
      ...(handshakeTimeoutMs === undefined ? {} : { handshakeTimeoutMs }),
      onSecure: (socket) => {
        this.#own(socket);
        // If the listener was closed during the handshake, its sweep of idle connections has missed this one, so
        // destroy it here.
        if (this.#closed !== undefined) socket.destroy();
        else if (this.#serving) this.#route(socket);
        else this.#begin(socket);
      },
      onRefused: (socket, reason) => {
        this.#rejections.log(socket, reason);
      },
    });
  }

  /** Returns whether the listener is restricted. After a change it closes all connections, because each is judged only once. */
  #checkRestriction(): boolean {
    const isOn = this.#refusing !== undefined && Atomics.load(this.#refusing.isOn, 0) === 1;
    if (isOn !== this.#wasRestricted) for (const socket of this.#sockets) socket.destroy();
    this.#wasRestricted = isOn;
    return isOn;
  }

  #route(socket: Socket): void {
    if (!this.#checkRestriction()) {
      this.#pass(socket, this.#transport, this.#http);
      return;
    }
    const { tls, address } = this.#options;
    const path = 'path' in address ? address.path : undefined;
    void isAdmitted(socket, tls?.trustedCaFile ?? '', path).then((admitted) => {
      if (admitted) this.#pass(socket, this.#transport, this.#http);
      else this.#pass(socket, this.#refusing?.transport, this.#refusing?.http);
    });
  }

  #pass(socket: Socket, transport: Transport | undefined, http: Http1Server | undefined): void {
    if (socket.destroyed) return;
    const detect: typeof protocolWhileAside = (first) =>
      this.#isAside ? protocolWhileAside(first) : protocolOf(first);
    readUntil(socket, detect, (protocol, first) => {
      if (protocol === 'unwanted') {
        const serveOnce = (read: Buffer): void => {
          this.#handOver(socket);
          transport?.acceptOnce?.(socket, read);
        };
        this.#dismissals?.dismiss({ socket, first, serveOnce: transport?.acceptOnce && serveOnce });
      } else if (protocol === 'http2' && transport !== undefined) {
        this.#handOver(socket);
        if (transport.acceptRead !== undefined) {
          transport.acceptRead(socket, first);
          return;
        }
        socket.unshift(first);
        transport.accept(socket);
      } else if (protocol === 'http1' && http !== undefined) {
        socket.unshift(first);
        http.accept(socket);
      } else if (protocol === 'tls' && this.#tls !== undefined && !(socket instanceof TLSSocket)) {
        socket.unshift(first);
        this.#handshakes.add(socket);
      } else {
        this.#refuse(socket, protocol);
      }
    });
  }

  /** From here on, the gRPC transport tracks whether the connection is idle. */
  #handOver(socket: Socket): void {
    this.#accounts?.use(socket);
    this.#waitingUntil.delete(socket);
  }

  #http1Server(
    serves: Http1ServerOptions['serves'],
    upgrade: UpgradeListener | undefined,
  ): Http1Server {
    return new Http1Server({
      serves,
      upgrade,
      budget: this.#options.budget,
      logger: this.#options.logger,
      headBytesMax: LISTENER_LIMITS.http1HeaderBytesMax,
      onBusy: (socket) => {
        if (!socket.destroyed) this.#waitingUntil.set(socket, Infinity);
        this.#accounts?.use(socket);
      },
      onIdle: (socket) => {
        if (this.#closed !== undefined) socket.destroySoon();
        else if (!socket.destroyed) {
          this.#waitingUntil.set(socket, performance.now() + LISTENER_LIMITS.idleTimeoutMs);
        }
      },
    });
  }

  /** Closes a connection that uses a protocol which this listener does not serve, and logs one line about it. */
  #refuse(socket: Socket, protocol: string): void {
    const names: Readonly<Record<string, string>> = { tls: 'TLS', unknown: 'an unknown protocol' };
    const what = names[protocol] ?? protocol;
    this.#rejections.log(socket, `the client speaks ${what}; this listener does not`);
    socket.destroy();
  }
}

/**
 * Removes a leftover Unix socket file. A socket on which a process still listens is left alone, and so is any other kind of file, in case
 * the path was given by mistake. Binding the path then fails.
 */
async function removeStale(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const isInUse = await new Promise<boolean>((resolve) => {
    const probe = connect(path, () => {
      probe.destroy();
      resolve(true);
    }).on('error', (error: NodeJS.ErrnoException) => {
      // EAGAIN means that the listener's backlog is full.
      resolve(error.code === 'EAGAIN');
    });
  });
  if (!isInUse) rmSync(path, { force: true });
}
