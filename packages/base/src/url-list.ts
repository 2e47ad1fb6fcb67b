/**
 * Parses lists of URLs as etcd does (etcd v3.7.1 client/pkg/types/urls.go), with the same error texts as Go's URL
 * parser.
 */
import { parsed, quote, refused } from './go-values.js';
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

/** The components into which Go's net/url splits a URL, limited to those that etcd uses. */
interface GoUrl {
  readonly scheme: string;
  /** The host and port, preceded by `user:password@` if the URL has it. etcd preserves that prefix. */
  readonly authority: string;
  readonly host: string;
  readonly path: string;
  /** The query and the fragment, which etcd preserves but does not use. */
  readonly tail: string;
}

/**
 * Parses a URL like Go's url.Parse, for the forms that appear on command lines. The error texts are the same as Go's.
 */
export function parseGoUrl(text: string): Parsed<GoUrl> {
  const fail = (why: string): Parsed<GoUrl> => refused(`parse ${quote(text)}: ${why}`);
  // eslint-disable-next-line no-control-regex -- Go refuses exactly these
  if (/[\u0000-\u001f\u007f]/.test(text)) return fail('net/url: invalid control character in URL');
  const colon = text.indexOf(':');
  const head = colon < 0 ? '' : text.slice(0, colon);
  if (colon === 0) return fail('missing protocol scheme');
  const scheme = /^[a-zA-Z][a-zA-Z0-9+.-]*$/.test(head) ? head.toLowerCase() : '';
  const rest = scheme === '' ? text : text.slice(colon + 1);
  if (scheme === '' && /^[^/?#]*:/.test(rest)) {
    return fail('first path segment in URL cannot contain colon');
  }
  // Go treats a URL whose scheme is not followed by a slash as opaque, and does not parse it further.
  if (scheme !== '' && !rest.startsWith('/')) {
    return parsed({ scheme, authority: '', host: '', path: '', tail: rest });
  }
  // Go checks percent escapes in each component separately, and does not check the query.
  const badEscape = /%(?![0-9a-fA-F]{2})[^#]{0,2}/.exec(rest.replace(/\?[^#]*/, ''))?.[0];
  if (!rest.startsWith('//')) {
    if (badEscape !== undefined) return fail(`invalid URL escape ${quote(badEscape)}`);
    return parsed({ scheme, authority: '', host: '', path: rest, tail: '' });
  }
  const authority = /^[^/?#]*/.exec(rest.slice(2))?.[0] ?? '';
  const path = /^[^?#]*/.exec(rest.slice(2 + authority.length))?.[0] ?? '';
  const tail = rest.slice(2 + authority.length + path.length);
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const why = hostProblem(host);
  if (why !== undefined) return fail(why);
  if (badEscape !== undefined) return fail(`invalid URL escape ${quote(badEscape)}`);
  return parsed({ scheme, authority, host, path, tail });
}

function hostProblem(host: string): string | undefined {
  if (host.startsWith('[') && !host.includes(']')) return "missing ']' in host";
  const bad = /[ "<>\\^`{|}]/.exec(host)?.[0];
  if (bad !== undefined) return `invalid character ${quote(bad)} in host name`;
  const bracket = host.lastIndexOf(']');
  const afterHost =
    bracket >= 0
      ? host.slice(bracket + 1)
      : host.slice(host.indexOf(':') < 0 ? host.length : host.indexOf(':'));
  if (afterHost.startsWith(':') && !/^:\d*$/.test(afterHost)) {
    return `invalid port ${quote(afterHost)} after host`;
  }
  return undefined;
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
