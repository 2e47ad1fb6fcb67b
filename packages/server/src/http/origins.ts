/** Normalizes the origins of web pages and the names in `Host` headers. */

/**
 * Normalizes an origin as browsers do: lower case, and no default port. A string that is not an HTTP URL is returned
 * unchanged.
 */
export function normalizedOrigin(origin: string): string {
  return /^https?:\/\//i.test(origin) ? (URL.parse(origin)?.origin ?? origin) : origin;
}
