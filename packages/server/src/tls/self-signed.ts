/**
 * Generates a self-signed certificate. Import this module only when one is needed, because its library is slow to load.
 *
 * The certificate is like etcd's (client/pkg/transport/listener.go SelfCert), except that its key uses the curve P-256
 * instead of P-521. Every new connection waits for a signature by this key, and OpenSSL takes 50 times as long on
 * P-521.
 */
import { generateKeyPairSync } from 'node:crypto';
import { issueCertificate } from '@kv/rpc/certificates';
import type { AutoTls } from './tls-settings.js';

const NAME = { organization: 'etcd' };

/** Generates a self-signed certificate for these hosts, and its private key, both in PEM format. */
export function selfSignedCertificate(
  { hosts, alsoClient }: Pick<AutoTls, 'hosts' | 'alsoClient'>,
  fromMs: number,
  untilMs: number,
): { readonly cert: string; readonly key: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = issueCertificate({
    subject: NAME,
    publicKey,
    issuer: NAME,
    issuerKey: privateKey,
    fromMs,
    untilMs,
    hosts,
    keyUsages: ['digitalSignature', 'keyEncipherment', 'cRLSign'],
    purposes: alsoClient ? ['server', 'client'] : ['server'],
  });
  return { cert, key: privateKey.export({ type: 'sec1', format: 'pem' }) };
}
