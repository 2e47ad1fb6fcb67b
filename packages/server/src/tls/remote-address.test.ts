/**
 * Tests that a peer's certificate is accepted only from the addresses that it names, with generated certificates and a
 * fake resolver.
 */
import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { selfSignedCertificate } from './self-signed.js';
import { addressProblem } from './remote-address.js';
import type { Resolver } from './remote-address.js';

const resolver: Resolver = {
  reverse: (address) =>
    address === '10.0.0.1' ? Promise.resolve(['one.example.']) : Promise.reject(new Error('none')),
  forward: (name) =>
    name === 'two.example' ? Promise.resolve(['10.0.0.2']) : Promise.reject(new Error('none')),
};

function check(hosts: readonly string[], address: string): Promise<string | undefined> {
  const { cert } = selfSignedCertificate({ hosts, alsoClient: true }, 0, 1e12);
  return addressProblem(new X509Certificate(cert), address, resolver);
}

describe('the address of a member', () => {
  it('is accepted without waiting for the names that get no answer', async () => {
    const hosts = ['dead.example', 'two.example'];
    const { cert } = selfSignedCertificate({ hosts, alsoClient: true }, 0, 1e12);
    const never = new Promise<never>(() => undefined);
    const slow: Resolver = {
      reverse: () => never,
      forward: (name) => (name === 'dead.example' ? never : resolver.forward(name)),
    };
    expect(await addressProblem(new X509Certificate(cert), '10.0.0.2', slow)).toBeUndefined();
  });

  it.each([
    [[], '10.0.0.9'],
    [['10.0.0.9'], '10.0.0.9'],
    [['10.0.0.9'], '::ffff:10.0.0.9'],
    [['::1'], '::1'],
    [['one.example'], '10.0.0.1'],
    [['*.example'], '10.0.0.1'],
    [['10.0.0.8', 'two.example'], '10.0.0.2'],
  ])('%j is a certificate for %s', async (hosts, address) => {
    expect(await check(hosts, address)).toBeUndefined();
  });

  it.each([
    [
      ['10.0.0.8', '10.0.0.9'],
      '10.0.0.1',
      'x509: certificate is valid for 10.0.0.8, 10.0.0.9, not 10.0.0.1',
    ],
    [
      ['three.example'],
      '10.0.0.1',
      'tls: "10.0.0.1" does not match any of DNSNames ["three.example"]',
    ],
    // A wildcard name cannot be resolved, so it is compared only with the results of the reverse lookup.
    [
      ['*.example', 'x.y'],
      '10.0.0.2',
      'tls: "10.0.0.2" does not match any of DNSNames ["*.example" "x.y"]',
    ],
  ])('%j is not valid for %s', async (hosts, address, problem) => {
    expect(await check(hosts, address)).toBe(problem);
  });
});
