/** The connections to peers that stay open between requests. Each kind of request has its own, so that none waits behind another kind. */
import type { Agent } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import { PROBES_MAX } from '@kv/member';
import { httpAgent } from '@kv/rpc/network';
import type { ConnectingTls } from '../tls/connecting-tls.js';
import { CALL_CONNECTIONS_MAX, COPY_CONNECTIONS_MAX, PIPELINE_POSTS_MAX } from './limits.js';

/**
 * - `raft`: Raft messages, while the peer has no stream open.
 * - `calls`: requests that a client or an operator waits for.
 * - `background`: periodic checks. They share one connection, so a peer gets the next only when it has responded to the last.
 * - `probes`: requests that test whether the peer can be reached, and whether its link loses packets.
 * - `copies`: copies of urgent Raft messages. Each gets a new connection, which no earlier loss has slowed down.
 */
export type Pool = 'raft' | 'calls' | 'background' | 'probes' | 'copies';

const CONNECTIONS_MAX: Readonly<Record<Pool, number>> = {
  raft: PIPELINE_POSTS_MAX,
  calls: CALL_CONNECTIONS_MAX,
  background: 1,
  probes: PROBES_MAX,
  copies: COPY_CONNECTIONS_MAX,
};

export class ConnectionPools {
  readonly #tls: ConnectingTls | undefined;
  readonly #allowsPlainProxy: boolean;
  readonly #agents = new Map<string, Agent>();
  /** The TLS options of the last request. */
  #tlsOptions: ConnectionOptions | undefined;

  constructor(tls: ConnectingTls | undefined, allowsPlainProxy: boolean) {
    this.#allowsPlainProxy = allowsPlainProxy;
    this.#tls = tls;
  }

  /**
   * Returns the TLS options for the next request. Node reuses a connection only with the options that it was opened with, so after a
   * renewal of the files, the idle ones would stay open until the peer closes them.
   */
  tlsOptions(): ConnectionOptions | undefined {
    const current = this.#tls?.current;
    if (current === this.#tlsOptions) return current;
    this.#tlsOptions = current;
    for (const { freeSockets } of this.#agents.values())
      for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
    return current;
  }

  agentOf(pool: Pool, isSecure: boolean): Agent {
    const name = `${pool} ${String(isSecure)}`;
    const agent = this.#agents.get(name) ?? this.#makeAgent(pool, isSecure);
    this.#agents.set(name, agent);
    return agent;
  }

  close(): void {
    for (const agent of this.#agents.values()) {
      // Otherwise Node would open a new connection for each request that still waits for one.
      agent.createConnection = (_options, failed) => {
        (failed as (error: Error) => void)(new Error('the connections to peers were closed'));
        return undefined;
      };
      agent.destroy();
    }
    this.#agents.clear();
  }

  #makeAgent(pool: Pool, isSecure: boolean): Agent {
    const options = { keepAlive: pool !== 'copies', maxSockets: CONNECTIONS_MAX[pool] };
    if (!isSecure)
      return httpAgent(false, { ...options, allowsPlainProxy: this.#allowsPlainProxy });
    const check = this.#tls?.current.checkServerIdentity;
    return httpAgent(true, {
      ...options,
      // If only the request has this option, Node neither reuses its connection nor counts it towards `maxSockets`.
      ...(check !== undefined && { checkServerIdentity: check }),
    });
  }
}
