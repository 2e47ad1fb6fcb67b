/** Formats network addresses, and failures to listen on them, as Go does. */
import { errorOf } from './errors.js';

const BIND_PROBLEMS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'bind: address already in use',
  EADDRNOTAVAIL: 'bind: cannot assign requested address',
  EACCES: 'bind: permission denied',
  ERR_SOCKET_BAD_PORT: 'invalid port',
};

/** Returns `host:port`, with brackets around a host that contains colons. */
export function joinHostPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port.toString()}`;
}

/** Returns Go's text for a failed `listen`, such as `listen tcp 127.0.0.1:2379: bind: address already in use`. */
export function listenFailure(network: 'tcp' | 'unix', address: string, cause: unknown): string {
  const { code = '', message }: Error & { readonly code?: string } = errorOf(cause);
  return `listen ${network} ${address}: ${BIND_PROBLEMS[code] ?? message}`;
}
