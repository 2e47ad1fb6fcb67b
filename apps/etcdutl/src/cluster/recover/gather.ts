/** Asks the machines, their disks and the backup what is left of a cluster. It changes nothing. */
import type { Revocations } from '@kv/backup';
import { errorOf } from '@kv/base';
import { ownIdsOf } from '../folder/check.js';
import type { Draft } from '../folder/draft.js';
import { bucketSettingsOf, variablesOf } from '../folder/member-settings.js';
import { observeDirectly } from '../folder/observe.js';
import { withoutRestore } from '../folder/prepared-restore.js';
import { urlsOf } from '../model/addresses.js';
import {
  comparePositions,
  type BackupContents,
  type Copy,
  type Examiner,
} from '../model/copies.js';
import type { Description, ListedMember } from '../model/description.js';
import { parseEnv } from '../model/env-file.js';
import { problemOf } from '../model/problem.js';
import { rankCandidates, type Candidate } from '../plan/candidates.js';
import { isServing, needsPrograms, type Scene, type Site } from '../plan/recovery.js';
import type { Host } from '../remote/host.js';
import { sightMachine } from '../remote/observe.js';

/** Where the command may look. */
export interface Reach {
  /** Returns the machine at the member's address, and always the same object for it. */
  readonly hostOf: (member: ListedMember) => Host;
  readonly workstation: Examiner;
}

export interface Wanted {
  /** All members, with the addresses at which they are meant to run. */
  readonly members: readonly ListedMember[];
  /** The members whose machines are not asked. */
  readonly without: readonly string[];
  /** Where the recovered cluster writes its backup. */
  readonly target: string | undefined;
}

export interface Findings extends Scene {
  /** Who can export each candidate, in the order in which to try them. The folder itself has a prepared one. */
  readonly readers: ReadonlyMap<Candidate, readonly Reader[]>;
  /** The copy from which the present cluster was recovered, if it was. */
  readonly origin: Copy | undefined;
  /** The records of restores and recoveries in the folder and in the backup. */
  readonly records: readonly string[];
  readonly revocations: readonly Revocations[];
  /** One clause for each place that could not be seen. */
  readonly unseen: readonly string[];
}

export interface Reader {
  readonly examiner: Examiner;
  readonly settings: Readonly<Record<string, string>>;
  /** Set for a history. */
  readonly target?: string;
}

interface Listing extends Reader {
  readonly target: string;
  /** Undefined for the workstation. */
  readonly site: Site | undefined;
  readonly contents?: BackupContents;
  readonly problem?: string;
}

/** A member that a prepared recovery has left out no longer has its file. */
function settingsOf(draft: Draft, old: Description, member: ListedMember): Record<string, string> {
  const path = `${member.name}/etcd.env`;
  const derived = variablesOf(old, member).map(({ name, value }) => [name, value] as const);
  return Object.fromEntries([...derived, ...parseEnv(draft.read(path) ?? '', path)]);
}

async function visit(
  { id }: Description,
  member: ListedMember,
  role: Site['role'],
  host: Host | undefined,
): Promise<Site> {
  const machine = host ? await sightMachine(host) : ({ state: 'not-asked' } as const);
  const occupant = machine.state === 'seen' ? machine.report.member : undefined;
  const isOwn = occupant?.clusterId === id && occupant.name === member.name;
  const place = host?.place ?? new URL(urlsOf(member).clientUrl).host;
  return { member, role, place, machine, installed: isOwn ? occupant : undefined };
}

async function withDisk(site: Site, { examiner, settings }: Reader): Promise<Site> {
  try {
    return { ...site, disk: (await examiner.inspectDisk({ settings })) ?? undefined };
  } catch (error) {
    return { ...site, diskProblem: errorOf(error).message, diskProblemCode: problemOf(error).code };
  }
}

async function list(site: Site | undefined, reader: Reader, target: string): Promise<Listing> {
  const { examiner, settings } = reader;
  return examiner.inspectBackup({ target, settings }).then(
    (contents) => ({ ...reader, target, site, contents }),
    (error: unknown) => ({ ...reader, target, site, problem: errorOf(error).message }),
  );
}

/** Each machine may see another state of a share, or a private folder at its path. So the furthest end of each history counts. */
function addHistories(readers: Map<Candidate, Reader[]>, listings: readonly Listing[]): void {
  const found = listings
    .flatMap((listing) => (listing.contents?.histories ?? []).map((copy) => ({ listing, copy })))
    .sort((a, b) => comparePositions(b.copy.last, a.copy.last));
  for (const id of new Set(found.map(({ copy }) => copy.id))) {
    const all = found.filter(({ copy }) => copy.id === id);
    const copy = all[0]?.copy;
    if (copy === undefined) continue;
    const complete = all.filter((each) => comparePositions(each.copy.last, copy.last) === 0);
    readers.set(
      { id, kind: 'history', copy },
      complete.map(({ listing }) => listing),
    );
  }
}

/** Both addresses of a member may lead to the same machine. */
const isSeenTwice = ({ role, member, disk }: Site, sites: readonly Site[]): boolean =>
  role === 'former' &&
  sites.some(
    (each) =>
      each.role === 'new' &&
      each.member.name === member.name &&
      JSON.stringify(each.disk) === JSON.stringify(disk),
  );

