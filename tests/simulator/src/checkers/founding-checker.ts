/**
 * Follows every log that a process creates. No process may found a cluster once an existing one has been shown to it, and no ID may have two
 * logs. The exceptions are the gaps that `docs/guarantees.md` states: a founder without data to which nothing has shown its cluster, and a
 * member that reaches only peers which lag so far that they list its place as unused.
 *
 * The checker does not read the members' responses. It looks at what a peer knew when the process asked it, so it is independent of the
 * protocol and of the code that decides.
 */
import { hexOf } from '@kv/base';
import { foundingMemberId, type BootstrapNetwork, type MemberId } from '@kv/member';
import { dataDirOf } from '@kv/member/internals';
import { logExists, readLog } from '@kv/wal';
import type { FaultyDisk } from '@kv/wal/testing';
import type { Fleet } from '../fleet.js';
import { peerUrlOf, type Machine, type Process } from '../machine.js';
import { promised } from '../violation.js';

const { memberDir, walDir } = dataDirOf('/data', '');

/** How a process has come by the log on which it runs. `gap` is a second log that nothing could have prevented. */
export type LogOrigin = 'kept' | 'first' | 'gap';

export class FoundingChecker {
  /** The number of second logs within the documented gaps. */
  gaps = 0;
  readonly #fleet: Fleet;
  /** The IDs that have had a log. */
  readonly #ids = new Set<MemberId>();
  /** For a disk without a log, the last process that has started on it. That process may create the log and crash before it runs. */
  readonly #creators = new WeakMap<FaultyDisk, Process>();
  /** What has shown an existing cluster to a process when it started. */
  readonly #shown = new WeakMap<Process, string>();
  /** A peer that has responded to a process, and knew that a member had run in its place. */
  readonly #told = new WeakMap<Process, string>();
  /** The processes to which a peer has responded that did not know this. */
  readonly #misled = new WeakSet<Process>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  hasHadLog(id: MemberId | undefined): boolean {
    return id !== undefined && this.#ids.has(id);
  }

  /** Call it when a process starts. Returns the network through which the process must ask its peers. */
  watch(process: Process, network: BootstrapNetwork): BootstrapNetwork {
    const { disk, config } = process.machine;
    if (!hasLog(disk)) this.#creators.set(disk, process);
    if (config.initialClusterState === 'existing') this.#shown.set(process, 'its flags');
    else if (hasClusterFile(disk)) this.#shown.set(process, 'its data directory');
    return {
      ...network,
      get: async (url, ...rest) => {
        const { origin, pathname } = new URL(url);
        const peer = this.#fleet.at(origin);
        const knows = pathname === '/members' && peer ? knowsOf(peer, process.machine) : undefined;
        const response = await network.get(url, ...rest);
        if (response.status !== 200) return response;
        if (knows === true) this.#told.set(process, `the peer ${origin}`);
        else if (knows === false) this.#misled.add(process);
        return response;
      },
    };
  }

  /** Call it when a repair has discarded the log of a machine. */
  discarded({ disk, process }: Machine): void {
    if (process !== undefined) this.#creators.set(disk, process);
  }

  /** Call it when a process joins the network as the member `id`. Throws a Violation if it must not have created its log. */
  started({ machine }: Process, id: MemberId): LogOrigin {
    const creator = this.#creators.get(machine.disk);
    if (creator === undefined) return 'kept';
    this.#creators.delete(machine.disk);
    const isFirst = !this.#ids.has(id);
    this.#ids.add(id);
    // A founder that starts late finds its cluster running, and has nothing to forget.
    if (isFirst && id === machine.memberId) return 'first';
    const { name } = creator.actor;
    if (hasFounded(machine)) {
      const evidence = this.#evidenceFor(creator);
      promised(
        evidence === undefined,
        'durability',
        () => `${name} founds a cluster despite ${evidence ?? ''}`,
      );
    } else if (isFirst) return 'first';
    else {
      const isMisled = this.#misled.has(creator) && !this.#told.has(creator);
      promised(isMisled, 'durability', () => `${name} gives ${hexOf(id)} a second log`);
    }
    this.gaps += 1;
    return 'gap';
  }

  #evidenceFor(process: Process): string | undefined {
    const { config } = process.machine;
    const isAlone = config.initialCluster.length === 1;
    // A founder that starts late for the first time finds a backup too, so a peer that lists its place as unused outweighs the backup.
    if (process.hadBackup && !this.#misled.has(process)) return 'its backup';
    if (isAlone && process.seen.callers) return 'the members that have connected to it';
    if (!isAlone && config.strictFounding === true) return '--strict-founding';
    return this.#told.get(process) ?? this.#shown.get(process);
  }
}

/** Whether the member on `peer` knows that a member has run at the address of `machine`. Returns undefined if it has no place there. */
function knowsOf({ member }: Machine, { index, config }: Machine): boolean | undefined {
  const url = peerUrlOf(index);
  if (member === undefined) return undefined;
  const founderId = foundingMemberId([url], config.initialClusterToken);
  const place = member.peerApi.members().find(({ peerUrls }) => peerUrls.includes(url));
  // To a founder, the removal of its ID shows that the cluster has existed.
  if (config.initialClusterState === 'new' && member.peerApi.isRemoved(founderId)) return true;
  return place && place.clientUrls.length > 0;
}

/** A founder writes the first entries itself, whereas a member that joins begins with an empty log. */
function hasFounded({ disk }: Machine): boolean {
  return readLog(walDir, { snapshots: [], fileSystem: copyOf(disk) }).entries.length > 0;
}

function hasLog(disk: FaultyDisk): boolean {
  return logExists(walDir, disk);
}

function hasClusterFile(disk: FaultyDisk): boolean {
  const copy = copyOf(disk);
  copy.makeDirectory(memberDir);
  return copy.list(memberDir).includes('cluster.json');
}

/** Reading a copy triggers none of the faults that are planned for the disk. */
function copyOf(disk: FaultyDisk): FaultyDisk {
  return disk.copy(() => 0);
}
