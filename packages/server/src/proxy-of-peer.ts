/** Names the proxy that the environment has for a peer. Without TLS there is no tunnel, so the proxy's own error looks like a response of the peer. */
import { hostNameOf } from '@kv/base';
import { proxyFor } from '@kv/rpc/network';

/** Returns undefined if the environment names no proxy for this URL. */
export function proxyOfPeer(
  peerUrl: string,
  environment?: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const url = URL.parse(peerUrl);
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') return undefined;
  const [scheme, port] =
    url.protocol === 'http:' ? (['http', 80] as const) : (['https', 443] as const);
  const target = { host: hostNameOf(url.hostname), port: Number(url.port || port) };
  const proxy = proxyFor(scheme, target, environment);
  return proxy && `the proxy ${proxy.host}:${proxy.port} that ${proxy.variable} names`;
}

export const directHint = (proxy: string, peerUrl: string): string =>
  `the request went through ${proxy}. To connect directly, add ${new URL(peerUrl).hostname} to NO_PROXY`;
