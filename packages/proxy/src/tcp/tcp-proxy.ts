/**
 * Pipes each connection to one of the endpoints, without interpreting the data. Each direction is closed separately,
 * and has backpressure. An endpoint that refuses a connection is skipped until it accepts one again.
 */
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import { systemClock, type Logger, type Random, type Timer } from '@kv/base';
import { bindingsOf, listenOn } from '@kv/server/listening';
import { withLookup } from '@kv/rpc/network';
import { listenAddress } from '../addresses.js';
import type { SrvRecord } from '../discovery.js';
import { listenError } from '../errors.js';
import { Remotes, type Remote } from './remotes.js';

export interface TcpProxyOptions {
  /** `host:port`. */
  readonly listen: string;
  readonly endpoints: readonly SrvRecord[];
  /** The interval at which inactive endpoints are tried again, in milliseconds. 0 selects five minutes. */
  readonly retryMs: number;
  readonly logger: Logger;
  readonly random: Random;
}

const RETRY_MS_DEFAULT = 5 * 60_000;
/** The time limit for connecting to an endpoint, after which another is tried. */
const CONNECT_MS_MAX = 5_000;
/** The idle time after which TCP keep-alive probes start. */
const KEEP_ALIVE_MS = 30_000;
const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
};

export class TcpProxy {
  readonly #options: TcpProxyOptions;
  readonly #remotes: Remotes;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #retryMs: number;
  readonly #monitor: Timer;
  #isClosed = false;

  private constructor(options: TcpProxyOptions) {
    this.#options = options;
    this.#remotes = new Remotes(options.endpoints, options.random);
    this.#retryMs = options.retryMs > 0 ? options.retryMs : RETRY_MS_DEFAULT;
    this.#server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) => {
      void this.#serve(socket);
    });
    this.#monitor = systemClock.every(this.#retryMs, () => {
      for (const remote of this.#remotes.all) if (!remote.isActive) void this.#revive(remote);
    });
  }

  /** Starts to listen. Rejects with a `ProxyError`. */
  static async open(options: TcpProxyOptions): Promise<TcpProxy> {
    const address = listenAddress(options.listen);
    const proxy = new TcpProxy(options);
    try {
      await listenOn(await bindingsOf(address.host), (binding) => {
        return new Promise((resolve, reject) => {
          proxy.#server.once('error', reject);
          proxy.#server.listen({ port: address.port, ...binding }, resolve);
        });
      });
    } catch (error) {
      proxy.#monitor.cancel();
      throw listenError(options.listen, error);
    }
    const endpoints = proxy.#remotes.all.map((remote) => remote.address);
    options.logger.log('info', 'ready to proxy client requests', { endpoints });
    return proxy;
  }

  /** Stops listening and destroys every connection. It is safe to call this again. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#monitor.cancel();
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #serve(client: Socket): Promise<void> {
    this.#own(client);
    for (let remote = this.#remotes.pick(); remote !== undefined; remote = this.#remotes.pick()) {
      try {
        const server = await this.#dial(remote);
        if (client.destroyed || this.#isClosed) server.destroy();
        else join(client, server);
        return;
      } catch (error) {
        if (this.#isClosed) return;
        remote.isActive = false;
        this.#warn('deactivated endpoint', remote, error);
      }
    }
    client.destroy();
  }

  async #revive(remote: Remote): Promise<void> {
    try {
      (await this.#dial(remote)).destroy();
      remote.isActive = true;
      this.#options.logger.log('info', 'activated', { address: remote.address });
    } catch (error) {
      if (this.#isClosed) return;
      const text = 'failed to activate endpoint (stay inactive for another interval)';
      this.#warn(text, remote, error);
    }
  }

  #warn(message: string, remote: Remote, error: unknown): void {
    this.#options.logger.log('warn', message, {
      address: remote.address,
      interval: `${(this.#retryMs / 1000).toString()}s`,
      error: error instanceof Error ? error : String(error),
    });
  }

  #dial({ record }: Remote): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const socket = withLookup(
        (lookup) => connect({ ...SOCKET_OPTIONS, ...lookup, host: record.name, port: record.port }),
        record.port,
      );
      this.#own(socket);
      socket.setTimeout(CONNECT_MS_MAX, () => {
        socket.destroy(new Error('i/o timeout'));
      });
      socket.once('error', reject);
      socket.once('close', () => {
        reject(new Error('closed'));
      });
      socket.once('connect', () => {
        socket.setTimeout(0);
        resolve(socket);
      });
    });
  }

  #own(socket: Socket): void {
    this.#sockets.add(socket);
    // The other side learns of an error when its connection is closed.
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#sockets.delete(socket);
    });
  }
}

/**
 * Pipes two sockets to each other, with backpressure. When one closes, the other is closed after its pending data has
 * been written.
 */
function join(client: Socket, server: Socket): void {
  client.pipe(server);
  server.pipe(client);
  client.once('close', () => {
    server.destroySoon();
  });
  server.once('close', () => {
    client.destroySoon();
  });
}
