/** Decides how `kvutl cluster recover` brings a cluster back, from what the workstation and the machines have found. It does no I/O. */
import { urlsOf } from '../model/addresses.js';
import { comparePositions, type DiskCopy, type Position } from '../model/copies.js';
import type { ListedMember } from '../model/description.js';
import type { InstalledReport } from '../model/machine-report.js';
import type { MachineSighting, Observation } from '../model/observation.js';
import type { ProblemCode } from '../model/problem.js';
import { isSplit, type Candidate, type Ranking } from './candidates.js';
import { spareOf } from './majority.js';
import { onCluster } from './operations.js';
import { confirmedRosterOf, hasProcess, verdictOf } from './standing.js';

/** A machine that has a member, or is meant to get it. A member that moves has two. */
export interface Site {
  /** With the address that the member has on this machine. */
  readonly member: ListedMember;
  /** `former` is the machine that a member leaves, and `new` the one that it moves to. */
  readonly role: 'same' | 'former' | 'new';
  readonly place: string;
  /** It is `not-asked` if the operator has left the member out. */
  readonly machine: MachineSighting;
  /** The machine's report, if it is about this member. */
  readonly installed: InstalledReport | undefined;
  readonly disk?: DiskCopy | undefined;
  /** Why the machine has not said what its disk has. */
  readonly diskProblem?: string | undefined;
  readonly diskProblemCode?: ProblemCode | undefined;
  /** Why it cannot read the target to which the recovered cluster would write its backup. */
  readonly targetProblem?: string | undefined;
}

export interface Scene {
  /** The members at the addresses that they had before the recovery. */
  readonly observation: Observation;
  readonly sites: readonly Site[];
  readonly ranking: Ranking;
  readonly ownIds: readonly string[];
  /** Whether the folder has a restore or a recovery that has not happened yet. */
  readonly isPrepared: boolean;
  /** The peer URLs to which an earlier recovery has moved members. The member list may still lack them. */
  readonly movedUrls: readonly string[];
}

export interface Choices {
  /** The operator's choice of a candidate or of a snapshot file. */
  readonly source?: Candidate | 'file' | undefined;
  readonly hasNewTarget: boolean;
}

export type RecoveryPlan =
  | { readonly kind: 'refused'; readonly text: string; readonly remedy: string }
  /** The members go on with their own data. Those in `starts` are not serving yet. */
  | {
      readonly kind: 'resume';
      readonly starts: readonly Site[];
      /** Those of `starts` that must not vote in the first election. */
      readonly latecomers: readonly Site[];
      /** These have lost their data, and start once there is a quorum. */
      readonly repairs: readonly Site[];
      /** The members that the running cluster has to replace. */
      readonly left: readonly Site[];
    }
  /** The `founders` begin a new cluster from one copy. `sources` are equal copies, to be tried in this order. */
  | {
      readonly kind: 'refound';
      readonly sources: readonly Candidate[] | 'file';
      readonly founders: readonly Site[];
      readonly left: readonly Site[];
    };

const refused = (text: string, remedy: string): RecoveryPlan => ({ kind: 'refused', text, remedy });

const namesOf = (sites: readonly Site[]): string =>
  [...new Set(sites.map(({ member }) => member.name))].join(', ');

/** The machines on which the members are meant to run. */
const homesOf = ({ sites }: Scene): Site[] => sites.filter(({ role }) => role !== 'former');

export const needsPrograms = ({ diskProblemCode: code }: Site): boolean =>
  code === 'no-programs' || code === 'too-old';

export const isServing = ({ installed }: Site): boolean => installed?.condition?.state === 'ready';

export const servesAnywhere = (observation: Observation, sites: readonly Site[]): boolean =>
  sites.some(isServing) ||
  observation.members.some((each) => verdictOf(observation, each).state === 'serving');

/** Whether the member can start on this disk, and counts as a voter of the current cluster. */
function isIntact({ member, installed, disk }: Site, { ranking }: Scene): boolean {
  if (installed === undefined || disk === undefined || disk.isSetAside || disk.hasConflict)
    return false;
  if (installed.problems.some(({ code }) => code === 'foreign-data')) return false;
  if (installed.dataId !== member.dataId && member.adoptsData !== true) return false;
  if (!ranking.current.some(({ copy }) => copy === disk) || disk.memberId === undefined)
    return false;
  const voters = votersIn(ranking);
  return voters === undefined || voters.some(({ id }) => id === disk.memberId);
}

