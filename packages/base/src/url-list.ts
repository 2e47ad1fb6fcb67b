/**
 * Parses lists of URLs as etcd does (etcd v3.7.1 client/pkg/types/urls.go), with the same error texts as Go's URL
 * parser.
 */
import { parseGoUrl } from './go-url.js';
import { parsed, refused } from './go-values.js';
import type { Parsed } from './go-values.js';

export type UrlScheme = 'http' | 'https' | 'unix' | 'unixs';

/** An address to listen on or to advertise. */
export interface EtcdUrl {
  readonly scheme: UrlScheme;
  /**
   * The host, without IPv6 brackets. Empty means all interfaces. For a Unix socket, it is the first part of the path.
   */
  readonly host: string;
  /** The TCP port, or undefined for a Unix socket. */
  readonly port: number | undefined;
  /** The path of a Unix socket, which is the URL's host and path joined together. Empty for other URLs. */
  readonly socketPath: string;
  /** The whole URL, formatted as etcd prints it. */
  readonly text: string;
}

/** Returns whether connections to this URL use TLS. */
export const isSecure = ({ scheme }: EtcdUrl): boolean => scheme === 'https' || scheme === 'unixs';

const SCHEMES: ReadonlySet<string> = new Set(['http', 'https', 'unix', 'unixs']);

function isScheme(text: string): text is UrlScheme {
  return SCHEMES.has(text);
}

/** Parses and validates one URL of a list. */
export function parseEtcdUrl(item: string): Parsed<EtcdUrl> {
  const url = parseGoUrl(item);
  if (!url.ok) return url;
  const { scheme, authority, host, path, tail } = url.value;
  if (!isScheme(scheme)) {
    return refused(`URL scheme must be http, https, unix, or unixs: ${item}`);
  }
  const text = `${scheme}://${authority}${path}${tail}`;
  if (scheme === 'unix' || scheme === 'unixs') {
    return parsed({ scheme, host, port: undefined, socketPath: host + path, text });
  }
  const split = /^(?:\[(?<v6>[^\]]*)\]|(?<v4>[^:[\]]*)):(?<port>\d*)$/.exec(host);
  if (split === null) return refused(`URL address does not have the form "host:port": ${item}`);
  if (path !== '') return refused(`URL must not contain a path: ${item}`);
  const name = split.groups?.['v6'] ?? split.groups?.['v4'] ?? '';
  const port = Number(split.groups?.['port'] ?? '');
  return parsed({ scheme, host: name, port, socketPath: '', text });
}

/**
 * Parses a comma-separated list of URLs. Whitespace around items is trimmed, duplicates are dropped, and the result is
 * sorted by text.
 */
export function parseUrlList(list: string): Parsed<readonly EtcdUrl[]> {
  const found = new Map<string, EtcdUrl>();
  for (const item of list.split(',')) {
    const url = parseEtcdUrl(item.trim());
    if (!url.ok) return url;
    found.set(url.value.text, url.value);
  }
  return parsed([...found.values()].sort((a, b) => (a.text < b.text ? -1 : 1)));
}
