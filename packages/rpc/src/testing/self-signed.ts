/** A certificate for 127.0.0.1 and localhost, made on the spot (RFC 5280 §4.1), so that no key lies in the repository and no tool is needed. */
import { X509Certificate, createPrivateKey, generateKeyPairSync } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { issueCertificate } from '../certificates/index.js';

export interface SelfSigned {
  readonly key: string;
  readonly cert: string;
}

interface Pair {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

const ellipticPair = (): Pair => generateKeyPairSync('ec', { namedCurve: 'P-256' });

/** `name` becomes the common name; the same certificate is the authority that a peer trusts. */
export function selfSigned(name: string): SelfSigned {
  const pair = ellipticPair();
  return signed(name, pair, name, pair.privateKey);
}

/** The same with an issuer; with `rsaBits` its key is one of RSA. */
export function signedBy(
  issuer: SelfSigned,
  name: string,
  { rsaBits }: { readonly rsaBits?: number } = {},
): SelfSigned {
  const issuerName = new X509Certificate(issuer.cert).subject.replace(/^CN=/, '');
  const pair =
    rsaBits === undefined ? ellipticPair() : generateKeyPairSync('rsa', { modulusLength: rsaBits });
  return signed(name, pair, issuerName, createPrivateKey(issuer.key));
}

function signed(name: string, pair: Pair, issuerName: string, issuerKey: KeyObject): SelfSigned {
  const cert = issueCertificate({
    serial: '01',
    subject: { commonName: name },
    publicKey: pair.publicKey,
    issuer: { commonName: issuerName },
    issuerKey,
    fromMs: Date.UTC(2020, 0, 1),
    untilMs: Date.UTC(2049, 11, 31, 23, 59, 59),
    hosts: ['localhost', '127.0.0.1'],
  });
  return { key: pair.privateKey.export({ type: 'pkcs8', format: 'pem' }), cert };
}