/** The voters according to the newest disk. A store that has not applied its founding yet lists none. */
export function votersIn({ current }: Ranking): DiskCopy['voters'] | undefined {
  const [voters] = current.flatMap((each) => (each.kind === 'disk' ? [each.copy.voters] : []));
  return voters?.length === 0 ? undefined : voters;
}

function majorityOf({ ranking, sites }: Scene): number {
  const count = votersIn(ranking)?.length ?? new Set(sites.map(({ member }) => member.name)).size;
  return count - spareOf(count);
}

const countBehind = (intact: readonly Site[], position: Position): number =>
  intact.filter(({ disk }) => disk && comparePositions(disk.last, position) < 0).length;

/**
 * Raft loses nothing if a majority starts on its own data. That does not hold for disks that were rolled back, as from images of virtual
 * machines: if a majority lacks an entry that another copy knows to be committed, it could elect a leader without that entry. The same goes
 * for any entry of a copy that takes no part in the election. If such disks have already gone on by themselves, only the operator can choose.
 */
function canResume(intact: readonly Site[], scene: Scene): boolean {
  const majority = majorityOf(scene);
  const isSafe = ({ copy }: Candidate): boolean => {
    const votes = intact.some(({ disk }) => disk && comparePositions(disk.last, copy.last) >= 0);
    return countBehind(intact, votes ? copy.committed : copy.last) < majority;
  };
  return (
    intact.length >= majority && !isSplit(scene.ranking) && scene.ranking.current.every(isSafe)
  );
}

/**
 * Returns the members that must wait until the others have a leader. If a majority lacks the end of the newest log, that end was either never
 * acknowledged, or their disks were rolled back. A bare majority that includes the newest log elects nobody without it, which is right in both cases.
 */
function latecomersOf(intact: readonly Site[], scene: Scene): Site[] {
  const sorted = intact.toSorted((a, b) =>
    a.disk && b.disk ? comparePositions(b.disk.last, a.disk.last) : 0,
  );
  const [newest, majority] = [sorted[0]?.disk, majorityOf(scene)];
  return newest && countBehind(intact, newest.last) >= majority ? sorted.slice(majority) : [];
}

/** With a quorum, the cluster repairs a member that has lost its data, or whose data are damaged. */
const isRepairable = ({ role, member, installed, disk }: Site): boolean =>
  role === 'same' &&
  member.isEvicted !== true &&
  installed?.dataId === member.dataId &&
  !installed.problems.some(({ code }) => code === 'foreign-data') &&
  (disk === undefined || disk.isSetAside || disk.memberId === undefined);

/** An outdated folder has the former machine of a member that was replaced since. Nothing must start there. */
function isListedElsewhere({ role, member }: Site, scene: Scene): boolean {
  const { peerUrl } = urlsOf(member);
  const listed = confirmedRosterOf(scene.observation) ?? votersIn(scene.ranking) ?? [];
  const urls = listed.find(({ name }) => name === member.name)?.peerUrls;
  return role === 'same' && urls !== undefined && ![...urls, ...scene.movedUrls].includes(peerUrl);
}

function resume(scene: Scene, intact: readonly Site[]): RecoveryPlan {
  const { observation } = scene;
  const serving = observation.members
    .filter((each) => verdictOf(observation, each).state === 'serving')
    .map(({ name }) => name);
  const down = homesOf(scene).filter(
    (site) =>
      !isServing(site) &&
      site.installed?.isInMaintenance !== true &&
      (site.role === 'new' || !serving.includes(site.member.name)),
  );
  const placed = down.filter((site) => !isListedElsewhere(site, scene));
  const starts = placed.filter((site) => intact.includes(site));
  const repairs = placed.filter((site) => !intact.includes(site) && isRepairable(site));
  const adopted = starts.filter(({ role, member }) => role === 'new' && member.formerTls);
  if (adopted.length > 0) {
    return refused(
      `${namesOf(adopted)} cannot move with the certificates from before the adoption`,
      `to found the cluster again at the new addresses, add --from ${scene.ranking.current[0]?.id ?? 'MEMBER'}.`,
    );
  }
  const left = down.filter((site) => !starts.includes(site) && !repairs.includes(site));
  const latecomers = servesAnywhere(observation, scene.sites) ? [] : latecomersOf(starts, scene);
  return { kind: 'resume', starts, latecomers, repairs, left };
}

