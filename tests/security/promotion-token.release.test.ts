/**
 * Goal: with access control on, root promotes a learner through a follower of another kind or release, and our leader's peer port promotes
 * nobody without a token. Method: real processes, managed with the real `etcdctl`.
 */
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { reference } from '../old/cluster-process.js';
import { eventually, MixedCluster, ROOT_PASSWORD } from '../migration/mixed-cluster.js';
import { releasedDaemon } from '../old/released-version.js';

const FLAGS = ['--bcrypt-cost=4', '--strict-reconfig-check=false'];
const programs = { etcd: reference, ours: undefined, '0.2.0': await releasedDaemon('9daeec9') };

it.concurrent.for([
  { leads: 'etcd', follows: 'ours' },
  { leads: 'ours', follows: 'etcd' },
  { leads: 'ours', follows: '0.2.0' },
] as const)(
  'a leader of $leads promotes for a follower of $follows',
  { timeout: 300_000 },
  async ({ leads, follows }, { skip }) => {
    const etcdctl = join(dirname(reference ?? ''), 'etcdctl');
    skip(reference === undefined || (follows === '0.2.0' && programs[follows] === undefined));
    await using cluster = new MixedCluster({ path: programs[leads], flags: FLAGS }, etcdctl);
    const leader = await cluster.found('a');
    await leader.ctl('user', 'add', `root:${ROOT_PASSWORD}`);
    await leader.ctl('user', 'grant-role', 'root', 'root');
    await leader.ctl('auth', 'enable');
    const follower = await cluster.addLearner('b', leader, {
      path: programs[follows],
      flags: FLAGS,
    });
    await cluster.promote(follower, leader);
    const learner = await cluster.addLearner('c', leader);
    await cluster.lead(leader, follower);

    const row = await eventually(() => cluster.rowOf(learner, leader));
    const id = BigInt(`0x${row?.split(', ')[0] ?? ''}`);
    const forged = await fetch(`${leader.peerUrl}/members/promote/${id}`, { method: 'POST' });
    expect(forged.status).toBe(leads === 'ours' ? 401 : 500);
    expect(await eventually(() => cluster.rowOf(learner, leader))).toMatch(/true$/);

    await cluster.promote(learner, follower);
    expect(await eventually(() => cluster.rowOf(learner, leader))).toMatch(/false$/);
  },
);
