/** The kinds of damage that a member can find in itself, with what is logged about each. */
import { fieldsOf } from '@kv/base';

/**
 * - `damaged`: the scrub has found a checksum that does not match, or a record is missing.
 * - `differs`: the store is intact, but a majority of the voters agree on other contents.
 * - `rolled-back`: the member has lost a term, a vote or entries that a peer has seen it vouch for.
 * - `disputed`: the store differs from that of a voter, and no majority says which is right.
 * - `conflict`: the member has committed entries that conflict with a peer's, and no leader continues its log.
 */
export type FindingKind = 'damaged' | 'differs' | 'rolled-back' | 'disputed' | 'conflict';

export interface Finding {
  readonly kind: FindingKind;
  readonly evidence: string;
}

/** The longest evidence that is accepted from a peer or a file. */
const EVIDENCE_LENGTH_MAX = 1000;

const REPLACE: string =
  'Replace the member: run "kvctl member remove" and "kvctl member add" for it, and start it with an empty data directory and ' +
  '--initial-cluster-state=existing';

/** `problem` continues a sentence whose subject is the member. */
export const FINDING_TEXTS: Readonly<
  Record<FindingKind, { readonly problem: string; readonly remedy: string }>
> = {
  damaged: {
    problem: 'has a damaged store',
    remedy: `Check its disk. ${REPLACE}. If it is the only member, restore a backup`,
  },
  differs: {
    problem: 'has other data than the majority of the voters',
    remedy: `Keep a copy of its data directory. ${REPLACE}`,
  },
  'rolled-back': {
    problem: 'has a data directory that was rolled back or emptied',
    remedy: `Do not start it on a copy of its data directory. ${REPLACE}`,
  },
  disputed: {
    problem: 'has other data than another voter, and no majority decides between them',
    remedy:
      'Start the voters that are down, so that a majority can decide. Otherwise compare the members with ' +
      '"kvctl endpoint hashkv --cluster", keep copies of their data directories, and replace the one that is wrong',
  },
  conflict: {
    problem: 'holds committed writes that other members have lost',
    remedy:
      'Stop it, and copy its data directory to a safe place, because it may be the only copy of those writes. Nothing repairs it ' +
      'automatically. "kvctl salvage COPY" brings the writes in that copy back. If so many voters are reported that the ' +
      'rest are no majority, choose one of the copies, and restore all members from it',
  },
};

const AWAIT_REPAIR =
  'Wait for autopilot to repair the member, and do not remove it. "kvctl doctor" shows what the repair waits for';

/** Returns the one thing to do now. `isRepaired` says that the member runs with `--autopilot`, which names the next step if it refuses. */
export function remedyFor(kind: FindingKind, isRepaired: boolean): string {
  const needsRepair = kind === 'damaged' || kind === 'differs' || kind === 'rolled-back';
  return isRepaired && needsRepair ? AWAIT_REPAIR : FINDING_TEXTS[kind].remedy;
}

/** Returns the finding in a parsed JSON value, or undefined if it holds none of a kind that this release knows. */
export function findingIn(value: unknown): Finding | undefined {
  const { kind, evidence } = fieldsOf(value);
  if (typeof kind !== 'string' || !Object.hasOwn(FINDING_TEXTS, kind)) return undefined;
  const text = typeof evidence === 'string' ? evidence.slice(0, EVIDENCE_LENGTH_MAX) : '';
  return { kind: kind as FindingKind, evidence: text };
}
