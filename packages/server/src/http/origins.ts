/** Normalizes the origins of web pages and the names in `Host` headers. */

/**
 * Normalizes an origin as browsers do: lower case, and no default port. A string that is not an HTTP URL is returned
 * unchanged.
 */
export function normalizedOrigin(origin: string): string {
  return /^https?:\/\//i.test(origin) ? (URL.parse(origin)?.origin ?? origin) : origin;
}

/** Returns the host in a `Host` header, without the port and without the brackets of an IPv6 address. */
export function hostOf(header: string): string {
  const bracketed = /^\[([^\]]*)\]/.exec(header)?.[1];
  return bracketed ?? header.replace(/:\d*$/, '');
}
