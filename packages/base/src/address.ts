/** Helpers for network addresses of the form `host:port`. */

/** Returns the host of an address or a `Host` header, without the port and without the brackets of an IPv6 address. */
export function hostNameOf(address: string): string {
  const bracketed = /^\[([^\]]*)\]/.exec(address)?.[1];
  return bracketed ?? address.replace(/:\d*$/, '');
}