/** `listings` are those of the cluster's own target. */
function unseenOf(sites: readonly Site[], listings: readonly Listing[]): string[] {
  const machines = sites.flatMap((site) => {
    const { member, role, place, machine, diskProblem } = site;
    const { name } = member;
    // The operator has said where the member is now, and its data are there.
    const hasMoved = sites.some(
      (each) => each.member.name === name && each.role === 'new' && each.disk,
    );
    if (role === 'former' && hasMoved) return [];
    if (machine.state === 'not-asked') return [`${name} on ${place}: you have left it out`];
    // The machine's own message advises `apply`, which must not be run now.
    if (needsPrograms(site)) return [`${name} on ${place}: it lacks the programs of this release`];
    const reason = machine.state === 'failed' ? machine.reason : diskProblem;
    return reason === undefined ? [] : [`${name} on ${place}: ${reason}`];
  });
  const target = listings[0]?.target;
  if (target === undefined || listings.some(({ contents }) => contents?.histories[0]))
    return machines;
  const problem = listings.findLast((each) => each.problem !== undefined)?.problem;
  return [...machines, `the backup in ${target}: ${problem ?? 'it is empty, or not mounted'}`];
}

/** `present` is the folder's description. If it has a prepared restore, the cluster from before that is examined too. */
export async function gather(
  draft: Draft,
  present: Description,
  wanted: Wanted,
  { hostOf, workstation }: Reach,
): Promise<Findings> {
  const old = withoutRestore(present);
  const readerOf = ({ member }: Site): Reader => ({
    examiner: hostOf(member),
    settings: settingsOf(draft, old, member),
  });
  const places = wanted.members.flatMap((member): [ListedMember, Site['role']][] => {
    const before = old.members.find(({ name }) => name === member.name) ?? member;
    if (urlsOf(before).peerUrl === urlsOf(member).peerUrl) return [[member, 'same']];
    return [
      [member, 'new'],
      [before, 'former'],
    ];
  });
  const [direct, ...visited] = await Promise.all([
    observeDirectly(draft, old),
    ...places.map(([member, role]) =>
      visit(old, member, role, wanted.without.includes(member.name) ? undefined : hostOf(member)),
    ),
  ]);
  // The former address of a member may be another's by now.
  const isOpen = ({ machine, role, installed }: Site): boolean =>
    machine.state === 'seen' &&
    (installed !== undefined || (role !== 'former' && machine.report.member === undefined));

  // The backup is read before the disks. In the other order, a member that still writes would seem to be behind it.
  const targets = [...new Set([old.backup?.target, present.backup?.target, wanted.target])];
  const listings: Listing[] = [];
  for (const target of targets.filter((each) => each !== undefined)) {
    const own = { examiner: workstation, settings: bucketSettingsOf(draft, present) };
    listings.push(await list(undefined, own, target));
    const asked = visited.filter(isOpen).map((site) => list(site, readerOf(site), target));
    listings.push(...(await Promise.all(asked)));
  }
  const sites = await Promise.all(
    visited.map(async (site): Promise<Site> => {
      const own = listings.find((each) => each.site === site && each.target === wanted.target);
      const found = isOpen(site) && !isServing(site) ? await withDisk(site, readerOf(site)) : site;
      return { ...found, targetProblem: own?.problem };
    }),
  );

  const readers = new Map<Candidate, Reader[]>();
  for (const site of sites.filter((each) => !isSeenTwice(each, sites))) {
    const { member, role, place, disk: copy } = site;
    const id = role === 'former' ? `${member.name}@${place.replace(/.*@/, '')}` : member.name;
    const isEvicted = member.isEvicted === true;
    if (copy) readers.set({ id, kind: 'disk', copy, isEvicted }, [readerOf(site)]);
  }
  addHistories(readers, listings);
  const prepared = present.beforeRestore && present.restore?.recovered;
  if (prepared) readers.set({ id: 'prepared', kind: 'prepared', copy: prepared }, []);

  // Data that bear the label of this founding are the cluster's, even if no command has recorded its ID.
  const labelled = sites.flatMap(({ disk }) =>
    disk?.label?.startsWith(`${old.id}/${old.token}/`) === true ? [disk.etcdId] : [],
  );
  const ownIds = [...new Set([...(await ownIdsOf(present)), ...labelled])];
  const records = [
    ...(old.supersedes ?? []),
    ...listings.flatMap(({ contents }) => contents?.records ?? []),
  ];
  const members = direct.members.map((member) => {
    const site = sites.find((each) => each.member.name === member.name && each.role !== 'new');
    return { ...member, machine: site?.machine ?? member.machine };
  });
  return {
    observation: { ...direct, members },
    sites,
    ownIds,
    isPrepared: present.beforeRestore !== undefined,
    movedUrls: Object.values(old.moved ?? {}),
    ranking: rankCandidates([...readers.keys()], ownIds, records),
    records,
    revocations: listings.flatMap(({ contents }) => contents?.revocations ?? []),
    readers,
    origin: old.restore?.recovered,
    unseen: unseenOf(
      sites,
      listings.filter(({ target }) => target === old.backup?.target),
    ),
  };
}
