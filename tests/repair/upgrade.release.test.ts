/**
 * Goal: a cluster repairs a wiped member during a rolling upgrade, and loses no
 * acknowledged write. Method: three daemons of the previous release under load, which are replaced one by one.
 * Promise: upgradable, repaired
 */
import { Cluster, DAEMON, need, needs, releasePath, type Member } from '@kv/harness';
import { expect, it, onTestFinished, vi } from 'vitest';
import { wipe } from './accidents.js';
import { awaitRepairFeature, Load, survive } from './loaded-cluster.js';

const SETTINGS = { timeout: 900_000 };

async function open(...args: readonly string[]) {
  const cluster = await Cluster.start({ program: releasePath(), args });
  onTestFinished(() => cluster.close());
  const [a, b, c] = cluster.three;
  return { cluster, a, b, c, load: await Load.start(cluster, 500) };
}

async function upgrade(member: Member, load: Load): Promise<void> {
  await member.stop();
  member.program = DAEMON;
  await member.start();
  const before = load.acknowledged;
  await vi.waitFor(
    () => {
      expect(load.acknowledged).toBeGreaterThan(before + 10);
    },
    { timeout: 120_000 },
  );
}

async function awaitRepairs({ members }: Cluster): Promise<void> {
  for (const member of members) await awaitRepairFeature(member);
}

it(
  'during an upgrade, either release repairs a member of the other',
  { ...needs(need.release()), ...SETTINGS },
  async () => {
    const { cluster, a, b, c, load } = await open('--autopilot');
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
