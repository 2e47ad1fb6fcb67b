/**
 * The network access that a member needs before it takes part in a cluster: HTTP requests to peer URLs, and DNS
 * lookups. The Raft connections (`ports/peer-transport.ts`) are opened later.
 */
import type { ClusterId, MemberId } from './ids.js';
import type { MemberRecord } from './member-record.js';

export interface LookupAnswer {
  readonly status: number;
  /** The value of the response header `X-Etcd-Cluster-ID`, or an empty string if it is missing. */
  readonly clusterId: string;
  /** All response headers, with names in lower case. Only HTTP has them. */
  readonly headers?: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: Buffer;
}

/** The cluster id and the body that can be sent with a GET request to a peer. */
export interface LookupQuestion {
  /** The sender's cluster id. A member of a different cluster refuses the request. */
  readonly clusterId: ClusterId;
  /** The identity of the sender's cluster, if it knows one. A member of another founding refuses the request. */
  readonly clusterIdentity?: string | undefined;
  readonly body: Uint8Array;
}

/** The identity that a running cluster has given to a new member. */
export interface Joining {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /**
   * The other members of the cluster. The joining member accepts messages from them until it has learned the membership
   * from the log.
   */
  readonly others: readonly MemberRecord[];
}

export interface BootstrapNetwork {
  /** Sends a GET request to a URL. Rejects if no response arrives within the timeout. */
  get(url: string, timeoutMs: number, question?: LookupQuestion): Promise<LookupAnswer>;
  /** Resolves a host name to its first IP address. Rejects if it has none. */
  resolve(host: string): Promise<string>;
  /**
   * If present, it decides how a member without a WAL begins, while the data directory is locked. It resolves with the member's
   * identity in a running cluster, or with undefined if the member founds the cluster of its configuration. `SelfRepair.decide` implements it.
   */
  readonly decide?: () => Promise<Joining | undefined>;
}

/** A network on which every request and every DNS lookup fails. */
export const noNetwork: BootstrapNetwork = Object.freeze({
  get: (url: string) => Promise.reject(new Error(`${url} is not reached: there is no network`)),
  resolve: (host: string) => Promise.reject(new Error(`${host} is not known: there is no network`)),
});

/** Returns the URL to which a request's path is appended. Only the URL of a Unix socket can have a path, and etcd ignores it between members. */
export function peerOrigin(url: string): string {
  return url.replace(/^(unixs?:\/\/[^/]+)\/.*|\/+$/i, '$1');
}
