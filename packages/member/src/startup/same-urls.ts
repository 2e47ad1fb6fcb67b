/**
 * Checks whether two lists of URLs denote the same addresses, first as written and then with their host names resolved
 * (etcd v3.7.1 pkg/netutil).
 */
import { isIP, isIPv6 } from 'node:net';
import { errorOf, retry, sleep, type Clock, type Logger } from '@kv/base';
import type { BootstrapNetwork } from '../ports/bootstrap-network.js';

export interface ResolvingPorts {
  readonly network: Pick<BootstrapNetwork, 'resolve'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A host name that cannot be resolved is retried every `RETRY_MS`, for at most `RESOLVE_MS_MAX`. */
const RETRY_MS = 1000;
const RESOLVE_MS_MAX = 30_000;

/**
 * Returns undefined if the two URL lists denote the same addresses. Otherwise returns the difference, in etcd's
 * wording.
 */
export async function findDifference(
  a: readonly string[],
  b: readonly string[],
  ports: ResolvingPorts,
): Promise<string | undefined> {
  if (a.length !== b.length) return `len([${quoted(a)}]) != len([${quoted(b)}])`;
  const written = [a.map(withPlainAddress).toSorted(), b.map(withPlainAddress).toSorted()] as const;
  if (pairsThatDiffer(...written).length === 0) return undefined;
  const deadlineMs = ports.clock.monotonicMs() + RESOLVE_MS_MAX;
  try {
    const resolved = await Promise.all(
      written.map((urls) => Promise.all(urls.map((url) => resolveUrl(url, deadlineMs, ports)))),
    );
    const [left = [], right = []] = resolved.map((urls) => urls.toSorted());
    const [different] = pairsThatDiffer(left, right);
    return different && `resolved urls: "${different[0]}" != "${different[1]}"`;
  } catch (error) {
    return errorOf(error).message;
  }
}

function pairsThatDiffer(
  a: readonly string[],
  b: readonly string[],
): readonly (readonly [string, string])[] {
  return a
    .map((url, n): readonly [string, string] => [url, b[n] ?? ''])
    .filter(([left, right]) => left.toLowerCase() !== right.toLowerCase());
}

const quoted = (urls: readonly string[]): string =>
  urls.map((url) => JSON.stringify(url)).join(' ');

/** Drops a URL's credentials, and normalizes its IP address and port. For example, `[0::1]:02380` becomes `[::1]:2380`. */
function withPlainAddress(url: string): string {
  const [, head = '', host = '', port = ''] =
    /^(https?:\/\/)(?:[^/]*@)?(.*):(\d+)$/i.exec(url) ?? [];
  if (head === '') return url;
  return `${head}${plainHost(host)}:${String(Number(port))}`;
}

function plainHost(host: string): string {
  if (!isIPv6(host.slice(1, -1)) || host.includes('%')) return host;
  const { hostname } = new URL(`http://${host}`);
  const [, high, low] = /^\[::ffff:([\da-f]+):([\da-f]+)\]$/.exec(hostname) ?? [];
  if (high === undefined || low === undefined) return hostname;
  const words = [parseInt(high, 16), parseInt(low, 16)];
  return words.flatMap((word) => [word >> 8, word & 0xff]).join('.');
}

/**
 * Replaces the host name in a URL with its IP address. URLs for localhost, for IP addresses and for Unix sockets are
 * returned unchanged.
 */
async function resolveUrl(url: string, deadlineMs: number, ports: ResolvingPorts): Promise<string> {
  const host = /^https?:\/\/(?:[^/@]*@)?([^/:[\]]+):\d+/i.exec(url)?.[1];
  if (host === undefined || host === 'localhost' || isIP(host) !== 0) return url;
  const { network, clock, logger } = ports;
  const address = await retry(
    () => network.resolve(host),
    (error) => {
      logger.log('warn', 'failed to resolve URL Host', { url, host, error: errorOf(error) });
      if (clock.monotonicMs() + RETRY_MS <= deadlineMs) return sleep(clock, RETRY_MS);
      throw new Error(`failed to resolve "${url}" (${errorOf(error).message})`, { cause: error });
    },
  );
  logger.log('info', 'resolved URL Host', { url, host, 'resolved-addr': address });
  return url.replace(host, address.includes(':') ? `[${address}]` : address);
}
