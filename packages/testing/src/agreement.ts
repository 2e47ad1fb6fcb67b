/** Finds the leader of a test cluster, and describes the members for the error if there is none. */
import type { TestNetwork } from './network/test-network.js';
import type { TestMember } from './test-member.js';

/**
 * Returns the member that reaches a majority, and that all members it reaches regard as their leader, or undefined if
 * there is none.
 */
export function findLeader(
  members: readonly TestMember[],
  network: TestNetwork,
): TestMember | undefined {
  return members.find((candidate) => {
    const reached = reachedFrom(candidate, members, network);
    if (reached.length * 2 <= members.length) return false;
    const { memberId } = candidate.view();
    return reached.every((member) => member.view().leaderId === memberId);
  });
}

/** Returns a text such as `m1 is down, m2 runs, m3 is paused; cut off: m2 from m3`. */
export function describeMembers(members: readonly TestMember[], network: TestNetwork): string {
  const states = members.map(({ name, state }) =>
    state === 'running' ? `${name} runs` : `${name} is ${state}`,
  );
  const cut = members.flatMap(({ name }, n) =>
    members
      .slice(n + 1)
      .filter((other) => !network.connects(name, other.name))
      .map((other) => `${name} from ${other.name}`),
  );
  return [states.join(', '), ...(cut.length === 0 ? [] : [`cut off: ${cut.join(', ')}`])].join(
    '; ',
  );
}

/** Returns the running members that `from` can reach, including itself. The list is empty if `from` is not running. */
function reachedFrom(
  from: TestMember,
  members: readonly TestMember[],
  network: TestNetwork,
): readonly TestMember[] {
  if (from.state !== 'running') return [];
  return members.filter(
    (member) => member.state === 'running' && network.connects(from.name, member.name),
  );
}
