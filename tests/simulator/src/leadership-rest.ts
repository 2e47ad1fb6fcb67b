/** Checks that the leadership comes to rest on a voter with the highest priority, once all members are well again. */
import type { Fleet } from './fleet.js';
import type { Machine } from './machine.js';
import type { Timeline } from './timeline.js';
import { Violation } from './violation.js';

/** In probations. An operator's choice holds for 30, and the faults may have doubled a voter's probation up to ten times. */
const SETTLING_PROBATIONS = 30 + 2 ** 10;
const RESTING_PROBATIONS = 10;

const priorityOf = ({ config }: Machine): number => config.leaderPriority ?? 0;

export const hasHighestPriority = (machine: Machine, { voters }: Pick<Fleet, 'voters'>): boolean =>
  voters.every((other) => priorityOf(other) <= priorityOf(machine));

/** Rejects with a Violation if it does not. */
export async function awaitRestingLeader(
  timeline: Timeline,
  { voters }: Fleet,
  probationMs: number,
): Promise<void> {
  const term = (): number =>
    Math.max(...voters.map(({ member }) => member?.raftStatus().term ?? 0));
  const isSettled = (): boolean =>
    voters.some(
      (machine) =>
        hasHighestPriority(machine, { voters }) && machine.member?.raftStatus().role === 'leader',
    );
  const firstTerm = term();
  for (let n = 0; n < SETTLING_PROBATIONS && !isSettled(); n++)
    await timeline.run(timeline.nowMs + probationMs);
  if (!isSettled())
    throw new Violation('liveness', 'progress', 'no voter with the highest priority ever leads');
  const settledTerm = term();
  await timeline.run(timeline.nowMs + RESTING_PROBATIONS * probationMs);
  // Each handover goes to a higher priority, so there are fewer of them than priorities.
  const priorities = new Set(voters.map(priorityOf)).size;
  if (term() !== settledTerm || settledTerm - firstTerm >= priorities) {
    const text = `the leadership does not rest: the term rose from ${firstTerm} to ${term()} in calm`;
    throw new Violation('liveness', 'progress', text);
  }
}
