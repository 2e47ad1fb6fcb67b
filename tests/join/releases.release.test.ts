/**
 * Goal: `--join` works against clusters of etcd 3.5 to 3.7 and of release 0.2.0. Method: one real process of each, with users,
 * is joined by two members of ours. A release that is not installed is skipped.
 */
import { it, expect } from 'vitest';
import { hasRelease, programOf } from '../migration/releases.js';
import { releasedDaemon } from '../old/released-version.js';
import { READY, Site, refusalOf } from './site.js';

const TEST_MS = 600_000;

async function joinClusterOf(program: string): Promise<void> {
  await using site = new Site();
  const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
  const flags = [`--initial-cluster=a=${a.peerUrl}`, '--bcrypt-cost=4'];
  await site.start(a, flags, { program }).line(READY);
  await site.kvctl(a, 'put', 'greeting', 'hello');
  await site.kvctl(a, 'user', 'add', 'root:open-sesame');
  await site.kvctl(a, 'user', 'grant-role', 'root', 'root');
  await site.kvctl(a, 'auth', 'enable');
  site.kvctlArgs = ['--user=root:open-sesame'];

  const viaA = [`--join=${a.clientUrl}`];
  const env = { ETCD_JOIN_USER: 'root', ETCD_JOIN_PASSWORD: 'open-sesame' };
  expect(await refusalOf(site.start(b, viaA))).toContain('needs a user with the role root');
  expect(await refusalOf(site.start(b, [`--join=${a.peerUrl}`], { env }))).toContain(
    'is a peer URL',
  );
  await site.expectVoters(a, 'a');

  const joiners = [site.start(b, viaA, { env }), site.start(c, viaA, { env })];
  await Promise.all(joiners.map((process) => process.line(READY)));
  await site.expectVoters(a, 'a', 'b', 'c');
  await site.kvctl(b, 'put', 'reply', 'welcome');
  expect(await site.kvctl(c, 'get', 'greeting')).toContain('hello');
  expect(await site.kvctl(a, 'get', 'reply')).toContain('welcome');
}

for (const release of ['3.5.17', '3.5.37', '3.6.18', '3.7.1']) {
  it.skipIf(!hasRelease(release))(`joins etcd ${release}`, { timeout: TEST_MS }, async () => {
    await joinClusterOf(programOf(release, 'etcd'));
  });
}

it('joins release 0.2.0', { timeout: TEST_MS }, async ({ skip }) => {
  await joinClusterOf((await releasedDaemon('9daeec9')) ?? skip('the release cannot be built'));
});
