/**
 * A client listener whose sockets are handled by worker threads (`--io-threads`). Each I/O thread has its own listening socket on the same
 * address (`SO_REUSEPORT`), and the kernel distributes the connections among them. The request handlers stay on the main thread.
 */
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import type { ListenOptions, Server } from 'node:net';
import { MessageChannel } from 'node:worker_threads';
import type { Logger } from '@kv/base';
import { system } from '@kv/base/system';
import { mirrorBudget, type MemoryBudget } from '@kv/load';
import { CallReceiver, describeServices } from '@kv/rpc';
import type { Service } from '@kv/rpc';
import { WAITING_METHODS } from '@kv/member';
import { RequestThread } from '@kv/threads';
import { invariant } from '@kv/wire';
import { BIDI_PATHS } from '../gateway/routes.js';
import type { WebSocketParts } from '../gateway/websocket.js';
import type { HttpHandler } from '../http/exchange.js';
import { TlsError } from '../tls/tls-error.js';
import { bindingsOf, listenOn } from '../transport/bindings.js';
import { BUFFERED_BYTES_PER_CALL_MAX, callOptions } from '../transport/http2-client-transport.js';
import type { ClientTransportOptions } from '../transport/http2-client-transport.js';
import type { ListenerOptions } from '../transport/listener.js';
import { HTTP_SERVICE, httpServices, SWITCHING_PROTOCOLS } from './http-calls.js';
import type { BoundAddress, IoRequest, LogNotice, ServingSetup, ThreadSetup } from './protocol.js';

/** An I/O thread that has not exited this long after the end of its grace period is terminated. */
const END_MS_MAX = 2000;

/** With a memory budget below this, each I/O thread gets a small young generation, because V8's default size would exceed the budget. */
const SMALL_BUDGET_BYTES = 256 * 1024 * 1024;
const SMALL_YOUNG_MIB = 12;

/** The services that the I/O threads offer to clients. Their handlers run on the main thread. */
export interface ThreadedServices extends Omit<
  ClientTransportOptions,
  'handler' | 'waitingMethods'
> {
  /** The handler of plain HTTP requests; absent if the listener serves only gRPC. */
  readonly client?: HttpHandler;
  readonly webSocket?: WebSocketParts;
  /** Whether the duration of each call is measured for `observe`. */
  readonly isTimed: boolean;
  readonly restriction?: ServingSetup['restriction'];
}

export class ThreadedListener {
  /** The bound address, such as `127.0.0.1:2379`. */
  readonly address: string;
  readonly port: number;
  /** Whether connections are encrypted. */
  readonly secure: boolean;
  readonly #threads: readonly IoThread[];
  #closed: Promise<void> | undefined;

  private constructor(
    threads: readonly IoThread[],
    { address, port }: BoundAddress,
    secure: boolean,
  ) {
    this.#threads = threads;
    this.address = address;
    this.port = port;
    this.secure = secure;
  }

  /**
   * Starts `count` threads that listen on the address. Clients can connect from then on, but wait until `serve` is called. Rejects as
   * `Listener.open` does. It starts only one thread if the operating system cannot share an address among several sockets.
   */
  static async open(options: ListenerOptions, count: number): Promise<ThreadedListener> {
    const { logger, budget, ...listener } = options;
    if (count > 1 && !system.sharesPorts) {
      logger.log(
        'warn',
        'using one I/O thread, because this system cannot share a port among threads',
        { 'io-threads': count, hint: 'set --io-threads=1' },
      );
      return ThreadedListener.open(options, 1);
    }
    const connectionsMax = Math.ceil(options.connectionsMax / count);
    const taken = count === 1 ? listener : { ...(await freeAddress(options)), reusePort: true };
    const threads: IoThread[] = [];
    const open = (address: ListenerOptions['address']): Promise<BoundAddress> => {
      const setup = { ...listener, ...taken, address, connectionsMax };
      const thread = new IoThread(setup, logger, budget);
      threads.push(thread);
      return thread.listen();
    };
    try {
      const address = 'address' in taken ? taken.address : listener.address;
      const all = await Promise.all(Array.from({ length: count }, () => open(address)));
      const [first] = all;
      invariant(first !== undefined, 'there is a thread');
      return new ThreadedListener(threads, first, options.tls !== undefined);
    } catch (error) {
      await Promise.all(threads.map((thread) => thread.close(0)));
      throw error;
    }
  }

