/**
 * Goal: with access control on, root promotes a learner through a follower of another kind or release, and our leader's peer port promotes
 * nobody without a token. Method: real processes, managed with the real `etcdctl`.
 */
import { Cluster, DAEMON, etcdPath, eventually, need, needs, releasePath } from '@kv/harness';
import { expect, it } from 'vitest';
import { addLearner, promote, ROOT_USER, rowOf } from '../migration/etcdctl.js';

const FLAGS = ['--bcrypt-cost=4', '--strict-reconfig-check=false'];
const programs = { etcd: etcdPath(), ours: DAEMON, 'the previous release': releasePath() };

it.concurrent.for([
  { leads: 'etcd', follows: 'ours' },
  { leads: 'ours', follows: 'etcd' },
  { leads: 'ours', follows: 'the previous release' },
] as const)(
  'a leader of $leads promotes for a follower of $follows',
  { ...needs(need.etcd()), timeout: 300_000 },
  async ({ leads, follows }, { skip }) => {
    const missing = follows === 'the previous release' ? need.release() : undefined;
    if (missing !== undefined) skip(missing);
    await using cluster = await Cluster.start({
      members: 1,
      program: programs[leads],
      args: FLAGS,
      users: [ROOT_USER],
    });
    const leader = cluster.member(0);
    const follower = await addLearner(cluster, leader, { program: programs[follows] });
    await promote(follower, leader);
    const learner = await addLearner(cluster, leader);
    await cluster.lead(leader);

    const row = await eventually(() => rowOf(learner, leader));
    const id = BigInt(`0x${row?.split(', ')[0] ?? ''}`);
    const forged = await fetch(`${leader.peerUrl}/members/promote/${id}`, { method: 'POST' });
    expect(forged.status).toBe(leads === 'ours' ? 401 : 500);
    expect(await eventually(() => rowOf(learner, leader))).toMatch(/true$/);

    await promote(learner, follower);
    expect(await eventually(() => rowOf(learner, leader))).toMatch(/false$/);
  },
);
