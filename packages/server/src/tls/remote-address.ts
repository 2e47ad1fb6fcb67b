/**
 * Checks that a peer's client certificate is valid for the IP address from which the peer connects (etcd v3.7.1
 * client/pkg/transport/listener_tls.go).
 */
import type { X509Certificate } from 'node:crypto';
import { addressesOf, namesOf } from '@kv/rpc/network';
import { hasHostName } from '@kv/rpc/tls';

/** A DNS resolver: the system's, or a fake in tests. Both methods reject if the lookup finds nothing. */
export interface Resolver {
  /** Returns the host names of an IP address. */
  reverse(address: string): Promise<readonly string[]>;
  /** Returns the IP addresses of a host name. It need not wait for others once it has found `wanted`. */
  forward(name: string, wanted?: string): Promise<readonly string[]>;
}

const systemResolver: Resolver = {
  reverse: namesOf,
  async forward(name, wanted) {
    const found = await addressesOf(name, undefined, (ipv4) =>
      ipv4.some(({ address }) => address === wanted),
    );
    return found.map(({ address }) => address);
  },
};

const alternatives = (certificate: X509Certificate, kind: string): readonly string[] =>
  (certificate.subjectAltName ?? '')
    .split(', ')
    .filter((each) => each.startsWith(kind))
    .map((each) => each.slice(kind.length));

/** Removes the prefix `::ffff:` with which dual-stack sockets report IPv4 addresses. */
const plainAddress = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/, '');

/**
 * Returns Go's error text if the certificate is not valid for the remote address, and otherwise undefined. A
 * certificate that lists neither IP addresses nor DNS names is valid for any address.
 */
export async function addressProblem(
  certificate: X509Certificate,
  remoteAddress: string,
  resolver: Resolver = systemResolver,
): Promise<string | undefined> {
  const address = plainAddress(remoteAddress);
  const ips = alternatives(certificate, 'IP Address:');
  const names = alternatives(certificate, 'DNS:');
  if (ips.length + names.length === 0) return undefined;
  if (hasHostName(certificate.raw, address)) return undefined;
  if (names.length === 0) {
    return `x509: certificate is valid for ${ips.join(', ')}, not ${address}`;
  }
  if (await isOneOf(address, names, resolver)) return undefined;
  const listed = names.map((name) => JSON.stringify(name)).join(' ');
  return `tls: ${JSON.stringify(address)} does not match any of DNSNames [${listed}]`;
}

async function isOneOf(
  address: string,
  names: readonly string[],
  resolver: Resolver,
): Promise<boolean> {
  const wildcards = names.filter((name) => name.startsWith('*.')).map((name) => name.slice(1));
  const exact = names.filter((name) => !name.startsWith('*.'));
  const isListed = (name: string): boolean =>
    exact.includes(name) || wildcards.some((end) => name.endsWith(end));
  // The lookups run side by side, because a certificate that all members share also lists the names of dead ones.
  const checks = [
    resolver
      .reverse(address)
      .then((found) => found.some((name) => isListed(name.replace(/\.$/, '')))),
    ...exact.map(async (name) => (await resolver.forward(name, address)).includes(address)),
  ];
  return new Promise((resolve) => {
    const settled = checks.map(async (check) => {
      if (await check) resolve(true);
    });
    void Promise.allSettled(settled).then(() => {
      resolve(false);
    });
  });
}
