/** Applies the rule for the quorum to what one machine sees of the voters. */
import type { Peer } from '../model/machine-report.js';
import { onMember, say, type Message } from '../model/message.js';
import { canRoll, describeLoss, lossOf, spareOf, voterOf } from './majority.js';

export interface QuorumCost {
  readonly message: Message;
  /** The voters that do not serve, or to which the member would lose its link. */
  readonly missing: readonly string[];
  /** How many of them the cluster can do without. */
  readonly spare: number;
}

/** A leader steps down without a quorum, so a known leader counts even if no probe has succeeded in time. */
export const mayHaveQuorum = (voters: readonly Peer[]): boolean =>
  voters.some(({ problem, hasLeader }) => problem === undefined || hasLeader === true);

/** Says what stopping these members costs, as far as one machine can see. */
export function outageAmong(voters: readonly Peer[], stops: readonly string[]): string | undefined {
  const loss = mayHaveQuorum(voters) ? lossOf(voters.map(voterOf), { stops }) : undefined;
  return loss && describeLoss(`stopping ${stops.join(', ')}`, loss);
}

/** One or two voters cannot restart without a pause, and a cluster without a quorum has none to lose. */
export function quorumCost(
  { name, folder, restarts }: { name: string; folder: string; restarts: boolean },
  voters: readonly Peer[],
): QuorumCost | undefined {
  if (!voters.some(({ isSelf }) => isSelf)) return undefined;
  if (!mayHaveQuorum(voters)) return undefined;
  const others = voters.filter(({ isSelf }) => !isSelf);
  const cut = others.filter(({ problemAfter }) => problemAfter !== undefined);
  const stops = restarts && canRoll(voters.length) ? voters.filter(({ isSelf }) => isSelf) : [];
  if (cut.length + stops.length === 0) return undefined;
  const missing = others.filter((each) => each.problem !== undefined || cut.includes(each));
  // Only a quorum lets the member serve again, so its own problem does not count.
  const after = voters.map((each) => voterOf(each.isSelf ? { ...each, problem: undefined } : each));
  if (lossOf(after, { stops: [...stops, ...cut].map((each) => each.name) }) === undefined)
    return undefined;
  const reasons = missing.map((each) => `${each.name}: ${each.problem ?? each.problemAfter ?? ''}`);
  const [cause, remedy] =
    cut.length === 0
      ? ['needs a restart, which', 'Bring the other members back first']
      : [
          'would lose links with its new certificates or revocations, which',
          'First install the members whose certificates are revoked, and bring back those that are down',
        ];
  return {
    message: [
      `${name} ${cause} would cost the cluster its quorum (${reasons.join('; ')}). It was left as it is. `,
      ...say`${remedy}. To accept an outage, run ${onMember('stop', folder)} and repeat this command`,
    ],
    missing: missing.map((each) => each.name),
    spare: spareOf(voters.length) - stops.length,
  };
}
