/**
 * Parses an endpoint of the discovery service into an address and a TLS mode, with the syntax of etcd's client
 * (client/v3/internal/endpoint/endpoint.go).
 */
import { hostNameOf } from '@kv/base';

export interface DiscoveryEndpoint {
  /** The endpoint as the operator wrote it. */
  readonly text: string;
  /** The gRPC target: `host:port` or `unix:path`. */
  readonly target: string;
  /** Whether the endpoint's scheme requires or forbids TLS. With `either`, the TLS flags decide. */
  readonly security: 'plain' | 'tls' | 'either';
  /** The name for which the server's certificate must be valid: the host, or the file name of a Unix socket. */
  readonly serverName: string;
}

/** Parses an endpoint. This never fails: an invalid endpoint causes an error only when the client connects to it. */
export function discoveryEndpoint(text: string): DiscoveryEndpoint {
  const socket = /^(unixs?):(?:\/\/)?(.+)$/.exec(text);
  if (socket !== null) {
    const [, scheme, path = ''] = socket;
    const serverName = path.slice(path.lastIndexOf('/') + 1);
    const security = scheme === 'unixs' ? 'tls' : 'either';
    return { text, target: `unix:${path}`, security, serverName };
  }
  const [, scheme = '', rest = text] = /^([a-z]+):\/\/([^/]*)/i.exec(text) ?? [];
  const security = SECURITIES[scheme.toLowerCase()] ?? 'either';
  return { text, target: rest, security, serverName: hostNameOf(rest) };
}

const SECURITIES: Readonly<Record<string, DiscoveryEndpoint['security']>> = {
  http: 'plain',
  https: 'tls',
};
