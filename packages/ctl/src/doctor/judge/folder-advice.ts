/**
 * Fits the findings to a cluster that has a folder. A client port cannot tell a crash from a maintenance, or a lost disk from a stopped process.
 * So for a member that does not respond, `doctor` repeats the verdict of `kvutl cluster status`, which has asked its machine.
 */
import { wordAdvice, type Advice } from './advice.js';
import type { Cluster } from './cluster.js';
import type { Facts, FolderStatus, Member } from './facts.js';
import type { Finding } from './finding.js';
import { addressOf } from './urls.js';

type Remedy = Pick<Finding, 'advice' | 'steps'>;

const MAINTENANCE =
  'An operator has stopped it on purpose, and starts it when the work is done. Until then, do not restart any other member.';

/** Returns undefined for a cluster without a folder. */
export const adviceInFolder = ({ folder }: Facts, advice: Advice): string | undefined =>
  folder && wordAdvice(advice, folder.dir);

/** Returns the fields that replace the usual remedy of a finding, or none for a cluster without a folder. */
export function remedyInFolder({ facts }: Cluster, advice: Advice): Remedy | undefined {
  const text = adviceInFolder(facts, advice);
  return text === undefined ? undefined : { advice: text, steps: [] };
}

/** What `status` says of one member. */
export interface Verdict extends Remedy {
  readonly state: string;
  readonly evidence: readonly string[];
}

function verdictWhere(
  { facts }: Cluster,
  isMeant: (row: FolderStatus['members'][number]) => boolean,
): Verdict | undefined {
  const { members = [], problems = [] } = facts.folder?.status ?? {};
  const row = members.find(isMeant);
  if (row === undefined) return undefined;
  const own = problems.filter(({ member, code }) => member === row.name && code !== 'lost-writes');
  const remedies = [...new Set(own.map(({ remedy }) => remedy))].filter((each) => each !== '');
  const isHeld = row.state === 'maintenance';
  // The member may have come back between the two observations.
  if (!isHeld && remedies.length === 0) return undefined;
  return {
    state: row.state,
    // The error of ssh has several lines.
    evidence: own.flatMap(({ text }) => text.split('\n')),
    advice: isHeld ? MAINTENANCE : remedies.join(' '),
    steps: [],
  };
}

export const verdictOn = (cluster: Cluster, { peerUrls }: Member): Verdict | undefined =>
  verdictWhere(cluster, ({ peerUrl }) => peerUrls.includes(peerUrl));

export const verdictAt = (cluster: Cluster, address: string): Verdict | undefined =>
  verdictWhere(cluster, ({ clientUrl }) => addressOf(clientUrl) === address);

/** Returns the problem of `status` that says that no member serves, if it has one. */
export const lostQuorumIn = ({ facts }: Cluster): FolderStatus['problems'][number] | undefined =>
  facts.folder?.status?.problems.find(({ code }) => code === 'no-quorum');

/** A name comes from the cluster, and goes into a command only if it is one that a folder can have. */
export function replacementOf({ members }: Cluster, id: string | undefined): Advice {
  const name = members?.find((member) => member.id === id)?.name ?? '';
  return { code: 'replace-damaged', member: /^\w[\w.-]*$/.test(name) ? name : 'NAME' };
}

/** Turns a finding whose whole command removes a damaged member into one that replaces it through the folder. */
export function throughFolder<Found extends Finding>(cluster: Cluster, finding: Found): Found {
  const [step, ...more] = finding.steps ?? [];
  const [noun, verb, id] = step?.args ?? [];
  if (noun !== 'member' || verb !== 'remove' || more.length > 0) return finding;
  const text = adviceInFolder(cluster.facts, replacementOf(cluster, id));
  return text === undefined
    ? finding
    : { ...finding, advice: `${finding.advice} ${text}`, steps: [] };
}
