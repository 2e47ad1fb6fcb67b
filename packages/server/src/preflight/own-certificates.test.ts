/** Goal: a member warns of its own peer certificate if a new member with the same CAs would reject it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkPeerCertificates } from '@kv/base/preflight';
import { expect, it, onTestFinished } from 'vitest';
import type { DaemonConfig } from '../config/daemon-config.js';
import { selfSignedCertificate } from '../tls/self-signed.js';
import { ownCertificateVerdicts } from './own-certificates.js';

const NOW_MS = Date.UTC(2030, 0);
const DAY_MS = 86_400_000;
const SOUND = { host: 'copy', alsoClient: true, ageMs: 1000, authority: 'cert.pem', names: {} };

it.each([
  ['is sound', {}, 'passed'],
  ['is for another host', { host: 'other' }, 'warning'],
  ['is only for servers', { alsoClient: false }, 'warning'],
  ['has expired', { ageMs: 2 * DAY_MS }, 'warning'],
  ['has an allowed host', { names: { allowedHostnames: ['copy'] } }, 'passed'],
  ['has no allowed host', { names: { allowedHostnames: ['other'] } }, 'warning'],
  ['has no allowed common name', { names: { allowedCommonNames: ['other'] } }, 'warning'],
  ['has no readable CA', { authority: 'missing.pem' }, 'not-checked'],
])('judges a certificate that %s', (_, change, outcome) => {
  const { host, alsoClient, ageMs, authority, names } = { ...SOUND, ...change };
  const folder = mkdtempSync(join(tmpdir(), 'own-certificates-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const certFile = join(folder, 'cert.pem');
  writeFileSync(
    certFile,
    selfSignedCertificate({ hosts: [host], alsoClient }, NOW_MS, NOW_MS + DAY_MS).cert,
  );
  const peerTls: Partial<DaemonConfig['peerTls']> = {
    certFile,
    trustedCaFile: join(folder, authority),
    allowedCommonNames: [],
    allowedHostnames: [],
    ...names,
  };
  const daemon = { peerTls, peerClientFiles: { certFile: '' } } as DaemonConfig;
  const verdicts = ownCertificateVerdicts(daemon, ['https://copy:2380'], NOW_MS + ageMs);
  // Peers check the names in both roles.
  if ('names' in change) expect(verdicts[0]?.verdict).toBe(verdicts[1]?.verdict);
  const outcomes = checkPeerCertificates(verdicts).map((result) => result.outcome);
  expect(outcomes.find((each) => each !== 'passed') ?? outcomes[0]).toBe(outcome);
});
