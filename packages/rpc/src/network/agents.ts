/**
 * Agents for `node:http` and `node:https` that connect as Go's HTTP client does. They follow the proxy variables, trust the machine's
 * certificate authorities unless the request names its own, and look names up without occupying a thread.
 */
import type { Agent, ClientRequest } from 'node:http';
import type { AgentOptions, RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import { connectVerified, type VerifiedOptions } from '../tls/connect.js';
import { lookupOptions } from './lookup.js';
import { authorityOf, proxyFor, type HostAndPort, type HttpProxy } from './proxy-variables.js';
import { openTunnel, reachProxy } from './tunnel.js';

// An ES import of node:http would evaluate every export, and so load Node's WebSocket client and `fetch`, which cost 7 MiB.
const http = process.getBuiltinModule('node:http');
const https = process.getBuiltinModule('node:https');

type Connected = (error: Error | null, socket: Duplex) => void;

/** Node calls this method of an agent for each request, before the request's head is written. Its types leave the method out. */
interface AddsRequests {
  addRequest: (request: ClientRequest, options: RequestOptions) => void;
}

const targetOf = ({ host, port }: RequestOptions): HostAndPort => ({
  host: host ?? 'localhost',
  port: Number(port),
});

const proxyOf = (scheme: 'http' | 'https', options: RequestOptions): HttpProxy | undefined =>
  options.socketPath === undefined ? proxyFor(scheme, targetOf(options)) : undefined;

function deliver(socket: Promise<Duplex>, connected: Connected | undefined): void {
  socket.then(
    (ready) => connected?.(null, ready),
    (error: unknown) => connected?.(error as Error, undefined as never),
  );
}

/**
 * Ends the lookups and tunnel setups of an agent that is destroyed, so that they do not keep the process alive. They do outlast a request:
 * if the first name server is dead, requests with a short timeout succeed only by joining an earlier lookup.
 */
function newLifetime(): AbortController {
  const lifetime = new AbortController();
  process.getBuiltinModule('node:events').setMaxListeners(0, lifetime.signal);
  return lifetime;
}

export interface HttpAgentOptions extends AgentOptions {
  /** Whether connections without TLS follow `HTTP_PROXY`, which lets the proxy read them. The default is true. */
  readonly allowsPlainProxy?: boolean;
}

class PlainAgent extends http.Agent {
  readonly #lifetime = newLifetime();
  readonly #allowsProxy: boolean;

  constructor({ allowsPlainProxy = true, ...options }: HttpAgentOptions) {
    super(options);
    this.#allowsProxy = allowsPlainProxy;
  }

  #proxyOf(options: RequestOptions): HttpProxy | undefined {
    return this.#allowsProxy ? proxyOf('http', options) : undefined;
  }

  override destroy(): void {
    this.#lifetime.abort();
    super.destroy();
  }

  /** Without TLS, the proxy gets the whole URL instead of a CONNECT, which most proxies allow only for port 443. */
  addRequest(request: ClientRequest, options: RequestOptions): void {
    const proxy = this.#proxyOf(options);
    if (proxy !== undefined) {
      const host = request.getHeader('host') ?? authorityOf(targetOf(options));
      request.path = `http://${String(host)}${request.path}`;
      if (proxy.authorization !== undefined) {
        request.setHeader('proxy-authorization', proxy.authorization);
      }
    }
    (http.Agent.prototype as unknown as AddsRequests).addRequest.call(this, request, options);
  }

  override createConnection(
    options: RequestOptions,
    connected?: Connected,
  ): Duplex | null | undefined {
    const proxy = this.#proxyOf(options);
    if (proxy === undefined)
      return super.createConnection({
        ...options,
        ...lookupOptions(this.#lifetime.signal, targetOf(options).port),
      });
    deliver(reachProxy(proxy, targetOf(options), this.#lifetime.signal), connected);
    return undefined;
  }
}

class SecureAgent extends https.Agent {
  readonly #lifetime = newLifetime();

  override destroy(): void {
    this.#lifetime.abort();
    super.destroy();
  }

  override createConnection(
    options: RequestOptions,
    connected?: Connected,
  ): Duplex | null | undefined {
    const connect = (place: VerifiedOptions): Duplex => {
      const all = {
        ...options,
        ...place,
        rejectUnauthorized: options.rejectUnauthorized !== false,
      };
      // The CAs of a prepared context cannot be read back, so only OpenSSL can verify against them.
      return 'secureContext' in options && !('authorities' in options)
        ? (super.createConnection(all) as Duplex)
        : connectVerified(all as VerifiedOptions);
    };
    const proxy = proxyOf('https', options);
    if (proxy === undefined)
      return connect(lookupOptions(this.#lifetime.signal, targetOf(options).port));
    const secure = (socket: Duplex): Duplex => connect({ socket });
    deliver(openTunnel(proxy, targetOf(options), this.#lifetime.signal).then(secure), connected);
    return undefined;
  }
}

/** Without `keepAlive`, the agent opens a connection for each request, and need not be destroyed. A destroyed agent cannot be used again. */
export const httpAgent = (isSecure: boolean, options: HttpAgentOptions = {}): Agent =>
  isSecure ? new SecureAgent(options) : new PlainAgent(options);
