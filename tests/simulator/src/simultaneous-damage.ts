/** The last phase of some simulations: more voters than the cluster can spare find damage at the same moment, and a quorum must stay. */
import { flipInRecord } from './damaged-files.js';
import type { DamagedMajorityParts } from './damaged-majority.js';
import { CALM_NETWORK, type Network } from './network.js';
import { promised } from './violation.js';

/** Long enough for a restarted cluster to replay its logs and elect a leader. */
const START_MS = 4000;
/** Long enough for several passes of the scrub, and for a member to stop. */
const WATCH_MS = 12_000;

export interface SimultaneousDamageParts extends Omit<DamagedMajorityParts, 'log' | 'repairs'> {
  readonly network: Network;
}

/** Call it when the cluster is whole and idle, and has no `--autopilot`, which would bring the members back that stop. */
export async function damageSimultaneously(parts: SimultaneousDamageParts): Promise<void> {
  const { timeline, chance, fleet, damage, network } = parts;
  const { voters } = fleet;
  const spare = Math.floor((voters.length - 1) / 2);
  // The simulated scrubs are too frequent to be staggered, so they run in step after a common outage.
  for (const machine of voters) machine.kill('the whole cluster goes down');
  fleet.revive();
  await timeline.run(timeline.nowMs + START_MS);
  network.conditions = { ...CALM_NETWORK, delayMs: [1, 60], loss: chance.pick([0, 0.1, 0.3]) };
  const before = damage.stoppedAsSpare;
  for (const machine of chance.shuffled(voters).slice(0, spare + 1)) {
    damage.begin(machine, 'storeFlip', flipInRecord(machine, chance));
  }
  await timeline.run(timeline.nowMs + WATCH_MS);
  const stopped = damage.stoppedAsSpare - before;
  promised(stopped <= spare, 'member-ended', () => {
    return `${stopped} of ${voters.length} voters stop for damage, each as if the cluster could spare it`;
  });
}
