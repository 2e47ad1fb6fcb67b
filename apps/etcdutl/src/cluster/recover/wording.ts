/** What `recover` tells the operator about the copies that it has found, and about its plan. */
import { comparePositions, type HistoryCopy } from '../model/copies.js';
import {
  contradicts,
  type Candidate,
  type Lineage,
  type Ranked,
  type Ranking,
} from '../plan/candidates.js';
import { driftOf } from '../plan/drift.js';
import {
  isLost,
  isServing,
  servesAnywhere,
  type RecoveryPlan,
  type Site,
} from '../plan/recovery.js';
import { placeOfVoter, strangersIn } from '../plan/unexamined.js';
import type { Findings } from './gather.js';

export type Refounding = Extract<RecoveryPlan, { kind: 'refound' }>;

export const namesOf = (sites: readonly Site[]): string =>
  sites.map(({ member }) => member.name).join(', ');

const timeOf = (timeMs: number): string =>
  `${new Date(timeMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

const LINEAGES: Readonly<Record<Exclude<Lineage, 'current'>, string>> = {
  superseded: 'superseded by a recovery or a restore',
  forked: 'another history has forked from it',
  foreign: 'of another cluster, or from before a restore',
};

function kindOf(candidate: Candidate): string {
  if (candidate.kind === 'disk') return candidate.copy.isSetAside ? 'set aside' : 'disk';
  return candidate.kind === 'history' ? 'backup' : 'folder';
}

function noteOf({ candidate, lineage }: Ranked, { current: [newest], rivals }: Ranking): string {
  if (lineage !== 'current') return LINEAGES[lineage];
  if (rivals.includes(candidate)) return 'another history';
  return newest && comparePositions(candidate.copy.last, newest.copy.last) === 0
    ? 'newest'
    : 'older';
}

function rowOf(ranked: Ranked, ranking: Ranking): string[] {
  const { candidate } = ranked;
  const { etcdId, last, timeMs } = candidate.copy;
  const note = noteOf(ranked, ranking);
  return [candidate.id, kindOf(candidate), etcdId, String(last.revision), timeOf(timeMs), note];
}

/** The part of a copy that exists, or has existed, but cannot be read. */
function gapsOf({ id, kind, copy }: Candidate): string[] {
  if (kind === 'history' && copy.highestRevision > copy.last.revision)
    return [`the revisions up to ${copy.highestRevision} in ${id}: files are missing`];
  if (kind === 'disk' && copy.memberId === undefined)
    return [
      `the writes of ${id} after revision ${copy.last.revision}: its WAL is damaged or missing, so only its store was read`,
    ];
  return [];
}

const isEmpty = (site: Site): boolean =>
  site.installed !== undefined &&
  !isServing(site) &&
  site.disk === undefined &&
  site.diskProblem === undefined;

export function describeFindings(findings: Findings): string[] {
  const { ranking, unseen, observation, sites } = findings;
  const rows = [
    ['COPY', 'KIND', 'CLUSTER', 'REVISION', 'LAST WRITTEN', 'HISTORY'],
    ...ranking.all.map((each) => rowOf(each, ranking)),
  ];
  const widthOf = (column: number): number =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const table = rows.map((row) =>
    row
      .map((cell, n) => cell.padEnd(widthOf(n)))
      .join('  ')
      .trimEnd(),
  );
  const strangers = strangersIn(findings).map(
    (voter) =>
      `${voter.name} on ${placeOfVoter(voter)}: the newest disk lists this voter, but the folder does not, so it may be an outdated copy`,
  );
  const blind = [...unseen, ...strangers, ...ranking.current.flatMap(gapsOf)];
  const empty = sites.filter(isEmpty);
  // The disks of members that serve are not read.
  const nothing = servesAnywhere(observation, sites) ? [] : ['No copy of the data was found.'];
  const indented = blind.map((each) => `  ${each.replaceAll('\n', '\n    ')}`);
  return [
    ...(ranking.all.length > 0 ? table : nothing),
    ...(empty.length > 0 ? [`These have no data: ${namesOf(empty)}.`] : []),
    ...(blind.length > 0 ? ['Could not be seen:', ...indented] : []),
    '',
  ];
}

/** Reports the copies that may have acknowledged writes which the cluster will not have. `kept` is the one with which it goes on. */
export function forkWarnings(findings: Findings, kept: Candidate | undefined): string[] {
  const { ranking } = findings;
  const revision = kept?.copy.last.revision ?? Infinity;
  const isKeptCurrent = kept === undefined || ranking.current.includes(kept);
  const serves = servesAnywhere(findings.observation, findings.sites);
  const isRival = (each: Candidate | undefined): boolean =>
    ranking.rivals.some((rival) => rival === each);
  const forks = ranking.all.filter(({ candidate, lineage }) => {
    // The disks of the members that serve are not read, so the member's own finding is the only evidence then.
    if (serves && candidate.kind === 'disk' && candidate.copy.hasConflict) return true;
    if (candidate === kept) return false;
    if (candidate.copy.committed.revision > revision) return true;
    if (lineage === 'current')
      return !isKeptCurrent || contradicts(kept, candidate) || isRival(candidate) !== isRival(kept);
    return lineage !== 'foreign' && hasRunOn(candidate, findings);
  });
  return forks.map(
    ({ candidate: { id, copy } }) =>
      `Warning: ${id}, at revision ${copy.last.revision}, may have acknowledged writes that the cluster will not have. That copy is kept.`,
  );
}

/** Whether the copy goes on after the point at which a recovery or a fork has left its history. */
function hasRunOn({ id, kind, copy }: Candidate, { origin, ranking, ownIds }: Findings): boolean {
  if (copy.etcdId === origin?.etcdId) return comparePositions(copy.last, origin.last) > 0;
  // The forks of a still earlier cluster were reported by the recovery that ended it, which may have kept this very copy.
  if (!ownIds.includes(copy.etcdId)) return false;
  return ranking.all.some(({ candidate: other }) =>
    other.kind === 'history'
      ? kind === 'history' &&
        other.copy.parent?.id === id &&
        copy.etcdId === other.copy.etcdId &&
        copy.last.revision > other.copy.parent.revision
      : other.kind === 'disk' &&
        other.copy.etcdId === copy.etcdId &&
        other.copy.identity !== copy.identity &&
        copy.last.index > (other.copy.forced?.index ?? Infinity),
  );
}

/**
 * Returns a time before which `source` has every write. Only the backup can tell. A member also writes to its disk when it starts or
 * campaigns, which may be long after the writes that it has missed.
 */
function completeUntil({ ranking }: Findings, source: Candidate): number | undefined {
  const contained = ranking.current.includes(source)
    ? ranking.current.filter(({ copy }) => comparePositions(copy.last, source.copy.last) <= 0)
    : [source];
  const times = contained.flatMap(({ kind, copy }) => (kind === 'history' ? [copy.timeMs] : []));
  return times.length > 0 ? Math.max(...times) : undefined;
}

function lossOf(findings: Findings, source: Candidate | undefined): string {
  if (source === undefined) return 'Every write after that snapshot is lost.';
  // With two histories, the backup's time may be that of the other one, whose own writes begin at an earlier revision.
  const hasRival = findings.ranking.rivals.length > 0;
  const untilMs = completeUntil(findings, source);
  const complete = untilMs === undefined ? '' : ` Those before ${timeOf(untilMs)} are kept.`;
  const kept = hasRival
    ? ' So is every write that only another history has, whatever its revision.'
    : complete;
  const loss = `Writes after revision ${source.copy.last.revision} are lost, if there were any.${kept}`;
  const read = findings.sites.filter(({ disk }) => disk).map(({ member }) => member.name);
  const hidden = findings.sites.filter(
    (site) => (isLost(site) || site.diskProblem !== undefined) && !read.includes(site.member.name),
  );
  const names = [...new Set(hidden.map(({ member }) => member.name))].join(', ');
  return names === ''
    ? loss
    : `${loss} ${names} may have later ones: if you can bring that data back, do so first, and repeat this command.`;
}

/** A new founding installs this copy of the folder even on machines that have a later one. */
function outdatedWarnings({ observation }: Findings): string[] {
  const ahead = observation.members.filter((each) => driftOf(observation, each) === 'ahead');
  if (ahead.length === 0) return [];
  return [
    `Warning: ${observation.dir} is an outdated copy. The recovery takes back the later changes of settings and certificates on ${ahead.map(({ name }) => name).join(', ')}. If you have the current copy, use that.`,
  ];
}

const aliveWarning = ({ last, timeMs }: HistoryCopy): string =>
  `Warning: a quorum is alive, because the backup has grown while this command ran. It has the writes up to revision ${last.revision}, from before ${timeOf(timeMs)}. The old members accept writes until they learn of the recovery, about ten seconds after the new cluster serves. Those that the backup lacks when it is fetched will be missing, and stay on the old disks.`;

/** `grown` is the end of the backup, if the old cluster still writes it. */
export function describeRefounding(
  findings: Findings,
  plan: Refounding,
  from = '',
  grown?: HistoryCopy,
): string[] {
  const source = plan.sources === 'file' ? undefined : plan.sources[0];
  const founders = plan.founders.map(({ member, place }) => `${member.name} on ${place}`);
  const origin = source?.kind === 'history' ? `the backup's history ${source.id}` : source?.id;
  return [
    `The cluster is founded again from ${origin ?? from}, with ${founders.join(', ')}.`,
    ...(plan.left.length > 0 ? [`These are no longer members: ${namesOf(plan.left)}.`] : []),
    'The old data are set aside, and not deleted. The revision jumps ahead, so none is used twice.',
    'The old cluster is superseded: each of its members stops once it reaches the backup or a new member.',
    ...(grown && from === '' ? [] : [lossOf(findings, source)]),
    ...(grown ? [aliveWarning(grown)] : []),
    ...forkWarnings(findings, source),
    ...outdatedWarnings(findings),
  ];
}
