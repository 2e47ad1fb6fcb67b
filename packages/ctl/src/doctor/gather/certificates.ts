/** Reads certificates: from a TLS handshake that sends no request, and from the files of the command line. */
import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import * as tls from 'node:tls';
import type { TlsOptions } from '@kv/client/raw';
import { openTunnel, proxyFor, withLookup } from '@kv/rpc/network';
import {
  TrustedAuthorities,
  certificateBlocks,
  hasHostName,
  presentedCertificates,
  presentedChain,
  verifyChain,
} from '@kv/rpc/tls';
import type { Certificate, LocalCertificate, Observed } from '../judge/facts.js';
import { failed } from './responses.js';
import { socketFailure, tlsOptionsOf, type Target } from './target.js';

export interface Handshake {
  readonly certificate: X509Certificate;
  /** All certificates that the server sent, in DER. */
  readonly chain: readonly Uint8Array[];
  /** Why the chain was not accepted: Node's code for the problem, or a text if it has none. */
  readonly chainError: string | undefined;
}

/** Accepts any certificate, because the point is to describe a bad one. */
export async function shakeHands(
  target: Target,
  signal: AbortSignal,
): Promise<Observed<Handshake>> {
  let socket: tls.TLSSocket | undefined;
  try {
    const { where } = target;
    const proxy = 'host' in where && proxyFor('https', where);
    const place = proxy ? { socket: await openTunnel(proxy, where, signal) } : where;
    socket = withLookup(
      (lookup) =>
        tls.connect({
          ...place,
          ...lookup,
          ...tlsOptionsOf(target),
          rejectUnauthorized: false,
          checkServerIdentity: () => undefined,
        }),
      'port' in where ? where.port : undefined,
    );
    // A server that wants a client certificate can refuse after the handshake has completed on this side.
    socket.on('error', () => undefined);
    await once(socket, 'secureConnect', { signal });
    const [certificate] = presentedCertificates(socket);
    if (certificate === undefined) return failed('other', 'the server sent no certificate');
    const { ca } = target.material;
    const chain = presentedChain(socket);
    const verdict = verifyChain({
      chain,
      authorities: ca === undefined ? TrustedAuthorities.system() : new TrustedAuthorities(ca),
      usage: 'server',
      nowMs: Date.now(),
    });
    const chainError = verdict.ok
      ? undefined
      : verdict.code === 'CERT_REJECTED'
        ? verdict.reason
        : verdict.code;
    return { value: { certificate, chain, chainError } };
  } catch (error) {
    return socketFailure(error);
  } finally {
    socket?.destroy();
  }
}

export function covers(certificate: X509Certificate, host: string): boolean {
  return (
    hasHostName(certificate.raw, host) ||
    tls.checkServerIdentity(host, certificate.toLegacyObject()) === undefined
  );
}

export function describe(certificate: X509Certificate): Certificate {
  // Node has no subject for a certificate that is identified only by its alternative names.
  const subject = certificate.subject as string | undefined;
  return {
    subject: subject?.replaceAll('\n', ', ') ?? 'the certificate',
    notBeforeMs: Date.parse(certificate.validFrom),
    notAfterMs: Date.parse(certificate.validTo),
  };
}

export function localCertificates({ cert, ca }: TlsOptions): readonly LocalCertificate[] {
  const authorities = certificatesIn(ca);
  // A bundle often keeps an old CA beside its successor. A CA that matters and has expired shows as an untrusted server certificate.
  const newest = authorities.toSorted((a, b) => b.notAfterMs - a.notAfterMs).slice(0, 1);
  return [
    ...certificatesIn(cert).map((each) => ({ ...each, flag: '--cert' as const })),
    ...newest.map((each) => ({ ...each, flag: '--cacert' as const })),
  ];
}

function certificatesIn(pem: Uint8Array | string = ''): readonly Certificate[] {
  return certificateBlocks(pem)
    .flatMap(({ certificate }) => certificate ?? [])
    .map(describe);
}
