/** The one rule for what a step costs the quorum. The workstation and the machines differ only in how they learn the voters' standing. */
import type { Peer } from '../model/machine-report.js';

/**
 * `serves`: it is part of a quorum. `runs`: it responds, but is not known to be part of one, as during an election. `down`: it is known to
 * contribute nothing. `unknown` counts neither towards a quorum nor as proof that the member has stopped.
 */
export type Standing = 'serves' | 'runs' | 'down' | 'unknown';

export interface Voter {
  readonly name: string;
  readonly standing: Standing;
  /** The evidence, as a predicate such as "is stopped". */
  readonly fact: string;
}

export interface Step {
  /** The voters that stop serving, if only for a restart. */
  readonly stops?: readonly string[];
  readonly removes?: readonly string[];
}

export interface Loss {
  /** False if voters that could not be seen, or that are in an election, may keep the quorum. */
  readonly isCertain: boolean;
  /** The other voters that cannot be counted on. */
  readonly missing: readonly Voter[];
}

/** How many of these voters the cluster can do without. */
export const spareOf = (voters: number): number => voters - (Math.floor(voters / 2) + 1);

/** One or two voters cannot restart without a pause, so refusing would only forbid every change. */
export const canRoll = (voters: number): boolean => spareOf(voters) > 0;

const keeps = (voters: readonly Voter[], counts: (voter: Voter) => boolean): boolean =>
  voters.filter((voter) => !counts(voter)).length <= spareOf(voters.length);

/** Returns undefined if the quorum surely survives the step, or if there surely is none to lose. */
export function lossOf(
  voters: readonly Voter[],
  { stops = [], removes = [] }: Step,
): Loss | undefined {
  const mayCount = ({ standing }: Voter): boolean => standing !== 'down';
  const isAffected = ({ name }: Voter): boolean => stops.includes(name) || removes.includes(name);
  if (!keeps(voters, mayCount) || !voters.some((each) => isAffected(each) && mayCount(each)))
    return undefined;
  const after = voters.filter(({ name }) => !removes.includes(name));
  if (keeps(after, (each) => !isAffected(each) && each.standing === 'serves')) return undefined;
  return {
    isCertain: !keeps(after, (each) => !isAffected(each) && mayCount(each)),
    missing: after.filter((each) => !isAffected(each) && each.standing !== 'serves'),
  };
}

export const describeVoters = (voters: readonly Voter[]): string =>
  voters.map(({ name, fact }) => `${name} ${fact}`).join('; ');

/** `action` is the subject, such as "stopping m2". */
export function describeLoss(action: string, { isCertain, missing }: Loss): string {
  const cost = `${action} ${isCertain ? 'costs' : 'may cost'} the cluster its quorum`;
  return missing.length === 0 ? cost : `${cost}: ${describeVoters(missing)}`;
}

/** The standing of a voter that a machine has probed. That machine may be the one that is cut off, so silence proves nothing. */
export function voterOf({ name, problem }: Peer): Voter {
  return problem === undefined
    ? { name, standing: 'serves', fact: 'serves' }
    : { name, standing: 'unknown', fact: `does not serve this machine (${problem})` };
}
