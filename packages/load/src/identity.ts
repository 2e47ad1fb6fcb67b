/** Decides who a client is: which connections share one identity, and which requests share one connection. */

/** Request metadata. Keys are lower case. Only the first value of a key counts (etcd reads no other). */
export interface Metadata {
  /** Returns the first value of an ASCII key, or undefined. */
  get(key: string): string | undefined;
  /** Returns the first value of a key ending in `-bin`, decoded. */
  getBinary(key: string): Uint8Array | undefined;
}

/** The other end of a connection. */
export interface Peer {
  /** The remote address, such as `127.0.0.1:51234`, `[::1]:51234` or `unix`. */
  readonly address: string;
  /** The common name of a verified client certificate. */
  readonly commonName?: string;
  /** Set by the member's JSON gateway for a program that has presented a verified certificate, with or without a common name. */
  readonly isVerifiedByGateway?: true;
}

/** Returns a remote address without its port. The address of a Unix socket has none, and is returned as it is. */
export function hostOf(address: string): string {
  const portAt = address.lastIndexOf(':');
  return portAt < 0 ? address : address.slice(0, portAt);
}

/**
 * Returns the key of a connection. That is its address, because the JSON gateway creates a new `Peer` object for each request. All
 * connections of a Unix socket have the same address, so their `Peer` object is the key.
 */
export function connectionOf(peer: Peer): string | Peer {
  return peer.address.includes(':') ? peer.address : peer;
}

/** Returns the name under which a client gets its share: its user, or else the name in its certificate, or else its host. */
export function identityOf(peer: Peer, user: string | undefined): string {
  if (user !== undefined) return `user ${user}`;
  if (peer.commonName !== undefined) return `certificate ${peer.commonName}`;
  return `address ${hostOf(peer.address)}`;
}
