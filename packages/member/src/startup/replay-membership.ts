/**
 * Computes the members that result from log entries which the store has already applied.
 *
 * The log does not say whether a learner was refused as one too many, because that limit is a flag, which may have had another value at the
 * time. A learner was therefore accepted only if the store knows its ID. A refused ID can also be added again, since IDs
 * repeat within a second. The attempt that succeeded is then the one that leads to the stored members.
 */
import { bufferOver } from '@kv/base';
import type { ConfChange, ConfState, Entry } from '@kv/raft';
import { decodeConfChange } from '@kv/raft/codec';
import type { MemberId } from '../ports/ids.js';
import { memberToJson } from '../ports/member-record.js';
import type { Command } from '../requests/command.js';
import { decodeCommand } from '../requests/entry-codec.js';
import { contextOf, Membership, type Roster, type WriteBuckets } from '../state/membership.js';

const UNSTORED: WriteBuckets = () => ({ put: () => undefined, delete: () => undefined });

/** Bounds the search if no choice matches, as in a store from etcd. Reaching it takes a dozen IDs that were each added repeatedly. */
const TRIES_MAX = 4096;

/** An entry that concerns the members. */
type Step = ConfChange | Extract<Command, { type: 'memberAttributesSet' }>;

/** `recorded` is the store's `confState` row. */
export function replayMembership(
  base: Roster,
  entries: readonly Entry[],
  stored: Membership,
  recorded: ConfState,
): Roster {
  const steps = entries.flatMap(stepsOf);
  const known = new Set([
    ...stored.members().map(({ id }) => id),
    ...stored.removedIds(),
    ...recorded.voters,
    ...recorded.learners,
  ]);
  const attempts = new Map<MemberId, ConfChange[]>();
  for (const step of steps) {
    const isAddition =
      step.type === 'addLearnerNode' || (step.type === 'addNode' && !contextOf(step).isPromotion);
    if (isAddition && known.has(step.nodeId))
      attempts.set(step.nodeId, [...(attempts.get(step.nodeId) ?? []), step]);
  }
  let best = { roster: base, distance: Infinity };
  let tries = 0;
  for (const accepted of oneOfEach([...attempts.values()])) {
    const roster = replay(base, steps, new Set(accepted));
    const distance = distanceOf(roster, stored);
    if (distance < best.distance) best = { roster, distance };
    if (distance === 0 || ++tries === TRIES_MAX) break;
  }
  return best.roster;
}

/** Yields every way to choose one item of each list, beginning with all the first ones. */
function* oneOfEach<T>([first, ...rest]: readonly (readonly T[])[]): Generator<readonly T[], void> {
  if (first === undefined) yield [];
  else for (const others of oneOfEach(rest)) for (const item of first) yield [item, ...others];
}

function stepsOf({ type, data }: Entry): Step[] {
  if (type === 'confChange') return [decodeConfChange(data)];
  if (type !== 'normal' || data.length === 0) return [];
  const command = decodeCommand(bufferOver(data));
  return command.type === 'memberAttributesSet' ? [command] : [];
}

/** A learner that is not among `accepted` counts as one too many. */
function replay(base: Roster, steps: readonly Step[], accepted: ReadonlySet<ConfChange>): Roster {
  // With a limit of 0, `check` reports every added learner as one too many.
  const membership = new Membership(0);
  membership.replace(base, UNSTORED);
  for (const step of steps) {
    if (step.type === 'memberAttributesSet') {
      membership.setAttributes(step.memberId, step.name, step.clientUrls, UNSTORED);
      continue;
    }
    const context = contextOf(step);
    const problem = membership.check(step.type, step.nodeId, context);
    if (problem === undefined || (problem === 'tooManyLearners' && accepted.has(step))) {
      membership.apply(step.type, step.nodeId, context, UNSTORED);
    }
  }
  return membership.roster();
}

/** Counts the differences from the stored members. A role counts by itself, because a store from etcd can differ in the other fields. */
function distanceOf({ members }: Roster, stored: Membership): number {
  const factsOf = (of: Roster['members']): Set<string> =>
    new Set(
      of.flatMap((member) => [memberToJson(member), `${member.id} ${String(member.isLearner)}`]),
    );
  const [replayed, witnessed] = [factsOf(members), factsOf(stored.members())];
  const shared = [...replayed].filter((fact) => witnessed.has(fact)).length;
  return replayed.size + witnessed.size - 2 * shared;
}
