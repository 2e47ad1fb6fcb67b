/**
 * Machines, Raft logs and a backup in memory. Unlike a `World`, it can hold several clusters and diverging logs at once. Its elections are
 * as unkind as Raft allows: any member that a majority would vote for may win, and overwrites the others.
 */
import { parseSupersessions, supersedes } from '@kv/backup';
import { bumpAbove } from '@kv/base/revision-bump';
import { clusterIdOf, foundingMemberId } from '@kv/member';
import { comparePositions, type Position } from '../cluster/model/copies.js';
import type { MemberManifest } from '../cluster/model/member-folder.js';
import {
  configOf,
  MOVED_VARIABLE,
  SUPERSEDES_VARIABLE,
  type Settings,
} from '../cluster/model/settings.js';

/** `write` is unique. It is absent in the empty entry of a new leader. */
interface Entry {
  readonly term: number;
  readonly write?: number;
  /** The revisions that a forced start has skipped here. */
  readonly skip?: number;
}

export interface Log {
  readonly etcdId: string;
  /** A forced start changes it, and keeps `etcdId`. */
  readonly identity: string;
  /** The revision and the writes with which the cluster was founded. */
  readonly base: number;
  readonly inherited: readonly number[];
  readonly entries: readonly Entry[];
}

export interface Listed {
  readonly id: string;
  readonly name: string;
  readonly peerUrl: string;
}

export interface Disk extends Log {
  readonly label: string;
  readonly memberId: string;
  readonly commit: number;
  readonly forced?: { readonly from: string; readonly index: number } | undefined;
  /** The record with which a forced start has superseded the other members. */
  readonly record?: string | undefined;
  readonly members: readonly Listed[];
}

export interface History extends Log {
  readonly id: string;
  readonly firstIndex: number;
  readonly timeMs: number;
  readonly parent?: { readonly id: string; readonly revision: number } | undefined;
}

export interface Install {
  readonly manifest: MemberManifest;
  readonly settings: Settings;
  readonly snapshot: Log | undefined;
  readonly revoked: readonly string[];
}

export interface Machine {
  host: string;
  isOn: boolean;
  /**
   * Why the workstation cannot log in although the machine is on. One that is `cut` off is at another site: it reaches the backup and the others
   * there, and serves its own clients.
   */
  trouble?: 'cut' | 'slow' | 'refusing' | undefined;
  /** Whether it would refuse an install, for want of space. */
  isFull?: boolean;
  isRunning: boolean;
  /** Whether its member has exited because of a record. */
  isSuperseded: boolean;
  install?: Install | undefined;
  disk?: Disk | undefined;
  readonly setAside: Disk[];
}

export const writesOf = ({ inherited, entries }: Log): number[] => [
  ...inherited,
  ...entries.flatMap(({ write }) => write ?? []),
];

export function positionOf({ base, entries }: Log, index: number = entries.length): Position {
  const prefix = entries.slice(0, index);
  const revision = prefix.reduce(
    (sum, { write, skip = 0 }) => sum + skip + (write === undefined ? 0 : 1),
    base,
  );
  return { term: prefix.at(-1)?.term ?? 0, index, revision };
}

/** The number of a write stands in for the checksum of its request. */
export const outlineOf = (log: Log): string =>
  [
    ...log.entries.map(({ term, write = 0 }, n) => `${n + 1}-${term}-${write}`),
    `${log.entries.length}-${positionOf(log).term}`,
  ].join(' ');

const sharedLength = (a: Log, b: Log): number => {
  const first = a.entries.findIndex((entry, n) => b.entries[n] !== entry);
  return first < 0 ? a.entries.length : first;
};

const BACKUP_INTERVAL_MS = 60_000;

const areLinked = (a: Machine, b: Machine): boolean =>
  (a.trouble === 'cut') === (b.trouble === 'cut');

const hostIn = (url: string): string => new URL(url).hostname;

const labelOf = ({ manifest, settings }: Install): string =>
  [manifest.clusterId, configOf(settings).token, manifest.name].join('/');

const foundersOf = ({ settings }: Install): Listed[] =>
  configOf(settings)
    .initialCluster.split(',')
    .map((entry) => {
      const [name = '', peerUrl = ''] = entry.split('=');
      return {
        name,
        peerUrl,
        id: foundingMemberId([peerUrl], configOf(settings).token).toString(16),
      };
    });

