/** The last phase of some simulations with `--autopilot`: a majority of the disks is damaged at once, and nothing may be discarded. */
import type { Chance } from './chance.js';
import type { LogChecker } from './checkers/log-checker.js';
import { alterValue, flipInLog, flipInRecord, flipInRow } from './damaged-files.js';
import type { DiskDamage } from './disk-damage.js';
import type { Fleet } from './fleet.js';
import type { Machine } from './machine.js';
import type { Repairs } from './repairs.js';
import type { Timeline } from './timeline.js';
import { promised } from './violation.js';

/** Long enough for the scrub to find a flipped bit, and for the leader to hear of it. Until then, that member counts as healthy. */
const FIND_MS = 10_000;
/** Long enough for a whole repair. */
const WATCH_MS = 20_000;

export interface DamagedMajorityParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly fleet: Fleet;
  readonly log: LogChecker;
  readonly damage: DiskDamage;
  readonly repairs: Repairs;
}

/** Call it when the cluster is whole and idle. Resolves with false if some damage could not be done, so that nothing was checked. */
export async function damageMajority(parts: DamagedMajorityParts): Promise<boolean> {
  const { timeline, chance, fleet, log, damage, repairs } = parts;
  // Half of an even number is enough, because the others are then no majority either.
  const victims = chance.shuffled(fleet.members).slice(0, Math.ceil(fleet.members.length / 2));
  const [first, ...others] = victims;
  if (first === undefined || !log.features.canRepair) return false;
  const before = { setAside: repairs.counts.setAside, membership: log.membership.newestIndex };
  for (const machine of others) machine.kill('it is to be damaged');
  const kind = chance.pick(['storeFlip', 'alteration', 'absent'] as const);
  if (kind === 'storeFlip') {
    damage.begin(first, kind, flipInRecord(first, chance));
    await timeline.run(timeline.nowMs + FIND_MS);
  } else {
    first.kill('it is to be damaged');
    if (kind === 'alteration') damage.begin(first, kind, alterValue(first, chance));
    else makeAbsent(first, parts);
  }
  for (const machine of others) makeAbsent(machine, parts);
  fleet.revive();
  const isDamaged = (): boolean => victims.every((machine) => machine.damage !== undefined);
  await timeline.run(timeline.nowMs + WATCH_MS, () => !isDamaged());
  if (!isDamaged()) return false;
  promised(repairs.counts.setAside === before.setAside, 'durability', () => {
    return 'a member discards its data although a majority is damaged';
  });
  promised(log.membership.newestIndex === before.membership, 'membership', () => {
    return 'the membership changes although a majority is damaged';
  });
  // The altered member keeps running, so the cluster has a quorum that can raise the alarm.
  promised(kind !== 'alteration' || log.model.isCorrupt, 'state-hash', () => {
    return 'no majority agrees, but the CORRUPT alarm is not raised';
  });
  return true;
}

/** Damages a stopped member so that it cannot start. */
function makeAbsent(machine: Machine, { chance, damage }: DamagedMajorityParts): void {
  const dice = chance.below(3);
  if (dice === 0) damage.wipe(machine);
  else if (dice === 1) damage.begin(machine, 'logFlip', flipInLog(machine, chance));
  else damage.begin(machine, 'storeFlip', flipInRow(machine, chance, ['a bit of the state row']));
}
