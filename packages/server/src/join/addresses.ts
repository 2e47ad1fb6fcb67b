/** Classifies URLs, and chooses the client URLs to which a joining member may send its requests. */
import { isSecure, parseUrlList, type EtcdUrl } from '@kv/base';

/** Parses one URL. Returns undefined if it is invalid, which a URL that a member has published can be. */
export function urlOf(text: string): EtcdUrl | undefined {
  const urls = parseUrlList(text);
  return urls.ok && urls.value.length === 1 ? urls.value[0] : undefined;
}

/** Whether the URL is a Unix socket, a loopback address or a wildcard address, which other machines cannot connect to. */
export function isLocal(text: string): boolean {
  const url = urlOf(text);
  if (url === undefined) return false;
  return (
    url.port === undefined || /^(localhost|127(\.\d+){3}|::1)$/i.test(url.host) || isWildcard(url)
  );
}

/** Whether the host stands for all interfaces. One can listen there, but it is no address for others to connect to. */
export const isWildcard = ({ host, port }: EtcdUrl): boolean =>
  port !== undefined && /^(0\.0\.0\.0|[0:]*:[0:]*|)$/.test(host);

function isEncrypted(text: string): boolean {
  const url = urlOf(text);
  return url !== undefined && isSecure(url);
}

/**
 * Returns the given addresses, followed by the client URLs that members have published. The requests carry credentials, so a published URL
 * is left out if it lacks the TLS that all given addresses have, or if it leads to this machine although none of them does.
 */
export function withPublished(
  given: readonly string[],
  published: readonly string[],
): readonly string[] {
  const needsTls = given.every(isEncrypted);
  const allowsLocal = given.some(isLocal);
  const usable = published.filter(
    (url) =>
      urlOf(url) !== undefined && (isEncrypted(url) || !needsTls) && (allowsLocal || !isLocal(url)),
  );
  return [...new Set([...given, ...usable])];
}
