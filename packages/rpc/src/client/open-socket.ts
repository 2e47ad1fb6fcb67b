/** Opens the socket of a channel. Each module is loaded only when it is needed, so that a short command to 127.0.0.1 loads none. */
import type { Socket } from 'node:net';
import { withRealTicks } from '../clock.js';
import type { HttpProxy } from '../network/proxy-variables.js';
import type { Endpoint, TlsOptions } from './port.js';

const LOOPBACK = /^127(\.\d+){3}$/;

/** Returns the proxy that the environment names for the endpoint. As in Go, gRPC follows `HTTPS_PROXY` with or without TLS. */
export async function proxyOf({ address }: Endpoint): Promise<HttpProxy | undefined> {
  if (address.kind === 'unix' || LOOPBACK.test(address.host)) return undefined;
  const { proxyFor } = await import('../network/proxy-variables.js');
  return proxyFor('https', address);
}

/** The socket may still be connecting. `signal` ends only the setup of a tunnel. */
export async function openSocket(
  endpoint: Endpoint,
  tls: TlsOptions,
  proxy: HttpProxy | undefined,
  signal: AbortSignal,
): Promise<Socket> {
  const net = process.getBuiltinModule('node:net');
  const connectTls = endpoint.secure ? (await import('./tls.js')).connectTls : undefined;
  const { address } = endpoint;
  const open = (where: Place): Socket =>
    withRealTicks(() => connectTls?.(where, endpoint, tls) ?? net.connect(where));
  if (address.kind === 'unix') return open({ path: address.path });
  const { host, port } = address;
  if (proxy !== undefined) {
    const { openTunnel } = await import('../network/tunnel.js');
    const socket = await openTunnel(proxy, address, signal);
    return connectTls?.({ socket }, endpoint, tls) ?? socket;
  }
  if (net.isIP(host) !== 0) return open({ host, port });
  const { withLookup } = await import('../network/lookup.js');
  const { AddressChoice } = await import('./address-choice.js');
  const addresses = new AddressChoice(port);
  const opened = withLookup((options) => {
    const lookup = addresses.ordering(options.lookup);
    // Without `autoSelectFamily`, which a process can turn off, Node would ask for only one address.
    const choosing = { ...options, lookup, autoSelectFamily: true };
    return open({ host, port, ...choosing });
  }, port);
  // A timeout must say whether it was the name server or the host that did not respond.
  const socket = Object.assign(opened, { isResolving: true, addresses });
  return socket.once('lookup', () => {
    socket.isResolving = false;
  });
}

type Place = { readonly path: string } | { readonly host: string; readonly port: number };
