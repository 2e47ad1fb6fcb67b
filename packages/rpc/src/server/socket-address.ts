/** The other end of a connection, as Go writes it. */
import type { Socket } from 'node:net';

/**
 * Returns an address such as `10.0.0.1:4711` or `[fd00::1]:4711`, or undefined for a Unix socket or a closed
 * connection. A dual-stack socket reports IPv4 addresses in the form `::ffff:10.0.0.1`.
 */
export function remoteAddressOf(socket: Partial<Socket>): string | undefined {
  const { remoteAddress, remotePort } = socket;
  if (remoteAddress === undefined) return undefined;
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
  return `${address.includes(':') ? `[${address}]` : address}:${String(remotePort)}`;
}