function whileServing(scene: Scene, { source, hasNewTarget }: Choices): RecoveryPlan {
  const { observation, ownIds, isPrepared } = scene;
  const stop = onCluster(observation, 'stop');
  if (isPrepared) {
    return refused(
      'a recovery or a restore is prepared, but the old cluster is serving',
      `to keep that cluster, run ${onCluster(observation, 'restore', '--cancel')} and ${onCluster(observation, 'apply')}. Otherwise first run ${stop}.`,
    );
  }
  if (source !== undefined || hasNewTarget)
    return refused('the cluster has its quorum', `to replace it all the same, first run ${stop}.`);
  const isOther = observation.members.some(
    ({ direct }) =>
      direct.state === 'responds' && direct.hasQuorum && !ownIds.includes(direct.etcdId),
  );
  if (isOther) {
    return refused(
      'a cluster with another ID is serving, as after a restore from another copy of the folder',
      `use that copy. If it is lost, run ${onCluster(observation, 'sync')}.`,
    );
  }
  const roster = confirmedRosterOf(observation);
  const isListed = ({ member }: Site): boolean =>
    roster?.some(({ name }) => name === member.name) ?? true;
  const moved = scene.sites.filter(
    (site) => site.role === 'former' && isServing(site) && !sharesMachine(site, scene),
  );
  if (moved.length > 0)
    return refused(
      `${namesOf(moved)} is serving on its present machine`,
      `to move it, use ${onCluster(observation, 'replace', 'NAME=HOST')}.`,
    );
  return resume(
    scene,
    homesOf(scene).filter((site) => isIntact(site, scene) && isListed(site)),
  );
}

/** Whether both addresses of a member lead to one machine. */
const sharesMachine = ({ member, installed }: Site, { sites }: Scene): boolean =>
  sites.some(
    (each) =>
      each.role === 'new' &&
      each.member.name === member.name &&
      each.installed?.dataId === installed?.dataId,
  );

/** Refuses an address that is probably mistyped. A machine that is simply gone is no reason to refuse. */
function addressRefusal(scene: Scene): RecoveryPlan | undefined {
  for (const { member, role, place, machine, installed } of homesOf(scene)) {
    const { name } = member;
    if (role === 'new' && machine.state === 'failed' && machine.code === 'unreachable')
      return refused(
        `the new machine of ${name} cannot be reached at ${place}`,
        `check the address, or go on with --without ${name}.`,
      );
    const occupant = machine.state === 'seen' ? machine.report.member : undefined;
    if (occupant === undefined || installed !== undefined) continue;
    const isOurs = occupant.clusterId === scene.observation.clusterId;
    return refused(
      `${place}, which is meant for ${name}, has the member ${occupant.name} of ${isOurs ? 'this' : 'another'} cluster`,
      `give each member the present address of its own machine, as NAME=HOST, or go on with --without ${name}.`,
    );
  }
  return undefined;
}

/** Nothing may be given up while a copy that exists has not been compared. */
function blindnessRefusal(scene: Scene, { source }: Choices): RecoveryPlan | undefined {
  const { observation, sites } = scene;
  for (const seen of observation.members) {
    const own = sites.filter(({ member }) => member.name === seen.name);
    const verdict = verdictOf(observation, seen);
    // A process that refuses our TLS may be a stranger that has got the address.
    if (seen.direct.state === 'refused' || !hasProcess(verdict)) continue;
    if (own.some(({ installed }) => installed !== undefined)) continue;
    return refused(
      `${seen.name} ${verdict.fact}, but this command cannot ask its machine for its data, or stop it`,
      'make ssh work on that machine. To give up its data instead, switch it off.',
    );
  }
  const unread = sites.find(
    (site) =>
      site.diskProblemCode !== undefined &&
      site.diskProblemCode !== 'damaged' &&
      !needsPrograms(site),
  );
  if (unread !== undefined && source === undefined) {
    return refused(
      `${unread.member.name} may have the newest data, but they could not be read`,
      'correct the cause that is named above. To give up those data, choose a copy with --from.',
    );
  }
  const withdrawn = sites.find(
    ({ installed }) =>
      installed?.condition?.state === 'waiting' && installed.condition.phase === 'withdrawn',
  );
  if (withdrawn === undefined || source !== undefined) return undefined;
  const { member } = withdrawn;
  return refused(
    `the data of ${member.name} were deleted while it ran. Its open files may be the newest copy, and would be gone if it stopped`,
    `save them with \`kvctl snapshot save FILE --endpoints ${urlsOf(member).clientUrl}\`. Then repeat this command with --from, and name that file or a newer copy from the list above.`,
  );
}

