/**
 * Goal: `--join` works against clusters of etcd 3.5 to 3.7 and of our previous release. Method: one real process of each, with users,
 * is joined by two members of ours. A release that is not installed is skipped.
 */
import { Cluster, etcdPath, need, needs, READY, releasePath } from '@kv/harness';
import { it, expect } from 'vitest';
import { expectVoters } from './member-list.js';

const TEST_MS = 600_000;

async function joinClusterOf(program: string): Promise<void> {
  await using cluster = await Cluster.start({ members: [{ program, args: ['--bcrypt-cost=4'] }] });
  const [a, b, c] = [cluster.member(0), await cluster.prepare(), await cluster.prepare()];
  await a.kvctl('put', 'greeting', 'hello');
  await cluster.enableAuthentication([{ name: 'root', password: 'open-sesame' }]);

  const viaA = [`--join=${a.clientUrl}`];
  expect(await b.launch(...viaA).refusal()).toContain('needs a user with the role root');
  for (const joiner of [b, c])
    joiner.env = { ETCD_JOIN_USER: 'root', ETCD_JOIN_PASSWORD: 'open-sesame' };
  expect(await b.launch(`--join=${a.peerUrl}`).refusal()).toContain('is a peer URL');
  await expectVoters(a, 'a');

  const joiners = [b.launch(...viaA), c.launch(...viaA)];
  await Promise.all(joiners.map((process) => process.line(READY)));
  await expectVoters(a, 'a', 'b', 'c');
  await b.kvctl('put', 'reply', 'welcome');
  expect(await c.kvctl('get', 'greeting')).toContain('hello');
  expect(await a.kvctl('get', 'reply')).toContain('welcome');
}

for (const release of ['3.5.17', '3.5.37', '3.6.18', '3.7.1']) {
  it(`joins etcd ${release}`, { ...needs(need.etcd(release)), timeout: TEST_MS }, async () => {
    await joinClusterOf(etcdPath('etcd', release));
  });
}

it('joins our previous release', { ...needs(need.release()), timeout: TEST_MS }, async () => {
  await joinClusterOf(releasePath());
});
