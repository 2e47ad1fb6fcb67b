/**
 * Goal: a cluster that release 0.3.0 ran with `--compression` keeps its way back until the operator asks for the dictionary. From then on
 * that release refuses the data and changes nothing, and a backup without compression still leads back to it. Method: real processes.
 * Promise: upgradable
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, DAEMON, need, needs, releasePath, succeed, type Member } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { fallBehind } from '../replication/fall-behind.js';

const RELEASE = '63897ade';
const released = releasePath('etcd', RELEASE);
const WAIT = { timeout: 120_000, interval: 100 };
const FLAGS = ['--compression', '--snapshot-count=200', '--snapshot-catchup-entries=100'];
const POD = `k8s\0${'"f:terminationMessagePath":{},"f:terminationMessagePolicy":{},'.repeat(10)}`;
/** The offset of `user_version` in an SQLite header. The store keeps its data format there. */
const USER_VERSION_AT = 60;

const databaseOf = ({ dataDir }: Member): Buffer =>
  readFileSync(join(dataDir, 'member', 'snap', 'db'));

async function restartAs(member: Member, program: string): Promise<void> {
  await member.stop();
  member.program = program;
  await member.start();
}

async function catchUpBySnapshot(cluster: Cluster, member: Member, leader: Member): Promise<void> {
  await cluster.lead(leader);
  // The leader keeps its whole log for a member until it has heard that the member takes snapshots.
  await vi.waitFor(() => member.client.put('connected', POD), WAIT);
  await fallBehind(cluster, member, leader, POD, 1500);
  await member.process.line('received and saved database snapshot');
  await cluster.expectAgreement();
}

it(
  'uses the dictionary only when asked after an upgrade, and then keeps release 0.3.0 away from the data',
  { ...needs(need.release(RELEASE)), timeout: 900_000 },
  async () => {
    await using cluster = await Cluster.start({
      members: [{}, {}, { program: released }],
      args: FLAGS,
    });
    const [a, b, c] = cluster.three;
    for (const { process } of cluster.members) {
      const raised = await process.line('raised the data format of the store');
      expect(raised['data-format']).toBe(4);
    }
    await catchUpBySnapshot(cluster, c, a);

    await restartAs(c, DAEMON);
    await vi.waitFor(() => a.client.put('upgraded', POD), WAIT);
    await cluster.expectAgreement();
    await restartAs(c, released);
    expect(await vi.waitFor(() => c.client.get('upgraded'), WAIT)).toBe(POD);
    await restartAs(c, DAEMON);

    await vi.waitFor(() => a.kvctl('feature', 'disable', 'compression'), WAIT);
    await vi.waitFor(() => a.kvctl('feature', 'enable', 'compression'), WAIT);
    await vi.waitUntil(() => a.process.lines.some((line) => line['data-format'] === 5), WAIT);
    // A member that has recently sent a snapshot keeps its log for the receiver, and would need to send none now.
    await restartAs(a, DAEMON);
    await catchUpBySnapshot(cluster, c, a);
    await vi.waitFor(() => a.kvctl('feature', 'disable', 'compression'), WAIT);

    await c.stop();
    const before = databaseOf(c);
    expect(before.readUInt32BE(USER_VERSION_AT)).toBe(5);
    c.program = released;
    c.launch();
    expect((await c.process.exit).code).toBe(1);
    await vi.waitFor(() => {
      expect(JSON.stringify(c.process.lines)).toContain('Start release 0.4.0 or newer');
    }, WAIT);
    expect(databaseOf(c).equals(before)).toBe(true);
    c.program = DAEMON;
    await c.start();
    await cluster.expectAgreement();

    const snapshot = cluster.path('snapshot.db');
    await a.kvctl('snapshot', 'save', snapshot);
    for (const member of cluster.members) await member.kill();
    for (const member of cluster.members) {
      member.deleteData();
      await succeed(releasePath('kvutl', RELEASE), [
        'snapshot',
        'restore',
        snapshot,
        ...member.identityArgs,
      ]);
      member.program = released;
    }
    for (const member of cluster.members) member.launch();
    await b.ready();
    expect(await vi.waitFor(() => b.client.get('k0'), WAIT)).toBe(POD);
  },
);
