import { X509Certificate, createPrivateKey } from 'node:crypto';
import { TrustedAuthorities, certificatesIn, verifyChain } from '@kv/rpc/tls';
import { expect, test } from 'vitest';
import {
  CertificateError,
  createAuthority,
  describeCertificate,
  isIssuedBy,
  issueMember,
  issueUser,
  loadAuthority,
  type Credentials,
} from './index.js';

const DAY_MS = 86_400_000;
const nowMs = Date.UTC(2045, 0, 1);
const authority = createAuthority({ name: 'ca', nowMs });
const namesake = createAuthority({ name: 'ca', nowMs });
const user = issueUser(authority, { name: 'app', nowMs });

const isValid = ({ cert }: Credentials, usage: 'server' | 'client', atMs = nowMs): boolean =>
  verifyChain({
    chain: certificatesIn(cert),
    authorities: new TrustedAuthorities(authority.trusted),
    usage,
    nowMs: atMs,
  }).ok;

test('a member is a server and a client, and a user only a client', () => {
  const hosts = ['m1.example', '10.0.0.1', 'fd00::1'];
  const member = issueMember(authority, { hosts: [...hosts, ...hosts], nowMs });
  expect(describeCertificate(member.cert)).toMatchObject({ commonName: '', hosts });
  expect(new X509Certificate(member.cert).checkPrivateKey(createPrivateKey(member.key))).toBe(true);
  expect([isValid(member, 'server'), isValid(member, 'client')]).toEqual([true, true]);
  expect([isValid(user, 'server'), isValid(user, 'client')]).toEqual([false, true]);
});

test('a certificate is valid from a day ago for a year, but no longer than its CA', () => {
  expect([-2, -1, 365, 366].map((days) => isValid(user, 'client', nowMs + days * DAY_MS))).toEqual([
    false,
    true,
    true,
    false,
  ]);
  const { cert } = issueUser(authority, { name: 'app', nowMs, days: 9000 });
  expect(describeCertificate(cert).expiresMs).toBe(nowMs + 3650 * DAY_MS);
});

test('CAs with the same name are told apart', () => {
  expect(isIssuedBy(user.cert, namesake.trusted)).toBe(false);
  expect(isIssuedBy(user.cert, namesake.trusted + authority.trusted)).toBe(true);
});

test.each(['app,CN=root', '#0c04', '007', 'jörg+"x"'])('the name %s stays text', (name) => {
  expect(describeCertificate(issueUser(authority, { name, nowMs }).cert).commonName).toBe(name);
});

test('bad names, hosts and lifetimes are refused', () => {
  for (const name of ['', 'x'.repeat(65), 'root\0app'])
    expect(() => issueUser(authority, { name, nowMs })).toThrow(CertificateError);
  for (const host of ['', 'a b', 'bücher.example', 'fe80::1%eth0', 'host:2379'])
    expect(() => issueMember(authority, { hosts: [host], nowMs })).toThrow(CertificateError);
  for (const days of [0, -1, NaN, 1e9])
    expect(() => createAuthority({ name: 'ca', nowMs, days })).toThrow(CertificateError);
});

test('loading a CA drops the key and unrelated certificates from its certificate file', () => {
  const key = createPrivateKey(authority.key).export({ type: 'sec1', format: 'pem' });
  const both = (namesake.cert + key + authority.cert).replaceAll('\n', '\r\n');
  expect(loadAuthority({ cert: both, key: both, nowMs })).toEqual(authority);
});

const encrypted = (type: 'pkcs8' | 'sec1'): string =>
  createPrivateKey(authority.key).export({
    type,
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'secret',
  });

test.each([
  ['is encrypted', { key: encrypted('pkcs8') }],
  ['openssl pkey', { key: encrypted('sec1') }],
  ['does not belong', { key: namesake.key }],
  ['no private key', { key: authority.cert }],
  ['no certificate', { cert: authority.key }],
  ['damaged certificate', { cert: authority.cert.replace(/\n.*/, '') }],
  ['may not sign others', user],
  ['expired at 2054', { nowMs: authority.expiresMs }],
  ['not valid before 2044', { nowMs: 0 }],
])('an unusable CA is refused with "%s"', (message, change) => {
  expect(() => loadAuthority({ ...authority, nowMs, ...change })).toThrow(message);
});
