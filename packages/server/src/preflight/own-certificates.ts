/** Judges this member's own peer certificates as a peer would that runs this store and allows the same CAs and names. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { errorOf, isSecure } from '@kv/base';
import { urlOf, type CertificateVerdict } from '@kv/base/preflight';
import { certificatesIn, TrustedAuthorities, verifyChain } from '@kv/rpc/tls';
import type { DaemonConfig } from '../config/daemon-config.js';
import { namesAllowed } from '../tls/client-identity.js';

const NOT_ALLOWED = 'its name is not in --peer-cert-allowed-cn or --peer-cert-allowed-hostname';

export interface OwnVerdict extends CertificateVerdict {
  readonly usage: 'server' | 'client';
}

/** No rejection is certain, because the peers may have other settings than this member. */
export function ownCertificateVerdicts(
  daemon: Pick<DaemonConfig, 'peerTls' | 'peerClientFiles'>,
  peerUrls: readonly string[],
  nowMs: number,
): readonly OwnVerdict[] {
  const { certFile, trustedCaFile } = daemon.peerTls;
  const urls = peerUrls.flatMap((url) => urlOf(url) ?? []).filter(isSecure);
  // Members with --peer-auto-tls have no such file, and do not verify each other.
  if (certFile === '' || urls.length === 0) return [];
  const judge = (file: string, usage: OwnVerdict['usage'], host?: string): OwnVerdict => {
    const about = { usage, what: `this member's ${usage} certificate for peers (${file})` };
    if (trustedCaFile === '')
      return { ...about, verdict: 'unknown', reason: 'there is no --peer-trusted-ca-file' };
    try {
      const chain = certificatesIn(readFileSync(file));
      const verdict = verifyChain({
        chain,
        authorities: new TrustedAuthorities(readFileSync(trustedCaFile)),
        usage,
        nowMs,
        ...(host !== undefined && { host }),
      });
      if (!verdict.ok) return { ...about, verdict: 'rejected', reason: verdict.reason };
      return namesAllowed(new X509Certificate(chain[0] ?? ''), daemon.peerTls)
        ? { ...about, verdict: 'accepted' }
        : { ...about, verdict: 'rejected', reason: NOT_ALLOWED };
    } catch (error) {
      return { ...about, verdict: 'unknown', reason: errorOf(error).message };
    }
  };
  return [
    ...urls.map(({ host, port }) => judge(certFile, 'server', port === undefined ? port : host)),
    judge(daemon.peerClientFiles.certFile || certFile, 'client'),
  ];
}