export class Site {
  readonly machines: Machine[] = [];
  histories: History[] = [];
  readonly records: Set<string> = new Set();
  /** The revoked certificates that the target has, by the ID of their cluster. */
  readonly revocations: Map<string, readonly string[]> = new Map();
  nowMs: number = Date.UTC(2030, 0);
  /** Every acknowledged write, with the cluster and the revision that its client has seen. */
  readonly ledger: Map<number, { identity: string; revision: number }> = new Map();
  /** The revision of every write, also of one that was never acknowledged. */
  readonly revisions: Map<number, number> = new Map();
  /** Whether the members reach the backup. */
  hasTarget: boolean = true;
  readonly #random: (below: number) => number;
  /** The members of each cluster that has a quorum, by its identity and beginning with the leader. */
  #quorums = new Map<string, Machine[]>();
  #count = 1;

  constructor(random: (below: number) => number) {
    this.#random = random;
  }

  next(): number {
    return ++this.#count;
  }

  add(host: string): Machine {
    const machine = { host, isOn: true, isRunning: false, isSuperseded: false, setAside: [] };
    this.machines.push(machine);
    return machine;
  }

  at(host: string): Machine | undefined {
    return this.machines.find((each) => each.isOn && each.host === host);
  }

  /** The members that serve together with this one. */
  quorumOf(machine: Machine | undefined): readonly Machine[] | undefined {
    return [...this.#quorums.values()].find((all) => machine && all.includes(machine));
  }

  /** A member cannot listen on an address that its machine no longer has. */
  start(machine: Machine): void {
    const { install, disk, isOn, isSuperseded } = machine;
    if (!isOn || install === undefined || isSuperseded) return;
    if (hostIn(install.manifest.peerUrl) !== machine.host) return;
    machine.isRunning = disk === undefined || disk.label === labelOf(install);
  }

  /** Lets everything happen that needs no operator. */
  settle(): void {
    for (const machine of this.#running()) this.#found(machine);
    for (const machine of this.#running()) this.#lookForRecords(machine);
    this.#elect();
    for (const machine of this.#running()) this.#join(machine);
    for (const machine of this.hasTarget ? [...this.#quorums.values()].flat() : []) {
      for (const record of this.#recordsOf(machine)) this.records.add(record);
      const [etcdId, revoked] = [machine.disk?.etcdId ?? '', machine.install?.revoked ?? []];
      this.revocations.set(etcdId, [
        ...new Set([...(this.revocations.get(etcdId) ?? []), ...revoked]),
      ]);
    }
    for (const machine of this.#running()) this.#lookForRecords(machine);
    this.#elect();
  }

  /** The members that serve at the other site. */
  farQuorum(): readonly Machine[] | undefined {
    return [...this.#quorums.values()].find(([leader]) => leader?.trouble === 'cut');
  }

  /** A quorum at the other site goes on meanwhile, with or without writes. */
  pass(ms: number): void {
    const rounds = (): number => Math.floor(this.nowMs / BACKUP_INTERVAL_MS);
    const before = rounds();
    this.nowMs += ms;
    const quorum = this.farQuorum();
    if (quorum === undefined) return;
    if (this.#random(4) === 0) this.write(quorum, 1);
    if (rounds() > before) this.backUp(quorum);
  }

  /** Does what the daemon does for `--force-new-cluster`. */
  force(machine: Machine): void {
    const { disk } = machine;
    if (disk === undefined) return;
    const { term, revision } = positionOf(disk);
    const backedUp = this.hasTarget ? this.histories.map((each) => positionOf(each).revision) : [];
    const members = disk.members.filter(({ id }) => id === disk.memberId);
    const skip = disk.members.length > 1 ? bumpAbove(Math.max(0, ...backedUp), revision) : 0;
    const entries = [...disk.entries, { term, skip }];
    const identity = `i${this.next()}`;
    machine.disk = {
      ...{ ...disk, identity, members, entries, commit: entries.length },
      forced: { from: disk.identity, index: entries.length },
      record: `${disk.etcdId}-${disk.identity}:${identity}`,
    };
  }

  /** The leader appends `count` writes, and only `reached` store them. They are acknowledged if those are a majority. */
  write(quorum: readonly Machine[], count: number, reached: readonly Machine[] = quorum): void {
    const [leader] = quorum;
    const disk = leader?.disk;
    if (leader === undefined || disk === undefined) return;
    const { term } = positionOf(disk);
    const fresh = Array.from({ length: count }, () => ({ term, write: this.next() }));
    const log = { ...disk, entries: [...disk.entries, ...fresh] };
    for (const [n, { write }] of fresh.entries())
      this.revisions.set(write, positionOf(disk).revision + n + 1);
    const holders = new Set([leader, ...reached]);
    const isCommitted = holders.size > disk.members.length / 2;
    for (const machine of holders) {
      // A follower learns of the commit later, and a leader may not have synced it.
      const knows = isCommitted && this.#random(2) === 0;
      this.#copy(machine, { ...log, commit: knows ? log.entries.length : disk.commit });
    }
    if (!isCommitted) return;
    for (const [n, { write }] of log.entries.entries()) {
      if (write !== undefined && n >= disk.entries.length)
        this.ledger.set(write, {
          identity: log.identity,
          revision: positionOf(log, n + 1).revision,
        });
    }
  }

  /** The leader's whole log must be committed. */
  backUp([leader]: readonly Machine[]): void {
    const disk = leader?.disk;
    if (disk === undefined || !this.hasTarget) return;
    const { etcdId, identity, base, inherited, entries } = disk;
    const own = this.histories.filter((each) => each.etcdId === etcdId);
    const continued = own.findLast(
      (each) => each.identity === identity && sharedLength(each, disk) === each.entries.length,
    );
    const last = own.at(-1);
    const parent = last && {
      id: last.id,
      revision: positionOf(last, sharedLength(last, disk)).revision,
    };
    const history = {
      ...(continued ?? { id: `h${this.next()}`, parent, firstIndex: entries.length }),
      timeMs: this.nowMs,
      identity,
      etcdId,
      base,
      inherited,
      entries,
    };
    this.histories = [...this.histories.filter((each) => each !== continued), history];
  }

  changeMembers(
    quorum: readonly Machine[],
    change: (members: readonly Listed[]) => Listed[],
  ): void {
    const disk = quorum[0]?.disk;
    if (disk === undefined) return;
    const entries = [...disk.entries, { term: positionOf(disk).term }];
    const log = { ...disk, entries, commit: entries.length, members: change(disk.members) };
    for (const machine of quorum) this.#copy(machine, log);
    this.settle();
  }

  #running(): Machine[] {
    return this.machines.filter(({ isOn, isRunning }) => isOn && isRunning);
  }

  #copy(machine: Machine, from: Disk): void {
    if (machine.disk)
      machine.disk = { ...from, label: machine.disk.label, memberId: machine.disk.memberId };
  }

  #recordsOf({ install, disk }: Machine): string[] {
    return [
      install?.settings.get(SUPERSEDES_VARIABLE)?.split(',') ?? [],
      disk?.record ?? [],
    ].flat();
  }

  #peersOf(own: Machine): { id: string; machine: Machine | undefined }[] {
    const { disk, install } = own;
    const moved = new Map(
      (install?.settings.get(MOVED_VARIABLE)?.split(',') ?? []).map(
        (each) => each.split('=') as [string, string],
      ),
    );
    return (disk?.members ?? []).map(({ id, peerUrl }) => ({
      id,
      machine: this.#running().find(
        (each) => each.host === hostIn(moved.get(id) ?? peerUrl) && areLinked(own, each),
      ),
    }));
  }

  #lookForRecords(machine: Machine): void {
    const { disk } = machine;
    if (disk === undefined) return;
    const ofPeers = this.#peersOf(machine).flatMap(({ machine: peer }) =>
      peer?.disk ? this.#recordsOf(peer) : [],
    );
    const records = parseSupersessions(
      [...(this.hasTarget ? this.records : []), ...ofPeers].join(),
    );
    if (
      !records.some((record) =>
        supersedes(record, { clusterId: disk.etcdId, identity: disk.identity }),
      )
    )
      return;
    Object.assign(machine, { isRunning: false, isSuperseded: true });
  }

  #elect(): void {
    const before = this.#quorums;
    this.#quorums = new Map();
    const standing = this.#running()
      .map((machine) => ({
        machine,
        rank: [...before.values()].some(([leader]) => leader === machine) ? -1 : this.#random(100),
      }))
      .sort((a, b) => a.rank - b.rank);
    for (const { machine, rank } of standing) {
      const { disk } = machine;
      if (disk === undefined || this.#quorums.has(disk.identity)) continue;
      // One of the two must know where the other is.
      const others = this.#running().filter(
        (other) =>
          other !== machine &&
          other.disk?.identity === disk.identity &&
          disk.members.some(({ id }) => id === other.disk?.memberId) &&
          (this.#peersOf(machine).some((peer) => peer.machine === other) ||
            this.#peersOf(other).some((peer) => peer.machine === machine)),
      );
      const votes = others.filter(
        (each) => each.disk && comparePositions(positionOf(each.disk), positionOf(disk)) <= 0,
      );
      const voters = disk.members.filter(({ name }) => name !== '');
      if (!voters.some(({ id }) => id === disk.memberId)) continue;
      if (votes.length + 1 <= voters.length / 2) continue;
      const entries = rank < 0 ? disk.entries : [...disk.entries, { term: this.next() }];
      for (const each of [machine, ...others])
        this.#copy(each, { ...disk, entries, commit: entries.length });
      this.#quorums.set(disk.identity, [machine, ...others]);
    }
  }

  /** A founding needs all founders, and a target that has no backup of this cluster. */
  #found({ install, disk }: Machine): void {
    if (install === undefined || disk !== undefined || !this.hasTarget) return;
    const members = foundersOf(install);
    const { token, restoreSource } = configOf(install.settings);
    const founders = members.flatMap(({ id, peerUrl }) => {
      const machine = this.#running().find(({ host }) => host === hostIn(peerUrl));
      const own = machine?.disk === undefined ? machine?.install : undefined;
      const isReady =
        own &&
        configOf(own.settings).token === token &&
        (restoreSource === undefined || own.snapshot);
      return machine && own && isReady ? [{ machine, own, id }] : [];
    });
    const etcdId = clusterIdOf(
      members.map(({ peerUrl }) => foundingMemberId([peerUrl], token)),
    ).toString(16);
    const isBarred = this.histories.some(
      (each) => restoreSource === undefined || each.etcdId === etcdId,
    );
    if (founders.length < members.length || isBarred) return;
    const { snapshot, settings } = install;
    const bump = Number(settings.get('ETCD_INITIAL_RESTORE_BUMP_REVISION') ?? 0);
    const log = {
      etcdId,
      identity: `i${this.next()}`,
      base: (snapshot ? positionOf(snapshot).revision : 1) + bump,
      inherited: snapshot ? writesOf(snapshot) : [],
      entries: [{ term: 1 }],
    };
    for (const { machine, own, id } of founders) {
      machine.disk = { ...log, commit: 1, members, memberId: id, label: labelOf(own) };
      machine.install = { ...own, snapshot: undefined };
    }
  }

  /** A member without data joins, or is repaired, under a new ID. */
  #join(machine: Machine): void {
    const { install } = machine;
    if (install === undefined || machine.disk !== undefined) return;
    const { name, peerUrl } = install.manifest;
    for (const quorum of this.#quorums.values()) {
      const [{ disk, install: leader } = machine] = quorum;
      if (!disk || !leader || configOf(leader.settings).token !== configOf(install.settings).token)
        continue;
      const place = disk.members.find((each) => each.peerUrl === peerUrl);
      if (place === undefined || !quorum.every((each) => areLinked(each, machine))) continue;
      const own = { id: this.next().toString(16), name, peerUrl };
      machine.disk = { ...disk, memberId: own.id, label: labelOf(install) };
      quorum.push(machine);
      const members = disk.members.map((each) => (each === place ? own : each));
      const entries = [...disk.entries, { term: positionOf(disk).term }];
      for (const each of quorum)
        this.#copy(each, { ...disk, members, entries, commit: entries.length });
    }
  }
}