  /** See `Listener.serveProbes`. The handler runs on the main thread. */
  serveProbes(handler: HttpHandler): void {
    for (const thread of this.#threads) thread.serveProbes(handler);
  }

  /** Starts serving the waiting connections and all later ones. It must be called only once. */
  serve(services: ThreadedServices): void {
    for (const thread of this.#threads) thread.serve(services);
  }

  /** See `Listener.setAside`. */
  setAside(isAside: boolean): void {
    if (this.#closed !== undefined) return;
    for (const thread of this.#threads) thread.setAside(isAside);
  }

  /** Stops accepting connections, lets running calls finish, and closes the remaining connections after `graceMs`. Idempotent. */
  close(graceMs = 0): Promise<void> {
    this.#closed ??= Promise.all(this.#threads.map((thread) => thread.close(graceMs))).then(
      () => undefined,
    );
    return this.#closed;
  }
}

/**
 * Checks that the address is free by briefly binding it exclusively, and returns it with port 0 replaced by the assigned port. Without
 * this check, `SO_REUSEPORT` would let the threads silently share the address with another daemon that also uses I/O threads.
 */
async function freeAddress({
  address,
  reusePort,
  ownFamilyOnly,
}: ListenerOptions): Promise<Pick<ListenerOptions, 'address'>> {
  if ('path' in address || (reusePort === true && address.port !== 0)) return { address };
  const server = createServer();
  await listenOn(await bindingsOf(address.host, ownFamilyOnly), (binding) =>
    listening(server, { port: address.port, ...binding }),
  );
  const bound = server.address();
  await new Promise((resolve) => server.close(resolve));
  const port = typeof bound === 'object' && bound !== null ? bound.port : address.port;
  return { address: { ...address, port } };
}

function listening(server: Server, where: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(where, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

/** The main thread's handle on one I/O thread. */
class IoThread {
  readonly #thread: RequestThread<IoRequest, BoundAddress | undefined, LogNotice>;
  readonly #logger: Logger;
  #receiver: CallReceiver | undefined;
  #probes: CallReceiver | undefined;

  constructor(listener: ThreadSetup['listener'], logger: Logger, budget: MemoryBudget | undefined) {
    this.#logger = logger;
    const workerData: ThreadSetup = {
      listener,
      isDebugging: logger.enabled('debug'),
      budget: budget && shareBudget(budget),
    };
    const transferList = workerData.budget === undefined ? [] : [workerData.budget.port];
    // The module is resolved by its package name, because a worker thread runs compiled code only.
    const module = createRequire(import.meta.url).resolve('@kv/server/io-thread');
    const isSmall = budget !== undefined && budget.limitBytes < SMALL_BUDGET_BYTES;
    const resourceLimits = isSmall ? { maxYoungGenerationSizeMb: SMALL_YOUNG_MIB } : {};
    this.#thread = new RequestThread({
      module,
      name: 'an I/O thread',
      workerData,
      transferList,
      resourceLimits,
      errorClasses: [TlsError],
      onNotice: ({ level, message, fields }) => {
        logger.log(level, message, fields);
      },
      // Losing an I/O thread ends the daemon, as an uncaught exception on the main thread would: the thread's clients are disconnected.
      onFailure: (error) => {
        invariant(error.code === 'crashed', 'a thread of --io-threads runs until it is closed');
        throw error.cause;
      },
    });
    // Like a listening socket on the main thread, the thread keeps the process alive until it is closed.
    this.#thread.hold();
  }

  /** Opens the thread's listening socket. Rejects if the address cannot be bound or the TLS files are unusable. */
  async listen(): Promise<BoundAddress> {
    const bound = await this.#thread.request({ type: 'listen' });
    invariant(bound !== undefined, 'an I/O thread replies with its address');
    return bound;
  }

  serveProbes(client: HttpHandler): void {
    const { port1, port2 } = new MessageChannel();
    const services = [httpServices({ client })];
    this.#probes = new CallReceiver({
      ...callOptions({ services, maxRequestBytes: 0, logger: this.#logger }),
      port: port1,
      bufferedBytesPerCallMax: BUFFERED_BYTES_PER_CALL_MAX,
    });
    const described = describeServices(services);
    this.#thread.send({ type: 'serve-probes', services: described, port: port2 }, [port2]);
  }

  serve(services: ThreadedServices): void {
    const { client, webSocket, isTimed, maxRequestBytes } = services;
    const {
      maxConcurrentStreams,
      grpcKeepaliveIntervalMs,
      grpcKeepaliveTimeoutMs,
      grpcKeepaliveMinTimeMs,
    } = services.daemon;
    const { port1, port2 } = new MessageChannel();
    const http = httpServices({
      ...(client && { client }),
      ...(webSocket && { gateway: webSocket.gateway, admission: webSocket.guard(admit) }),
    });
    const all: readonly Service[] = [...services.services, http];
    this.#receiver = new CallReceiver({
      ...callOptions(services),
      observe: (service, method, type) =>
        service === HTTP_SERVICE ? undefined : services.observe(service, method, type),
      services: all,
      port: port1,
      bufferedBytesPerCallMax: BUFFERED_BYTES_PER_CALL_MAX,
    });
    const setup: ServingSetup = {
      services: describeServices(all),
      restriction: services.restriction,
      isTimed,
      maxRequestBytes,
      daemon: {
        maxConcurrentStreams,
        grpcKeepaliveIntervalMs,
        grpcKeepaliveTimeoutMs,
        grpcKeepaliveMinTimeMs,
      },
      webSocketBytesMax: webSocket?.messageBytesMax ?? 0,
      bidiPaths: BIDI_PATHS,
      waitingMethods: WAITING_METHODS,
    };
    this.#thread.send({ type: 'serve', setup, port: port2 }, [port2]);
  }

  setAside(isAside: boolean): void {
    this.#thread.send({ type: 'set-aside', isAside });
  }

  async close(graceMs: number): Promise<void> {
    this.#thread.send({ type: 'close', graceMs });
    const late = setTimeout(() => void this.#thread.terminate(), graceMs + END_MS_MAX);
    await this.#thread.close();
    clearTimeout(late);
    // If the I/O thread had to be terminated, its forwarded calls are still open on the main thread, so close them.
    this.#receiver?.close();
    this.#probes?.close();
  }
}

/**
 * One I/O thread may use half of the budget. A call is charged as if it had one set of objects and one copy of its bytes, but a forwarded
 * call has them in both threads.
 */
function shareBudget(budget: MemoryBudget): ThreadSetup['budget'] {
  const { port1, port2 } = new MessageChannel();
  mirrorBudget(budget, port1);
  const limitBytes = Math.floor(budget.limitBytes / 2);
  budget.setThreadLimit(limitBytes);
  return { limitBytes, port: port2 };
}

/** Responds with status 101, which tells the I/O thread that it may open the WebSocket. */
const admit: HttpHandler = (_, reply) => {
  reply.start(SWITCHING_PROTOCOLS, {});
  reply.end();
};
