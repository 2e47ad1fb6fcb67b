/**
 * Goal: the integrity checks raise no false alarm beside etcd and release 0.2.0, or in a store that either has written. Method: three
 * different programs apply a workload, and are then replaced with this release on two storage engines.
 * Promise: checked
 */
import { describe, expect, it } from 'vitest';
import { reference, type ClusterMember } from '../old/cluster-process.js';
import { eventually, succeed } from '../doctor/patient.js';
import { releasedDaemon } from '../old/released-version.js';
import { expectExit, open, rollBack, ROLLED_BACK, stop } from './damaged-cluster.js';

const released = await releasedDaemon('9daeec9');
const SETTINGS = { timeout: 300_000 };

/** Leaves a lease, a user, a role, an empty value, and a compaction at the revision of a deletion. */
async function work({ clientUrl, client }: ClusterMember, name: string): Promise<void> {
  const kvctl = `kvctl --endpoints=${clientUrl}`;
  for (const key of ['kept', 'kept', 'deleted']) await client.put(`${name}-${key}`, name);
  await client.put(`${name}-empty`, '');
  const [, lease = ''] = (await succeed(`${kvctl} lease grant 3600`)).split(' ');
  await succeed(`${kvctl} put ${name}-leased x --lease=${lease}`);
  await succeed(`${kvctl} user add ${name} --no-password && ${kvctl} role add ${name}`);
  await succeed(`${kvctl} del ${name}-deleted`);
  await client.compact();
  await client.put(`${name}-kept`, 'after the compaction');
}

async function expectAgreed(members: readonly ClusterMember[]): Promise<void> {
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

describe.skipIf(reference === undefined || released === undefined)(
  'with etcd and release 0.2.0',
  () => {
    it(
      'neither notices the checks, and the leader among them exposes an old copy',
      SETTINGS,
      async () => {
        const { cluster, victim, other, third } = await open([undefined, reference, released]);
        await cluster.lead(victim);
        await victim.client.put('led', 'by this release');
        await cluster.expectAgreement();
        await rollBack(cluster, victim, other);
        victim.start();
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
      const { cluster, victim: ours, other, third } = await open([undefined, reference, released]);
      await work(ours, 'mixed');
      await cluster.expectAgreement();
      for (const member of [other, third, ours]) {
        await stop(member);
        member.program = undefined;
        member.start(
          '--scrub-interval=1s',
          ...(member === other ? ['--storage-engine=leveldb'] : []),
        );
        await member.process.line('ready to serve client requests');
      }
      await expectAgreed(cluster.members);
      await work(ours, 'upgraded');
      await expectAgreed(cluster.members);
    });
  },
);
