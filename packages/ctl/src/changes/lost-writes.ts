/** Decides which writes of an old history a cluster lacks, and which of them conflict with the cluster's own. It does no I/O. */
import {
  changesAfter,
  findFork,
  stateAt,
  type Fork,
  type ForkEvidence,
  type History,
  type Version,
} from './fork.js';
import type { PlannedStep } from './plan.js';
import { isSame, type Bytes } from './store.js';

/** Why a step needs a choice. */
export type Conflict =
  /** The cluster has changed the key since the fork. */
  | 'conflict'
  /** The cluster has had this value since the fork, as after an earlier run, and has changed the key again. */
  | 'had_value'
  /** The cluster may have changed the key, but a compaction has removed the evidence. */
  | 'possible_conflict'
  /** The fork is not known and only the cluster has the key, so it may be a new one instead of a lost deletion. */
  | 'only_in_cluster'
  /** A write that the old history has overwritten with what seems to be the cluster's own. See `ownRevision`. */
  | 'earlier_value';

export interface LostWrite extends PlannedStep {
  readonly conflict?: Conflict | undefined;
}

export interface LostWritesOptions extends ForkEvidence {
  /** The writes of the old history up to this revision were given up on purpose, by a restore of an earlier state. */
  readonly after?: bigint | undefined;
  /** Whether to make the steps with `only_in_cluster` like other conflicts. By default they are withheld. */
  readonly deletesUnknown?: boolean | undefined;
  /** Whether to create the keys with `possible_conflict` without a further choice. That overwrites no value. */
  readonly createsMissing?: boolean | undefined;
}

export interface LostWrites {
  /** Undefined if the fork is not known any more. Every step is then a conflict. */
  readonly fork: Fork | undefined;
  /** In the order of their keys. Each gives a key its last state in the old history, and is guarded by its state in the cluster. */
  readonly steps: readonly LostWrite[];
  /** Set if what seems to be the cluster's own writes has overwritten others. It is the old history's last revision before that. */
  readonly ownRevision?: bigint | undefined;
  /**
   * The keys to which the cluster gave the old history's last value before its last compaction, as an earlier run does. That run has
   * then created the missing keys too, and the compaction has removed every trace of those that clients deleted afterwards.
   */
  readonly writtenBack: readonly Bytes[];
}

const lastOfEach = (versions: readonly Version[]): Map<Bytes, Version> =>
  new Map(versions.map((version) => [version.key, version]));

/** Leaves the lease out, because a key whose lease is gone is written without it. */
const nameOf = ({ key, content }: Version): string => JSON.stringify([key, content?.value]);

/**
 * A member that has not yet noticed a conflict of logs may append the other side's entries to its own. Returns the last revision before
 * those that repeat the cluster's writes. A plan that was written earlier can look the same, so this is only a suspicion.
 */
function lastOwnRevision(changes: readonly Version[], had: ReadonlySet<string>): bigint {
  return changes.findLast((version) => !had.has(nameOf(version)))?.revision ?? 0n;
}

export function findLostWrites(
  old: History,
  cluster: History,
  options: LostWritesOptions = {},
): LostWrites {
  const {
    after = 0n,
    deletesUnknown = false,
    createsMissing = false,
    isConflicting = false,
  } = options;
  const fork = findFork(old, cluster, options);
  const present = stateAt(cluster, cluster.revision);
  const steps = new Map<Bytes, LostWrite>();
  const add = ({ key, content }: Omit<Version, 'revision'>, conflict?: Conflict): void => {
    const { revision: guard = 0n, content: before } = present.get(key) ?? {};
    if (isSame(before, content)) return;
    const isWithheld =
      conflict === 'earlier_value' || (conflict === 'only_in_cluster' && !deletesUnknown);
    const isChosen = createsMissing && conflict === 'possible_conflict' && before === undefined;
    const choice = conflict && { conflict, losesLaterChange: !isChosen, isWithheld };
    steps.set(key, { key, guard, before, after: content, ...choice });
  };
  const compacted = stateAt(cluster, cluster.oldest);
  const writtenBack = lastOfEach(old.versions)
    .values()
    .filter(({ key, revision, content }) => {
      const own = compacted.get(key);
      if (own === undefined || own.content?.value !== content?.value) return false;
      return fork
        ? revision > fork.revision && own.revision > fork.revision
        : own.revision !== revision;
    })
    .map(({ key }) => key)
    .toArray();
  const sorted = (): LostWrite[] => [...steps.values()].sort((a, b) => (a.key < b.key ? -1 : 1));

  if (fork === undefined) {
    const last = lastOfEach(old.versions);
    for (const version of last.values())
      if (version.revision > after)
        add(version, version.content ? 'possible_conflict' : 'only_in_cluster');
    // The compaction of the old history may have removed the deletion of any other key.
    for (const key of old.oldest > after ? present.keys() : [])
      if (!last.has(key)) add({ key, content: undefined }, 'only_in_cluster');
    return { fork, steps: sorted(), writtenBack };
  }

  const theirs = cluster.versions.filter(({ revision }) => revision > fork.revision);
  const [changed, had] = [new Set(theirs.map(({ key }) => key)), new Set(theirs.map(nameOf))];
  const ours = changesAfter(old, fork.revision).filter(({ revision }) => revision > after);
  const [last, common] = [lastOfEach(ours), stateAt(old, fork.revision)];
  for (const version of last.values()) {
    if (changed.has(version.key)) add(version, had.has(nameOf(version)) ? 'had_value' : 'conflict');
    else if (fork.isTraceable || present.has(version.key)) add(version);
    else add(version, common.has(version.key) ? 'conflict' : 'possible_conflict');
  }
  const ownRevision = isConflicting ? lastOwnRevision(ours, had) : 0n;
  const hidden = lastOfEach(ours.filter(({ revision }) => revision <= ownRevision))
    .values()
    .filter((version) => version !== last.get(version.key) && !had.has(nameOf(version)))
    .toArray();
  for (const version of hidden) if (!steps.has(version.key)) add(version, 'earlier_value');
  return { fork, steps: sorted(), writtenBack, ...(hidden.length > 0 && { ownRevision }) };
}
