/**
 * The network access that a member needs before it takes part in a cluster: HTTP requests to peer URLs, and DNS
 * lookups. The Raft connections (`ports/peer-transport.ts`) are opened later.
 */
import type { ClusterId } from './ids.js';

export interface LookupAnswer {
  readonly status: number;
  /** The value of the response header `X-Etcd-Cluster-ID`, or an empty string if it is missing. */
  readonly clusterId: string;
  readonly body: Buffer;
}

/** The cluster id and the body that can be sent with a GET request to a peer. */
export interface LookupQuestion {
  /** The sender's cluster id. A member of a different cluster refuses the request. */
  readonly clusterId: ClusterId;
  readonly body: Uint8Array;
}

export interface BootstrapNetwork {
  /** Sends a GET request to a URL. Rejects if no response arrives within the timeout. */
  get(url: string, timeoutMs: number, question?: LookupQuestion): Promise<LookupAnswer>;
  /** Resolves a host name to its first IP address. Rejects if it has none. */
  resolve(host: string): Promise<string>;
}

/** A network on which every request and every DNS lookup fails. */
export const noNetwork: BootstrapNetwork = Object.freeze({
  get: (url: string) => Promise.reject(new Error(`${url} is not reached: there is no network`)),
  resolve: (host: string) => Promise.reject(new Error(`${host} is not known: there is no network`)),
});
