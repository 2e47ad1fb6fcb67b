/** Goal: a running member warns weeks ahead and once a day, and not of a CA that no longer matters. */
import { readFileSync } from 'node:fs';
import { Authority, temporaryDirectory } from '@kv/harness';
import { FakeClock } from '@kv/member/testing';
import { expect, it } from 'vitest';
import { CertificateExpiry } from './certificate-expiry.js';

const DAY_MS = 86_400_000;
const START_MS = Date.parse('2030-01-01');

/** The first CA has signed the member's certificate. */
function withAuthorities(...days: readonly number[]): {
  expiry: CertificateExpiry;
  clock: FakeClock;
  lines: string[];
} {
  using folder = temporaryDirectory();
  const authorities = days.map(
    (each, n) =>
      new Authority(folder.path, { name: `ca${n}`, notAfter: new Date(START_MS + each * DAY_MS) }),
  );
  const own = readFileSync(authorities[0]?.issue('own').certFile ?? '', 'utf8');
  const trusted = authorities.map(({ file }) => readFileSync(file, 'utf8')).join('');
  const sources = [
    { name: 'cert', isTrusted: false, read: () => own },
    { name: 'ca', isTrusted: true, read: () => trusted },
  ];
  const clock = new FakeClock();
  clock.wallMs = () => START_MS + clock.monotonicMs();
  const lines: string[] = [];
  const expiry = new CertificateExpiry(sources, clock, {
    enabled: () => true,
    log: (_, message) => void lines.push(message),
  });
  return { expiry, clock, lines };
}

it('warns on each of the last 30 days, and afterwards', async () => {
  const { expiry, clock, lines } = withAuthorities(40);
  expiry.start(DAY_MS / 24);
  await clock.advance(9.9 * DAY_MS);
  expect(lines).toEqual([]);
  await clock.advance(30.5 * DAY_MS);
  expiry.close();
  await clock.advance(2 * DAY_MS);
  expect(lines).toEqual([
    ...Array<string>(30).fill('a certificate expires soon'),
    'a certificate has expired',
  ]);
});

it.each([
  ['a valid CA that may have signed others', [900, 5], 'CN=own CN=ca0 CN=ca1'],
  ['no expired CA beside its successor', [900, -5], 'CN=own CN=ca0'],
  ['an expired CA that has signed the own certificate', [-5, 900], 'CN=own CN=ca0 CN=ca1'],
  ['only the own CA of a large collection', Array<number>(17).fill(5), 'CN=own CN=ca0'],
])('lists %s', (_, days, subjects) => {
  expect(
    withAuthorities(...days)
      .expiry.list()
      .map(({ subject }) => subject)
      .join(' '),
  ).toBe(subjects);
});

it('warns within a minute of a file that was replaced by an expired one', async () => {
  using folder = temporaryDirectory();
  const authority = new Authority(folder.path);
  const { certFile } = authority.issue('own');
  const [clock, lines] = [new FakeClock(START_MS), [] as string[]];
  const source = { name: 'cert', isTrusted: false, read: () => readFileSync(certFile, 'utf8') };
  const expiry = new CertificateExpiry([source], clock, {
    enabled: () => true,
    log: (_, message) => void lines.push(message),
  });
  expiry.start();
  authority.issue('own', { notAfter: new Date(START_MS - DAY_MS) });
  await clock.advance(61_000);
  expiry.close();
  expect(lines).toEqual(['a certificate has expired']);
});
