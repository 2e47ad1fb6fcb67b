/** Names the proxy of a peer URL without TLS. Such a request uses no tunnel, so the proxy's own error looks like a response of the peer. */
import { hostNameOf } from '@kv/base';
import { proxyFor } from '@kv/rpc/network';

/** Returns undefined if the request goes directly to the peer, or through a tunnel. */
export function plainProxyOf(peerUrl: string): string | undefined {
  const url = URL.parse(peerUrl);
  if (url?.protocol !== 'http:') return undefined;
  const host = hostNameOf(url.hostname);
  const proxy = proxyFor('http', { host, port: Number(url.port || 80) });
  return proxy && `the proxy ${proxy.host}:${proxy.port} that ${proxy.variable} names`;
}
