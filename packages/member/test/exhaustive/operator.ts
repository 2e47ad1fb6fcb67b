/** What accidents and an operator do to the world. Each of these moves counts towards the bounds. */
import { addedMemberId } from '../../dist/startup/identity.js';
import { canCommit, committing, memberAt, stopped, withMember, without } from './cluster.ts';
import type { Scenario } from './scenarios.ts';
import { ADDRESSES, EMPTY_DISK, isStranger, slotAt, urlOf, withDisk, withSlot } from './world.ts';
import type { Move, World } from './world.ts';

/** Without a backup, this cannot be told from a first start. */
const ALL_LOST = { gap: 'all data are lost' };

export function* faultMoves(scenario: Scenario, world: World): Iterable<Move> {
  for (const at of ADDRESSES) {
    for (const move of accidents(scenario, world, at)) yield { ...move, at };
    if (!canCommit(world)) continue;
    for (const move of commands(scenario, world, at)) yield { ...move, at };
  }
  yield { label: 'all crash', fault: 'crash', to: ADDRESSES.reduce(stopped, world) };
  if (scenario.setting.isRunning) {
    const to = scenario.setting.hasBackup ? ADDRESSES.reduce(wiping, world) : ALL_LOST;
    yield { label: 'all are wiped', fault: 'wipeAll', to };
  }
}

function wiping(world: World, at: number): World {
  return withSlot(stopped(world, at), at, {
    disk: EMPTY_DISK,
    serial: slotAt(world, at).serial + 1,
  });
}

function* accidents({ setting, start }: Scenario, world: World, at: number): Iterable<Move> {
  const slot = slotAt(world, at);
  const down = stopped(world, at);
  if (slot.process !== undefined) yield { label: `${at} crashes`, fault: 'crash', to: down };
  if (isStranger(slot)) return;
  const wiped = wiping(world, at);
  const isLast =
    world.raft.used.length > 0 && wiped.slots.every(({ disk }) => disk.log === undefined);
  const looksNew = isLast && !setting.hasBackup;
  yield {
    label: `${at} is wiped`,
    fault: 'wipe',
    to: looksNew ? ALL_LOST : wiped,
  };
  if (!setting.isRunning) return;
  if (slot.disk.isSpent === true) {
    yield {
      label: `${at} is deployed anew`,
      fault: 'redeploy',
      to: withDisk(down, at, { isSpent: undefined }),
    };
  }
  // The other accidents are those of a cluster that has its full size.
  if (setting.formed === 'grown') return;
  for (const role of ['otherName', 'otherToken', 'otherJoin'] as const) {
    const label = `${at} is reused for another cluster (${role})`;
    yield { label, fault: 'stranger', to: withSlot(wiped, at, { role }) };
  }
  const old = withSlot(down, at, { disk: { ...slotAt(start, at).disk, isOld: true } });
  yield { label: `${at} is rolled back`, fault: 'rollback', to: old };
  if (!setting.autopilot) return;
  if (slot.disk.log !== undefined && slot.disk.damage === undefined) {
    for (const damage of ['store', 'log'] as const) {
      yield {
        label: `the ${damage} of ${at} is damaged`,
        fault: 'damage',
        to: withDisk(down, at, { damage }),
      };
    }
  }
  if (slot.process === undefined) {
    yield {
      label: `the disk of ${at} fills`,
      fault: 'fullDisk',
      to: withDisk(world, at, { isFull: true }),
    };
  }
}

function* commands({ setting }: Scenario, world: World, at: number): Iterable<Move> {
  const { committed } = world.raft;
  const member = memberAt(committed, at);
  if (member !== undefined) {
    if (committed.members.length === 1) return;
    const to = committing(world, without(committed, member.id));
    yield { label: `the operator removes the member at ${at}`, fault: 'remove', to };
    return;
  }
  const id = addedMemberId([urlOf(at)], 100 + committed.removed.length);
  const added = committing(world, withMember(committed, id, at, false));
  yield { label: `the operator adds a member at ${at}`, fault: 'add', to: added };
  if (setting.resizes || isStranger(slotAt(world, at))) return;
  const to = withSlot(stopped(added, at), at, { role: 'added' });
  yield {
    label: `the operator adds a member at ${at}, and gives it the printed flags`,
    fault: 'add',
    to,
  };
}
