/** Writes a certificate revocation list (RFC 5280 §5.1). It is in DER, because etcd reads no other form. */
import { createPrivateKey, sign } from 'node:crypto';
import { extension, serialNumberOf } from '@kv/rpc/certificates';
import { AsnConvert } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { readCertificates, type Authority } from './credentials.js';
import { algorithmOf, authorityKeyExtension, BACKDATED_MS } from './sign.js';

export function createRevocationList(
  authority: Authority,
  serials: readonly string[],
  nowMs: number,
): Uint8Array {
  const [issuer] = readCertificates(authority.cert);
  const key = createPrivateKey(authority.key);
  const { hash, ...identifier } = algorithmOf(key);
  const algorithm = new x509.AlgorithmIdentifier(identifier);
  const time = new x509.Time(new Date(nowMs - BACKDATED_MS));
  const entries = serials.map(
    (serial) =>
      new x509.RevokedCertificate({
        userCertificate: serialNumberOf(serial),
        revocationDate: time,
      }),
  );
  const above = AsnConvert.parse(issuer.raw, x509.Certificate).tbsCertificate;
  const tbsCertList = new x509.TBSCertList({
    version: x509.Version.v2,
    signature: algorithm,
    issuer: above.subject,
    thisUpdate: time,
    nextUpdate: new x509.Time(new Date(authority.expiresMs)),
    ...(entries.length > 0 && { revokedCertificates: entries }),
    crlExtensions: [
      authorityKeyExtension(above),
      // The number has to grow with each list. The count of revocations does, whatever the clocks of the operators say, and after a merge too.
      extension(x509.id_ce_cRLNumber, new x509.CRLNumber(serials.length + 1)),
    ],
  });
  const signature = sign(hash, new Uint8Array(AsnConvert.serialize(tbsCertList)), key);
  const list = new x509.CertificateList({
    tbsCertList,
    signatureAlgorithm: algorithm,
    signature: Uint8Array.from(signature).buffer,
  });
  return new Uint8Array(AsnConvert.serialize(list));
}
