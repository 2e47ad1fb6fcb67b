/**
 * Goal: a cluster repairs a wiped member during or after a rolling upgrade, as soon as every member supports repairs, and loses no
 * acknowledged write. Method: three daemons of a release under load, which are replaced one by one.
 * Promise: upgradable, repaired
 */
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cluster, type ClusterMember } from '../old/cluster-process.js';
import { stop } from '../integrity/damaged-cluster.js';
import { releasedDaemon } from '../old/released-version.js';
import { wipe } from './accidents.js';
import { awaitRepairFeature, Load, survive } from './loaded-cluster.js';

const withoutRepairs = await releasedDaemon('9daeec9');
const withRepairs = await releasedDaemon('63897ade');
const SETTINGS = { timeout: 900_000 };

async function open(release: string | undefined, ...args: readonly string[]) {
  const cluster = await Cluster.open([release, release, release], args);
  onTestFinished(() => cluster.close());
  const [a, b, c] = cluster.members;
  if (a === undefined || b === undefined || c === undefined) throw new Error('there are three');
  return { cluster, a, b, c, load: await Load.start(cluster, 500) };
}

async function upgrade(member: ClusterMember, load: Load): Promise<void> {
  await stop(member);
  member.program = undefined;
  member.start();
  await member.process.line('ready to serve client requests');
  const before = load.acknowledged;
  await vi.waitFor(
    () => {
      expect(load.acknowledged).toBeGreaterThan(before + 10);
    },
    { timeout: 120_000 },
  );
}

async function awaitRepairs({ members }: Cluster): Promise<void> {
  for (const { clientUrl } of members) await awaitRepairFeature(`--endpoints=${clientUrl}`);
}

it.skipIf(withRepairs === undefined)(
  'from 0.3.0, either release repairs a member of the other',
  SETTINGS,
  async () => {
    const { cluster, a, b, c, load } = await open(withRepairs, '--autopilot');
    await awaitRepairs(cluster);
    await upgrade(a, load);
    // Whichever of the others leads, it runs the old release.
    await cluster.lead(b);
    await survive(cluster, a, wipe);
    await upgrade(b, load);
    // Now both of the others run the new release.
    await cluster.lead(a);
    await survive(cluster, c, wipe);
    await upgrade(c, load);
    await load.expectNothingLost();
    const errors = cluster.members.flatMap(({ process }) =>
      process.lines.filter(({ finding }) => finding !== undefined),
    );
    expect(errors).toEqual([]);
  },
);

it.skipIf(withoutRepairs === undefined)(
  'from 0.2.0, a member is repaired once the last one is upgraded',
  SETTINGS,
  async () => {
    const { cluster, a, load } = await open(withoutRepairs);
    for (const member of cluster.members) {
      // The old release lacks the flag, so it comes with the upgrade, as it does in the systemd unit.
      member.env = { ETCD_AUTOPILOT: 'true' };
      await upgrade(member, load);
    }
    await awaitRepairs(cluster);
    await survive(cluster, a, wipe);
    await load.expectNothingLost();
  },
);
