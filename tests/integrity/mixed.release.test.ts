/**
 * Goal: the integrity checks raise no false alarm beside etcd, or in a store that etcd has written. Method: a mixed
 * cluster applies a workload, and its members are then replaced with this release on two storage engines.
 * Promise: checked
 */
import { DAEMON, etcdPath, eventually, need, needs, type Member } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { expectExit, open, rollBack, ROLLED_BACK } from './damaged-cluster.js';

const MIXED = { members: [{}, { program: etcdPath() }, { program: etcdPath() }] };
const SETTINGS = { timeout: 300_000 };

/** Leaves a lease, a user, a role, an empty value, and a compaction at the revision of a deletion. */
async function work(member: Member, name: string): Promise<void> {
  const { client } = member;
  for (const key of ['kept', 'kept', 'deleted']) await client.put(`${name}-${key}`, name);
  await client.put(`${name}-empty`, '');
  const [, lease = ''] = (await member.kvctl('lease', 'grant', '3600')).split(' ');
  await member.kvctl('put', `${name}-leased`, 'x', `--lease=${lease}`);
  await member.kvctl('user', 'add', name, '--no-password');
  await member.kvctl('role', 'add', name);
  await member.kvctl('del', `${name}-deleted`);
  await client.compact();
  await client.put(`${name}-kept`, 'after the compaction');
}

async function expectAgreed(members: readonly Member[]): Promise<void> {
  for (const { clientUrl, process } of members) {
    await eventually(async () => {
      const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
      const valueOf = (name: string) => new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1];
      expect(valueOf('kv_integrity_agreed_index')).toBe(
        valueOf('etcd_server_proposals_applied_total') ?? 'applied',
      );
      expect(valueOf('kv_scrub_last_success_timestamp_seconds')).toMatch(/^[1-9]/);
    });
    expect(process.lines.filter((line) => 'finding' in line)).toEqual([]);
  }
}

describe('with two members of etcd', needs(need.etcd()), () => {
  it(
    'neither notices the checks, and the leader among them exposes an old copy',
    SETTINGS,
    async () => {
      const { cluster, victim, other, third } = await open(MIXED);
      await cluster.lead(victim);
      await victim.client.put('led', 'by this release');
      await cluster.expectAgreement();
      await rollBack(cluster, victim, other);
      victim.launch();
      await expectExit(victim, ROLLED_BACK);
      await third.client.put('after', 'x');
      for (const { process } of [other, third]) {
        expect(JSON.stringify(process.lines)).not.toMatch(
          /kv\/integrity|x-kv-seen|refused a message/,
        );
      }
    },
  );

  it('their stores agree with ours once they run this release', SETTINGS, async () => {
    const { cluster, victim: ours, other, third } = await open(MIXED);
    await work(ours, 'mixed');
    await cluster.expectAgreement();
    for (const member of [other, third, ours]) {
      await member.stop();
      member.program = DAEMON;
      await member.start(
        '--scrub-interval=1s',
        ...(member === other ? ['--storage-engine=leveldb'] : []),
      );
    }
    await expectAgreed(cluster.members);
    await work(ours, 'upgraded');
    await expectAgreed(cluster.members);
  });
});
