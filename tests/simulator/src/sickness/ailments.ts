/** The ways in which a member can be half broken. Each begins at once, and lasts until it is cured. */
import { assertNever } from '@kv/wire';
import type { Chance } from '../chance.js';
import type { Fleet } from '../fleet.js';
import type { Machine } from '../machine.js';
import type { Network } from '../network.js';

export const ailments = [
  'slowDisk',
  'stalledDisk',
  'allDisksStalled',
  /** The member and one peer cannot reach each other. For a follower, that peer is the leader. */
  'cutLink',
  /** The member receives from that peer, but cannot send to it. */
  'oneWayLink',
  /** The member reaches its clients, but no peer. */
  'alone',
  'frozen',
] as const;
export type Ailment = (typeof ailments)[number];

export interface AilmentParts {
  readonly chance: Chance;
  readonly network: Network;
  readonly fleet: Fleet;
  readonly note: (text: string) => void;
}

const SLOW_SYNC_MS = 300;

/** Makes a machine sick, and returns the function that cures it. */
export function afflict(ailment: Ailment, machine: Machine, parts: AilmentParts): () => void {
  parts.note(`${machine.name} gets ${ailment}`);
  const cures = begin(ailment, machine, parts);
  return () => {
    parts.note(`${machine.name} is cured of ${ailment}`);
    for (const cure of cures) cure();
  };
}

function begin(ailment: Ailment, machine: Machine, parts: AilmentParts): readonly (() => void)[] {
  const { chance, network, fleet } = parts;
  const cut = (from: Machine, to: Machine): (() => void) => {
    network.cut(from.index, to.index);
    return () => {
      network.join(from.index, to.index);
    };
  };
  const others = fleet.members.filter((other) => other !== machine);
  const leader = others.filter((other) => other === fleet.leader(machine));
  const onePeer = leader.length > 0 ? leader : chance.shuffled(others).slice(0, 1);
  switch (ailment) {
    case 'slowDisk':
      return [machine.hinderSyncs(SLOW_SYNC_MS)];
    case 'stalledDisk':
      return [machine.hinderSyncs(Infinity)];
    case 'allDisksStalled':
      return fleet.members.map((each) => each.hinderSyncs(Infinity));
    case 'cutLink':
      return onePeer.flatMap((peer) => [cut(machine, peer), cut(peer, machine)]);
    case 'oneWayLink':
      return onePeer.map((peer) => cut(machine, peer));
    case 'alone':
      return others.flatMap((peer) => [cut(machine, peer), cut(peer, machine)]);
    case 'frozen':
      machine.pause();
      return [machine.resume.bind(machine)];
    default:
      return assertNever(ailment, 'an ailment has a known kind');
  }
}
