/** What the examples on a cluster's folder share. */
import { createPrivateKey, sign, X509Certificate } from 'node:crypto';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { createAuthority, type Credentials } from '../cluster/certificates/index.js';
import { INIT } from './cluster-model.js';
import { World, type State } from './cluster-world.js';

let founded: Promise<State> | undefined;

async function found(): Promise<State> {
  const world = new World();
  await world.run(INIT);
  await world.run(world.apply());
  world.write('/mnt/backup', 10);
  return world.state;
}

/** Three members that `apply` has installed, with a backup. */
export async function applied(): Promise<World> {
  const world = new World();
  world.state = structuredClone(await (founded ??= found()));
  return world;
}

/** Signs a CA's certificate again, without its limit on the length of chains. */
function signedBy({ cert, key }: Credentials, issuer: Credentials): Credentials {
  const parse = (pem: string): x509.Certificate =>
    AsnConvert.parse(new X509Certificate(pem).raw, x509.Certificate);
  const { tbsCertificate, signatureAlgorithm } = parse(cert);
  tbsCertificate.issuer = parse(issuer.cert).tbsCertificate.subject;
  for (const each of tbsCertificate.extensions ?? new x509.Extensions()) {
    if (each.extnID === x509.id_ce_basicConstraints)
      each.extnValue = new OctetString(
        AsnConvert.serialize(new x509.BasicConstraints({ cA: true })),
      );
  }
  const signature = sign(
    'sha256',
    new Uint8Array(AsnConvert.serialize(tbsCertificate)),
    createPrivateKey(issuer.key),
  );
  const signatureValue = Uint8Array.from(signature).buffer;
  const der = AsnConvert.serialize(
    new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue }),
  );
  return { cert: new X509Certificate(new Uint8Array(der)).toString(), key };
}

export function intermediateCa(nowMs: number): { root: Credentials; intermediate: Credentials } {
  const top = createAuthority({ name: 'root', nowMs });
  const root = signedBy(top, top);
  return { root, intermediate: signedBy(createAuthority({ name: 'intermediate', nowMs }), root) };
}
