/**
 * Goal: the passwords that etcd 3.4 has left in the log as plain text work on every member.
 * Method: the real programs, with etcd 3.5 as the leader that sends those entries.
 * Promise: migratable
 */
import { Cluster, eventually, need, needs, type Member } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { History } from './history.js';
import { clusterVersion, startEtcd } from './steps.js';

const OPTIONS = { members: 1, args: ['--strict-reconfig-check=false', '--bcrypt-cost=4'] };

/** Leaves the member stopped. */
async function writeWithOldEtcd(member: Member, history: History): Promise<void> {
  await startEtcd(member, '3.4');
  await history.begin([member]);
  await history.write([member], 20);
  await member.stop();
}

describe('the users of etcd 3.4', { ...needs(need.etcd('3.4')), timeout: 300_000 }, () => {
  it('log in at a member that gets the log from etcd 3.5', needs(need.etcd('3.5.17')), async () => {
    await using cluster = await Cluster.create(OPTIONS);
    using history = new History(1);
    const etcd = cluster.member(0);
    await writeWithOldEtcd(etcd, history);
    await startEtcd(etcd, '3.5.17');
    await eventually(async () => {
      expect(await clusterVersion(etcd)).toBe('3.5.0');
    });
    const ours = await cluster.add({ credentials: etcd.credentials });
    expect(ours.process.stderr).not.toContain('applied snapshot');
    expect(await history.stateOf(ours)).toEqual(await history.stateOf(etcd));
  });
});
