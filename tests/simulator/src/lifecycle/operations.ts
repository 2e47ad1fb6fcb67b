/** What the seeds of the lifecycle simulation should reach. */
import type { StepName } from './simulate.js';
import type { OperationCounts, Outcome } from './statistics.js';

const ALWAYS: readonly Outcome[] = ['succeeded'];
const ALL: readonly Outcome[] = ['succeeded', 'refused', 'interrupted'];

/** Each operation with the outcomes that it can have, and the steps that lead to them. */
export const OPERATIONS: readonly (readonly [string, readonly Outcome[], readonly StepName[]])[] = [
  ['write', ['succeeded', 'interrupted'], ['crash']],
  ['write', ['refused'], ['write']],
  ['set a quota', ALWAYS, ['write']],
  ['back up', ['succeeded', 'interrupted'], ['crash']],
  ['compact', ALWAYS, ['compact']],
  ['crash', ALWAYS, ['crash']],
  ['change the leader', ALWAYS, ['change the leader']],
  ['break a member for good', ALWAYS, ['write']],
  ['cut off the folder', ALWAYS, ['cut off the folder']],
  ['wipe the disks', ALWAYS, ['wipe the disks']],
  ['roll the disks back', ALWAYS, ['roll the disks back']],
  ['force a new cluster', ALWAYS, ['force a new cluster']],
  ['start a second cluster', ALWAYS, ['start a second cluster']],
  ['jump a clock', ALWAYS, ['jump a clock']],
  ['damage a backup file', ALWAYS, ['harm a backup file']],
  ['delete a backup file', ALWAYS, ['harm a backup file']],
  ['damage a store row', ALWAYS, ['damage a store row']],
  ['list', ALWAYS, ['list']],
  ['verify', ['succeeded', 'refused'], ['harm a backup file', 'verify']],
  ['delete a history', ['succeeded', 'refused'], ['delete a history']],
  ['restore the newest', ALL, ['harm a backup file', 'restore']],
  ['restore by revision', ALL, ['restore']],
  ['restore by entry', ALL, ['restore']],
  ['restore by time', ALL, ['restore']],
  ['restore a store file', ['refused'], ['damage a store row']],
  ['start a member restored later', ['succeeded', 'refused'], ['recover a cluster']],
  ['convert', ALL, ['convert', 'damage a store row']],
  ['export', ALL, ['export and take over', 'damage a store row']],
  ['take over', ALL, ['export and take over']],
  ['change the recipients', ALWAYS, ['change the recipients']],
  ['restore without the key', ['refused'], ['restore without the key']],
];

/** How often each operation had each of its possible outcomes, under names such as `verify (refused)`. */
export function outcomesIn(counts: OperationCounts): Record<string, number> {
  return Object.fromEntries(
    OPERATIONS.flatMap(([operation, outcomes]) =>
      outcomes.map((outcome) => [`${operation} (${outcome})`, counts.of(operation, outcome)]),
    ),
  );
}
