/** Reads what the headers of a request say about the web page that may have sent it. */
import { isIP } from 'node:net';
import { hostNameOf } from '@kv/base';
import { isLoopback } from '../config/loopback.js';

type Headers = Readonly<
  Partial<Record<'host' | 'origin' | 'user-agent' | 'accept-language', string | undefined>> &
    Record<string, unknown>
>;

/** Returns the name or address in the `Host` header, in lower case and without the port. */
export const hostOf = (headers: Headers): string => hostNameOf(headers.host ?? '').toLowerCase();

/** Returns whether no web site can own this host, because DNS does not resolve it. */
export const isUnspoofableHost = (host: string): boolean =>
  host === '' || isIP(host) !== 0 || isLoopback(host);

/**
 * Returns whether a request without an origin may come from a page that is served over plain HTTP under a DNS name. Such a page can change
 * `Accept-Language`, but cannot remove it. It cannot add `Sec-Fetch-Mode`, which browsers send only to https and loopback URLs, and which
 * Node's `fetch` always sends.
 */
export function mayBeReboundBrowser(headers: Headers): boolean {
  return headers['sec-fetch-mode'] === undefined && showsBrowser(headers);
}

function showsBrowser(headers: Headers): boolean {
  return (
    headers['accept-language'] !== undefined ||
    headers['user-agent']?.startsWith('Mozilla/') === true
  );
}

/**
 * Returns whether the browser vouches that the page has called its own origin, and DNS rebinding cannot have led it here. That is how a
 * page looks behind a reverse proxy that ends TLS or rewrites `Host`.
 */
export function isSameOriginByBrowser(headers: Headers): boolean {
  const url = headers['sec-fetch-site'] === 'same-origin' ? URL.parse(headers.origin ?? '') : null;
  return url !== null && (url.protocol === 'https:' || isLoopback(hostNameOf(url.host)));
}

/**
 * Returns whether this is the WebSocket handshake of a program that repeats its URL's host as the origin, as Python's websocket-client does.
 * A page can neither add nor remove a header of a handshake, nor send `Sec-WebSocket-Key` in another request, so it always shows its browser.
 */
export function isHandshakeOfProgram(headers: Headers): boolean {
  const { origin = '', host = '' } = headers;
  if (headers['sec-websocket-key'] === undefined || showsBrowser(headers)) return false;
  // A load balancer may have ended TLS, so the scheme says nothing.
  return ['http', 'https'].some(
    (scheme) => normalizedOrigin(origin) === normalizedOrigin(`${scheme}://${host}`),
  );
}

/** Returns whether a web page may have sent this request and could write with it or read its response. */
export function mayBeFromWebPage(headers: Headers): boolean {
  if (headers.origin !== undefined) return true;
  return mayBeReboundBrowser(headers) && !isUnspoofableHost(hostOf(headers));
}

/**
 * Normalizes an origin as browsers do: lower case, and no default port. A string that is not an HTTP URL is returned
 * unchanged.
 */
export function normalizedOrigin(origin: string): string {
  return /^https?:\/\//i.test(origin) ? (URL.parse(origin)?.origin ?? origin) : origin;
}
