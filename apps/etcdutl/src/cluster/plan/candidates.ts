/** Decides which of the remaining copies has the newest acknowledged data. It does no I/O. */
import { parseSupersessions, supersedes, type Supersession } from '@kv/backup';
import { CommitHistory } from '@kv/member';
import { comparePositions, type Copy, type DiskCopy, type HistoryCopy } from '../model/copies.js';
import { onFolder, say, type Message } from '../model/message.js';

export type Candidate = {
  /** What `--from` calls it. */
  readonly id: string;
} & (
  | { readonly kind: 'disk'; readonly copy: DiskCopy; readonly isEvicted: boolean }
  | { readonly kind: 'history'; readonly copy: HistoryCopy }
  /** The snapshot that an interrupted recovery has left in the folder. */
  | { readonly kind: 'prepared'; readonly copy: Copy }
);

/**
 * `current`: a copy of the log that the cluster was last writing. `superseded`: a recovery has explicitly given it up. `forked`: a later log of
 * the same cluster has branched off it. `foreign`: it has another cluster ID, as from before a restore.
 */
export type Lineage = 'current' | 'superseded' | 'forked' | 'foreign';

export interface Ranked {
  readonly candidate: Candidate;
  readonly lineage: Lineage;
}

export interface Ranking {
  /** All candidates. The current ones come first, and among them the newest. */
  readonly all: readonly Ranked[];
  readonly current: readonly Candidate[];
  /** The copies that may have acknowledged writes which the newest current one lacks, and which nobody has given up. */
  readonly rivals: readonly Candidate[];
}

const disksIn = (candidates: readonly Candidate[]): DiskCopy[] =>
  candidates.flatMap((each) => (each.kind === 'disk' ? [each.copy] : []));

function isSuperseded(candidate: Candidate, records: readonly Supersession[]): boolean {
  const { etcdId: clusterId, identity } = candidate.copy;
  if (candidate.kind === 'disk' && candidate.isEvicted) return true;
  return records.some((record) => supersedes(record, { clusterId, identity }));
}

/** A forced start keeps the cluster ID, and the old members may go on to higher terms. So positions cannot be compared across it. */
function isForked(candidate: Candidate, others: readonly Candidate[]): boolean {
  const forced = disksIn(others).flatMap((copy) => copy.forced ?? []);
  if (candidate.kind !== 'history') {
    const { identity } = candidate.copy;
    return identity !== undefined && forced.some(({ from }) => from === identity);
  }
  const { id, firstIndex } = candidate.copy;
  return (
    others.some((each) => each.kind === 'history' && each.copy.parent?.id === id) ||
    forced.some(({ index }) => firstIndex <= index)
  );
}

/**
 * Whether the log of `kept` contradicts entries that `candidate` knows to be committed. Members whose disks were rolled back use terms and
 * indexes a second time, so two such logs may even end at the same position.
 */
export function contradicts(kept: Candidate | undefined, candidate: Candidate): boolean {
  if (kept?.kind !== 'disk' || candidate.kind !== 'disk' || candidate.copy.outline === '')
    return false;
  const committed = new CommitHistory();
  committed.restart(candidate.copy.committed, CommitHistory.decode(candidate.copy.outline));
  return CommitHistory.decode(kept.copy.outline).findConflict(committed) !== undefined;
}

/** Whether the current disks are copies of more than one history. */
export const isSplit = ({ current }: Ranking): boolean =>
  current.some((each) => contradicts(newestLogIn(current), each));

const newestLogIn = (current: readonly Candidate[]): Candidate | undefined =>
  current.find((each) => each.kind === 'disk' && each.copy.outline !== '');

/** Of equal copies, a disk comes first, because reading it needs no key and replays little. */
const KINDS: readonly Candidate['kind'][] = ['prepared', 'disk', 'history'];

const newestFirst = (a: Candidate, b: Candidate): number =>
  comparePositions(b.copy.last, a.copy.last) || KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind);

/** `ownIds` are the IDs that the folder's cluster may have. `recordTexts` are the records of recoveries in the folder and in the backup. */
export function rankCandidates(
  candidates: readonly Candidate[],
  ownIds: readonly string[],
  recordTexts: readonly string[],
): Ranking {
  const overruled = disksIn(candidates).flatMap((copy) => copy.overruled);
  const records = parseSupersessions(recordTexts.join(' ')).filter(
    ({ by }) => !overruled.includes(by),
  );
  const live = candidates.filter((each) => !isSuperseded(each, records));
  // Every restore begins above all known revisions, so of two own clusters the later has the higher ones.
  const [highest] = live
    .filter(({ copy }) => ownIds.includes(copy.etcdId))
    .sort((a, b) => b.copy.last.revision - a.copy.last.revision);
  const own = live.filter(({ copy }) => copy.etcdId === highest?.copy.etcdId);
  const current = own.filter((each) => !isForked(each, own)).sort(newestFirst);
  const lineageOf = (candidate: Candidate): Lineage => {
    if (!live.includes(candidate)) return 'superseded';
    return own.includes(candidate) ? 'forked' : 'foreign';
  };
  const newest = current[0]?.copy;
  const identity = current.find(({ copy }) => copy.identity !== undefined)?.copy.identity;
  const isRival = (candidate: Candidate): boolean =>
    // Within one log, a copy that is later by Raft's rule has every committed revision.
    candidate.copy.committed.revision > (newest?.last.revision ?? 0) ||
    (current.includes(candidate) &&
      ((candidate.copy.identity ?? identity) !== identity ||
        contradicts(newestLogIn(current), candidate)));
  const others = candidates
    .filter((each) => !current.includes(each))
    .sort((a, b) => b.copy.timeMs - a.copy.timeMs);
  return {
    all: [
      ...current.map((candidate) => ({ candidate, lineage: 'current' as const })),
      ...others.map((candidate) => ({ candidate, lineage: lineageOf(candidate) })),
    ],
    current,
    rivals: live.filter(isRival),
  };
}

/** Refuses to force `survivor` into a cluster of its own while one of the `others` has writes of the same log that it lacks. */
export function newerCopyRefusal(
  survivor: Candidate,
  others: readonly Candidate[],
): Message | undefined {
  const { id, copy } = survivor;
  const { current } = rankCandidates([survivor, ...others], [copy.etcdId], []);
  const newer = current.find(
    (each) =>
      comparePositions(each.copy.last, copy.last) > 0 &&
      each.copy.last.revision > copy.committed.revision,
  );
  if (newer === undefined) return undefined;
  const place = newer.kind === 'history' ? `the backup's history ${newer.id}` : newer.id;
  return [
    `${place} has newer data than ${id}: revision ${newer.copy.last.revision}, against ${copy.committed.revision}. So nothing was changed. `,
    ...say`To keep those writes, run ${onFolder('recover')}. To lose them, add --skip-check`,
  ];
}
