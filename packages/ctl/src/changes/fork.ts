/** Finds the point at which two histories of a store have parted, from the versions of keys that each of them still has. */
import { isSame, type Bytes, type Content } from './store.js';

/** A put, or a deletion if `content` is undefined. Values are only compared, so a digest may stand for one. */
export interface Version {
  readonly key: Bytes;
  readonly revision: bigint;
  readonly content: Content | undefined;
}

export interface History {
  /** The oldest revision that can be read, which is 1 if nothing was compacted. */
  readonly oldest: bigint;
  readonly revision: bigint;
  /** The keys that exist at `oldest`, in any order, and then every later change in the order of the revisions. */
  readonly versions: readonly Version[];
  /** Set if no write has the revision `oldest`, because a restore or a forced start has skipped to it. */
  readonly beginsAtSkip?: boolean | undefined;
}

export interface Fork {
  /** The last revision of the old history that the cluster has had too. */
  readonly revision: bigint;
  /** Whether the cluster still has all its changes since then. Otherwise a compaction may have removed every trace of a deleted key. */
  readonly isTraceable: boolean;
}

/** The last version of each key that exists. */
type State = ReadonlyMap<Bytes, Version>;

/** The default skip leads at least this far above every known revision. */
const SKIP_MIN = 500_000_000n;
/** The default skips are multiples of this, and so are those that operators choose. After any other, the fork counts as unknown. */
const SKIP_UNIT = 1000n;

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b);
const min = (a: bigint, b: bigint): bigint => (a < b ? a : b);

/** `revision` must not be below `history.oldest`. */
export function stateAt({ versions }: History, revision: bigint): Map<Bytes, Version> {
  const state = new Map<Bytes, Version>();
  for (const version of versions) {
    if (version.revision > revision) break;
    if (version.content === undefined) state.delete(version.key);
    else state.set(version.key, version);
  }
  return state;
}

export const changesAfter = ({ versions, oldest }: History, revision: bigint): Version[] =>
  versions.filter((version) => version.revision > max(revision, oldest));

const isSameVersion = (a: Version, b: Version | undefined): boolean =>
  a.key === b?.key && a.revision === b.revision && isSame(a.content, b.content);

const isSameState = (a: State, b: State): boolean =>
  a.size === b.size && a.values().every((each) => isSameVersion(each, b.get(each.key)));

/** Both histories go on from one revision with the same numbers, as after a conflict of logs. */
function forkInCommonRevisions(old: History, cluster: History): Fork | undefined {
  const [first, last] = [max(old.oldest, cluster.oldest), min(old.revision, cluster.revision)];
  if (first > last || !isSameState(stateAt(old, first), stateAt(cluster, first))) return undefined;
  const [ours, theirs] = [changesAfter(old, first), changesAfter(cluster, first)];
  const found = ours.findIndex((version, at) => !isSameVersion(version, theirs[at]));
  const at = found < 0 ? ours.length : found;
  const [a, b] = [ours[at]?.revision ?? last + 1n, theirs[at]?.revision ?? last + 1n];
  return { revision: min(min(a, b) - 1n, last), isTraceable: true };
}

/**
 * A skip changes no key, so the cluster's oldest state is that of the fork. But an equal state alone proves nothing: if the old history
 * has created a key next, the cluster may have had that key too, and deleted it before the skip. So the revision must also be the recorded
 * one, or lie a round number below the skip's end.
 */
function forkBeforeSkip(
  old: History,
  cluster: History,
  base: State,
  recordedFork: bigint | undefined,
): Fork | undefined {
  const isFork = (at: bigint): boolean =>
    at === recordedFork || (cluster.oldest - at) % SKIP_UNIT === 0n;
  let revision = base.values().reduce((high, each) => max(high, each.revision), old.oldest);
  if (cluster.beginsAtSkip !== true || revision > old.revision) return undefined;
  const state = stateAt(old, revision);
  for (const change of changesAfter(old, revision)) {
    if (change.revision > revision && state.size === base.size && isFork(revision)) break;
    if (base.has(change.key)) return undefined;
    if (change.content === undefined) state.delete(change.key);
    else state.set(change.key, change);
    revision = change.revision;
  }
  const isFound = revision < cluster.oldest && isFork(revision) && isSameState(state, base);
  return isFound ? { revision, isTraceable: true } : undefined;
}

/** Whether each key that the cluster has not changed since `revision` is as the old history had it then. */
function agreeAt(old: History, base: State, revision: bigint): boolean {
  if (revision < old.oldest) return false;
  const state = stateAt(old, revision);
  return base
    .values()
    .every((each) => each.revision > revision || isSameVersion(each, state.get(each.key)));
}

export interface ForkEvidence {
  /** The revision of the old history from which a restore or a recovery is recorded to have begun. */
  readonly recordedFork?: bigint | undefined;
  /** Set if the old history's member has found a conflict of logs. Equal revisions then prove nothing. */
  readonly isConflicting?: boolean | undefined;
}

/**
 * Returns undefined if the fork is not known any more. An old history that merely ends early forks at its own last revision. That its
 * revisions are lower does not prove this, because the cluster may have skipped over them or used them again.
 */
export function findFork(
  old: History,
  cluster: History,
  { recordedFork, isConflicting = false }: ForkEvidence = {},
): Fork | undefined {
  const base = stateAt(cluster, cluster.oldest);
  const found =
    forkInCommonRevisions(old, cluster) ?? forkBeforeSkip(old, cluster, base, recordedFork);
  if (found !== undefined || isConflicting) return found;
  const hasLastWrite = base.values().some(({ revision }) => revision === old.revision);
  // A record that lies a whole skip ahead is about a later history with the same cluster ID, as after a forced start.
  const isRecorded = recordedFork !== undefined && recordedFork - old.revision < SKIP_MIN;
  if (!hasLastWrite && !isRecorded) return undefined;
  const revision = hasLastWrite ? old.revision : min(recordedFork ?? 0n, old.revision);
  return agreeAt(old, base, revision) ? { revision, isTraceable: false } : undefined;
}
