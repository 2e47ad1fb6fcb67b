/** Tests what the comparison with etcd's programs cannot see: remembered verdicts, limits, and damaged input. */
import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { afterEach, expect, it, vi } from 'vitest';
import { selfSigned, signedBy } from '../testing/self-signed.js';
import { TrustedAuthorities, certificatesIn } from './authorities.js';
import { pemOf } from './pem.js';
import { commonNameOf } from './common-name.js';
import { verifyChain, type ChainQuestion } from './verify-chain.js';
import { parseCertificate } from './x509.js';

const root = selfSigned('root');
const leaf = signedBy(root, 'leaf');
const authorities = new TrustedAuthorities(root.cert);

function verdictOn(changes: Partial<ChainQuestion> = {}): string {
  const chain = certificatesIn(leaf.cert);
  const verdict = verifyChain({
    chain,
    authorities,
    usage: 'server',
    nowMs: Date.UTC(2030, 0),
    ...changes,
  });
  return verdict.ok ? 'ok' : verdict.code;
}

afterEach(() => {
  vi.restoreAllMocks();
});

it('remembers an accepted chain, but not for other times, hosts or CAs', () => {
  expect(verdictOn()).toBe('ok');
  const verify = vi.spyOn(X509Certificate.prototype, 'verify');
  expect(verdictOn()).toBe('ok');
  expect(verify).not.toHaveBeenCalled();
  expect(verdictOn({ nowMs: Date.UTC(2050, 0) })).toBe('CERT_HAS_EXPIRED');
  expect(verdictOn({ nowMs: Date.UTC(2019, 0) })).toBe('CERT_NOT_YET_VALID');
  expect(verdictOn({ host: 'other' })).toBe('ERR_TLS_CERT_ALTNAME_INVALID');
  expect(verdictOn({ authorities: new TrustedAuthorities() })).toBe(
    'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  );
});

it('gives up on a chain with millions of paths', () => {
  let last = selfSigned('stranger');
  let pem = '';
  for (let depth = 0; depth < 12; depth += 1) {
    last = signedBy(last, String(depth));
    pem = last.cert.repeat(4) + pem;
  }
  const verify = vi.spyOn(X509Certificate.prototype, 'verify');
  expect(verdictOn({ chain: certificatesIn(pem) })).toBe('CERT_CHAIN_TOO_LONG');
  expect(verify).toHaveBeenCalledTimes(100);
});

it('refuses an empty chain, and a certificate that is changed or cut at any byte', () => {
  expect(verdictOn({ chain: [] })).toBe('CERT_REJECTED');
  const { raw } = new X509Certificate(leaf.cert);
  for (const [at, byte] of raw.entries()) {
    expect(verdictOn({ chain: [raw.with(at, byte ^ 0x10)] })).not.toBe('ok');
    expect(verdictOn({ chain: [raw.subarray(0, at)] })).not.toBe('ok');
  }
});

it('does not take the signature of a certificate that is embedded as text', () => {
  const outer = signedBy(selfSigned('root'), `\n${leaf.cert}`);
  expect(verdictOn({ chain: certificatesIn(outer.cert) })).toBe('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
});

it.each([
  ['trusted for all', '300830060604551d2500', true],
  ['rejected for all', '3008a0060604551d2500', false],
  ['trusted for email', '300c300a06082b06010505070304', false],
])('follows the trust settings of a CA that is %s', (_, settings, isAccepted) => {
  const block = Buffer.concat([...certificatesIn(root.cert), Buffer.from(settings, 'hex')]);
  const file = pemOf('CERTIFICATE', Buffer.from('damaged')) + pemOf('TRUSTED CERTIFICATE', block);
  expect(verdictOn({ authorities: new TrustedAuthorities(file) }) === 'ok').toBe(isAccepted);
});

it('accepts each public CA that Node knows', () => {
  const all = new TrustedAuthorities(...rootCertificates);
  for (const raw of rootCertificates.flatMap(certificatesIn)) {
    const { untilMs, native } = parseCertificate(raw);
    expect(untilMs).toBe(Date.parse(native.validTo));
    expect(verdictOn({ chain: [raw], authorities: all, nowMs: untilMs }), native.subject).toBe(
      'ok',
    );
  }
});

it('takes the last of several common names', () => {
  expect(commonNameOf({ subject: { CN: ['users', 'alice'] } })).toBe('alice');
  expect(commonNameOf({})).toBeUndefined();
});