/** A founding needs every founder, so one that cannot take part must be known before any data are set aside. */
function founderRefusal(site: Site): RecoveryPlan | undefined {
  const { name } = site.member;
  const orWithout = `or go on with --without ${name}.`;
  if (needsPrograms(site))
    return refused(
      `${site.place} lacks the programs of this release`,
      `add --archive FILE, ${orWithout}`,
    );
  if (site.machine.state === 'failed')
    return refused(
      `the machine of ${name} responds, but cannot be used`,
      `correct the cause that is named above, ${orWithout}`,
    );
  if (site.installed?.isInMaintenance === true)
    return refused(
      `${name} is stopped for maintenance`,
      `end that with \`kvutl cluster start\`, ${orWithout}`,
    );
  if (site.targetProblem === undefined) return undefined;
  return refused(
    `${name} cannot read the backup's target, which a member needs when it starts without data: ${site.targetProblem}`,
    `correct that, or give the cluster a new target with --backup, ${orWithout}`,
  );
}

export const isLost = ({ machine }: Site): boolean =>
  machine.state === 'not-asked' || (machine.state === 'failed' && machine.code === 'unreachable');

function refound(scene: Scene, choices: Choices): RecoveryPlan {
  const { ranking, observation } = scene;
  const { source } = choices;
  const founders = homesOf(scene).filter((site) => !isLost(site));
  if (founders.length === 0) {
    return refused(
      'no machine of the cluster can be reached',
      `if they have new addresses, or you have new machines, name them: ${onCluster(observation, 'recover', 'NAME=HOST')}.`,
    );
  }
  const [refusal] = [blindnessRefusal(scene, choices), ...founders.map(founderRefusal)].filter(
    (each) => each !== undefined,
  );
  if (refusal !== undefined) return refusal;
  const left = homesOf(scene).filter(isLost);
  if (source !== undefined)
    return { kind: 'refound', sources: source === 'file' ? source : [source], founders, left };
  const [newest] = ranking.current;
  if (newest === undefined) {
    return refused(
      "no copy of the cluster's present data was found",
      'check that the disks and the backup are mounted. To begin from another copy in the list above, or from a snapshot file, name it with --from.',
    );
  }
  const [rival] = ranking.rivals.filter((each) => each !== newest);
  if (rival !== undefined) {
    return refused(
      `${newest.id} and ${rival.id} are copies of different histories, and each may have acknowledged writes that the other lacks`,
      `choose with --from ${newest.id} or --from ${rival.id}. The other copy is kept.`,
    );
  }
  const sources = ranking.current.filter(
    ({ copy }) => comparePositions(copy.last, newest.copy.last) === 0,
  );
  return { kind: 'refound', sources, founders, left };
}

export function planDisaster(scene: Scene, choices: Choices): RecoveryPlan {
  const wrongAddress = addressRefusal(scene);
  if (wrongAddress !== undefined) return wrongAddress;
  if (servesAnywhere(scene.observation, scene.sites)) return whileServing(scene, choices);
  // A prepared recovery may have run on machines that cannot be seen now, so the old cluster must not simply go on.
  if (choices.source !== undefined || choices.hasNewTarget || scene.isPrepared)
    return refound(scene, choices);
  const intact = homesOf(scene).filter(
    (site) => isIntact(site, scene) && site.installed?.isInMaintenance !== true,
  );
  return canResume(intact, scene) ? resume(scene, intact) : refound(scene, choices);
}
