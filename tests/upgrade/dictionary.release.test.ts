/**
 * Goal: a cluster that release 0.3.0 ran with `--compression` keeps its way back until the operator asks for the dictionary. From then on
 * that release refuses the data and changes nothing, and a backup without compression still leads back to it. Method: real processes.
 * Promise: upgradable
 */
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, vi } from 'vitest';
import { Cluster, type ClusterMember } from '../old/cluster-process.js';
import { releasedDaemon } from '../old/released-version.js';

const released = await releasedDaemon('63897ade');
const READY = 'ready to serve client requests';
const WAIT = { timeout: 120_000, interval: 100 };
const FLAGS = ['--compression', '--snapshot-count=200', '--snapshot-catchup-entries=100'];
const POD = `k8s\0${'"f:terminationMessagePath":{},"f:terminationMessagePolicy":{},'.repeat(10)}`;
/** The offset of `user_version` in an SQLite header. The store keeps its data format there. */
const USER_VERSION_AT = 60;

const run = promisify(execFile);
const KVCTL = fileURLToPath(new URL('../../apps/etcdctl/dist/main.js', import.meta.url));
const kvctl = ({ clientUrl }: ClusterMember, ...args: readonly string[]) =>
  run(process.execPath, [
    KVCTL,
    `--endpoints=${clientUrl}`,
    '--dial-timeout=60s',
    '--command-timeout=60s',
    ...args,
  ]);

const databaseOf = ({ dataDir }: ClusterMember): Buffer =>
  readFileSync(join(dataDir, 'member', 'snap', 'db'));

async function stop({ process }: ClusterMember): Promise<void> {
  process.kill('SIGTERM');
  await process.exit;
}

async function restartAs(member: ClusterMember, program: string | undefined): Promise<void> {
  await stop(member);
  member.program = program;
  member.start();
  await member.process.line(READY);
}

async function catchUpBySnapshot(
  cluster: Cluster,
  member: ClusterMember,
  leader: ClusterMember,
): Promise<void> {
  await cluster.lead(leader);
  // The leader keeps its whole log for a member until it has heard that the member takes snapshots.
  await vi.waitFor(() => member.client.put('connected', POD), WAIT);
  await cluster.miss(member, leader, POD, 1500);
  await member.process.line('received and saved database snapshot');
  await cluster.expectAgreement();
}

it.skipIf(released === undefined)(
  'uses the dictionary only when asked after an upgrade, and then keeps release 0.3.0 away from the data',
  { timeout: 900_000 },
  async () => {
    const cluster = await Cluster.open([undefined, undefined, released], FLAGS);
    try {
      const [a, b, c] = cluster.members;
      if (!a || !b || !c || released === undefined) throw new Error('there are three');
      for (const { process } of cluster.members) {
        const raised = await process.line('raised the data format of the store');
        expect(raised['data-format']).toBe(4);
      }
      await catchUpBySnapshot(cluster, c, a);

      await restartAs(c, undefined);
      await vi.waitFor(() => a.client.put('upgraded', POD), WAIT);
      await cluster.expectAgreement();
      await restartAs(c, released);
      expect(await vi.waitFor(() => c.client.get('upgraded'), WAIT)).toBe(POD);
      await restartAs(c, undefined);

      await vi.waitFor(() => kvctl(a, 'feature', 'disable', 'compression'), WAIT);
      await vi.waitFor(() => kvctl(a, 'feature', 'enable', 'compression'), WAIT);
      await vi.waitUntil(() => a.process.lines.some((line) => line['data-format'] === 5), WAIT);
      // A member that has recently sent a snapshot keeps its log for the receiver, and would need to send none now.
      await restartAs(a, undefined);
      await catchUpBySnapshot(cluster, c, a);
      await vi.waitFor(() => kvctl(a, 'feature', 'disable', 'compression'), WAIT);

      await stop(c);
      const before = databaseOf(c);
      expect(before.readUInt32BE(USER_VERSION_AT)).toBe(5);
      c.program = released;
      c.start();
      expect((await c.process.exit).code).toBe(1);
      await vi.waitFor(() => {
        expect(JSON.stringify(c.process.lines)).toContain('Start release 0.4.0 or newer');
      }, WAIT);
      expect(databaseOf(c).equals(before)).toBe(true);
      c.program = undefined;
      c.start();
      await c.process.line(READY);
      await cluster.expectAgreement();

      const snapshot = join(dirname(a.dataDir), 'snapshot.db');
      await kvctl(a, 'snapshot', 'save', snapshot);
      for (const member of cluster.members) await member.kill();
      for (const member of cluster.members) {
        rmSync(member.dataDir, { recursive: true });
        const kvutl = join(dirname(released), 'kvutl');
        await run(kvutl, ['snapshot', 'restore', snapshot, ...member.identityArgs]);
        member.program = released;
      }
      for (const member of cluster.members) member.start();
      await b.process.line(READY);
      expect(await vi.waitFor(() => b.client.get('k0'), WAIT)).toBe(POD);
    } finally {
      await cluster.close();
    }
  },
);
