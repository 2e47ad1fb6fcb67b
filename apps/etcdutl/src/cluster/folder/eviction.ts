/**
 * Remembers which members a forced recovery has removed. They do not know it themselves, and while the survivor is out of reach, nothing
 * else would keep them from forming a second cluster.
 */
import { BUMP_STEP } from '@kv/base/revision-bump';
import { failure, Hint } from '../../utility.js';
import { DESCRIPTION_FILE, formatRecord, type Description } from '../model/description.js';
import type { Draft } from './draft.js';
import { knownRevisionOf } from './new-history.js';
import type { Report } from './next-steps.js';
import { load, descriptionOf } from './render.js';

export const evictedOf = ({ members }: Description): string[] =>
  members.filter(({ isEvicted }) => isEvicted).map(({ name }) => name);

export function evictionSteps(draft: Draft, description: Description): Report {
  const [next, ...others] = evictedOf(description);
  if (next === undefined) return [];
  return [
    `A forced recovery has removed ${[next, ...others].join(', ')}. Bring back one at a time, beginning with \`${draft.command('replace', next)}\`.`,
  ];
}

export function recordSurvivor(draft: Draft, survivor: string): Report {
  const description = load(draft);
  const members = description.members.map((member) => ({
    ...member,
    isEvicted: member.name === survivor ? undefined : (true as const),
  }));
  // The survivor has skipped revisions. A later restore must pass them, even if neither its disk nor a backup of it is left.
  const highestRevision = knownRevisionOf(description) + BUMP_STEP;
  draft.put(DESCRIPTION_FILE, formatRecord({ ...description, members, highestRevision }));
  draft.write();
  return evictionSteps(draft, { ...description, members });
}

export function requireNotEvicted(draft: Draft, names: readonly string[]): void {
  const name = evictedOf(descriptionOf(draft)).find((each) => names.includes(each));
  if (name === undefined) return;
  throw failure(
    `a forced recovery has removed ${name}, which could form a second cluster if it started on its old data`,
    new Hint(
      `run \`${draft.command('replace', name)}\`. If you have added it again by hand, run \`${draft.command('sync')}\`.`,
    ),
  );
}
