/** Connects the real commands, and a cluster's folder in memory, to a `Site`. It can kill a command at any write or action. */
import { Draft } from '../cluster/folder/draft.js';
import {
  STAGED_SNAPSHOT,
  type Connection,
  type Files,
  type RunningCluster,
  type Tried,
  type RestoreTrial,
  type View,
} from '../cluster/folder/ports.js';
import type { Action, Outcome } from '../cluster/model/action.js';
import type { DiskCopy, Examiner, HistoryCopy } from '../cluster/model/copies.js';
import { parseDescription, type Description } from '../cluster/model/description.js';
import { parseEnv } from '../cluster/model/env-file.js';
import type { InstalledReport } from '../cluster/model/machine-report.js';
import {
  INSTALLED_DIR,
  parseManifest,
  type MemberManifest,
} from '../cluster/model/member-folder.js';
import { problem } from '../cluster/model/problem.js';
import { newerCopyRefusal } from '../cluster/plan/candidates.js';
import type { Reach } from '../cluster/recover/gather.js';
import type { Host } from '../cluster/remote/host.js';
import { failure } from '../utility.js';
import {
  outlineOf,
  positionOf,
  type Disk,
  type History,
  type Log,
  type Machine,
  type Site,
} from './disaster-site.js';

export class Killed extends Error {}

const later = <T>(work: () => T): Promise<T> => Promise.resolve().then(work);

const unused = (): never => {
  throw new Error('the model of disasters does not have this');
};

function copyOfDisk(folder: string, disk: Disk): DiskCopy {
  const { etcdId, identity, forced, label, memberId } = disk;
  const voters = disk.members
    .filter(({ name }) => name !== '')
    .map(({ id, name, peerUrl }) => ({ id, name, peerUrls: [peerUrl] }));
  return {
    ...{ etcdId, identity, forced, label, memberId, folder, voters },
    ...{ outline: outlineOf(disk), hasConflict: false, timeMs: 0, overruled: [] },
    last: positionOf(disk),
    committed: positionOf(disk, disk.commit),
    isSetAside: folder !== 'data',
  };
}

function copyOfHistory(history: History): HistoryCopy {
  const { id, etcdId, parent, timeMs, firstIndex } = history;
  const last = positionOf(history);
  return {
    id,
    etcdId,
    parent,
    last,
    committed: last,
    timeMs,
    firstIndex,
    highestRevision: last.revision,
  };
}

const keepsData = ({ install }: Machine, { dataId }: MemberManifest): boolean =>
  install?.manifest.dataId === dataId;

const TROUBLES = {
  cut: 'No route to host',
  slow: 'Connection timed out during banner exchange',
  refusing: 'Permission denied (publickey)',
};

export class Workstation {
  readonly files: Map<string, string>;
  /** The command is killed after this many writes and actions. */
  stepsLeft: number = Infinity;
  /** Whether the backup is mounted here too. */
  seesTarget: boolean = true;
  readonly #site: Site;
  /** The contents of snapshot files, by the text that stands for each in the folder. */
  readonly #snapshots = new Map<string, Log>();

  constructor(site: Site, files: ReadonlyMap<string, string>) {
    this.#site = site;
    this.files = new Map(files);
  }

  get description(): Description {
    return parseDescription(this.files.get('cluster.json') ?? '', 'cluster.json');
  }

  draft(): Draft {
    return new Draft({
      dir: 'prod',
      files: this.#files(),
      cluster: this.#cluster(),
      nowMs: this.#site.nowMs,
      newId: () => `id${this.#site.next()}`,
      hasBackedUp: ({ etcdId }) =>
        later(() => this.#histories()?.some((each) => each.etcdId === etcdId)),
      tryRestore: (trial) => later(() => this.#tryRestore(trial)),
      settingsProblem: unused,
      trySnapshot: ({ from }) =>
        later(() => {
          const text = this.files.get(from.replace(/^prod./, '').replace('\\', '/')) ?? '';
          const log = this.#snapshots.get(text);
          if (log === undefined) throw failure(`${from} is missing`);
          this.files.set(STAGED_SNAPSHOT, text);
          const snapshot = { name: `restore-${text}.db`, bytes: 1 };
          const restore = { from: `${INSTALLED_DIR}/${snapshot.name}`, snapshot };
          return {
            restore,
            revision: positionOf(log).revision,
            highestRevision: 0,
            hasAuth: true,
            lines: [],
          };
        }),
    });
  }

  /** Gives `recover` and `restore` the machines and the backup. */
  reach(): Reach {
    return { hostOf: ({ name, host }) => this.host(name, host), workstation: this.examiner() };
  }

  /** Without `host`, it is the workstation's own. */
  examiner(host?: string): Examiner {
    const site = this.#site;
    const histories = (): Site['histories'] => {
      if (host === undefined && !this.seesTarget) return [];
      if (host !== undefined) this.#reach(host);
      if (!site.hasTarget) throw failure('the bucket does not respond');
      return site.histories;
    };
    const disks = (): [string, Disk][] => {
      const { disk, setAside } = this.#reach(host ?? '');
      const aside = setAside.map((each, n): [string, Disk] => [`aside-${n}`, each]).reverse();
      return disk ? [['data', disk], ...aside] : aside;
    };
    return {
      inspectDisk: () =>
        later((): DiskCopy | null => {
          const [found] = disks();
          return found ? copyOfDisk(...found) : null;
        }),
      inspectBackup: () =>
        later(() => {
          const isMounted = histories().length > 0;
          const revocations = [...site.revocations].map(([clusterId, serials]) => ({
            clusterId,
            serials,
          }));
          return {
            histories: histories().map(copyOfHistory),
            records: isMounted ? [...site.records] : [],
            revocations: isMounted ? revocations : [],
          };
        }),
      exportCopy: (order, path) =>
        later(() => {
          this.#step();
          const log =
            order.from === 'disk'
              ? new Map(disks()).get(order.folder)
              : histories().find(({ id }) => id === order.history);
          if (log === undefined) throw failure('the copy is gone');
          site.pass(20_000);
          const text = String(site.next());
          this.#snapshots.set(text, { ...log, entries: log.entries.slice(0, order.last.index) });
          this.files.set(path.replace(/^prod./, ''), text);
        }),
    };
  }

  host(name: string, host: string): Host {
    const { id } = this.description;
    return {
      ...this.examiner(host),
      place: host,
      reader: { dir: 'prod', name, isRemote: true },
      observe: () =>
        later(() => {
          const member = this.#reportOn(this.#reach(host));
          return {
            report: { format: 1, wallMs: 0, programs: 'release 1', member },
            clockOffsetMs: 0,
          };
        }),
      plan: ({ setsAside, stopped }, pending) =>
        later(() => {
          const machine = this.#reach(host);
          const text = pending?.get('member.json')?.toString();
          const manifest = text === undefined ? this.#manifest(name) : parseManifest(text, name);
          const isRunning = machine.isRunning && stopped?.includes(name) !== true;
          const refusal = this.#refusal({ ...machine, isRunning }, manifest, setsAside);
          return {
            format: 1,
            name,
            assumesStop: stopped && true,
            action: isRunning ? 'restart' : 'start',
            changes: [],
            warnings: [],
            refusals: refusal === undefined ? [] : [[refusal]],
            isReady: this.#site.quorumOf(machine) !== undefined && keepsData(machine, manifest),
            isLeader: false,
            revokesOwn: false,
            dropsAllCas: false,
          };
        }),
      act: (action) =>
        later(() => {
          const machine = this.#reach(host);
          const own = machine.install?.manifest;
          if (action.type !== 'install' && (own?.name !== name || own.clusterId !== id))
            throw problem('other-member', `this machine does not have ${name}`);
          return this.#act(machine, name, action);
        }),
      logs: unused,
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
  }

  #step(): void {
    if (--this.stepsLeft < 0) throw new Killed();
  }

  #reach(host: string): Machine {
    const machine = this.#site.at(host);
    if (machine === undefined) throw problem('unreachable', `ssh cannot reach ${host}`);
    if (machine.trouble === undefined) return machine;
    throw problem('unreachable', `ssh cannot reach ${host}: ${TROUBLES[machine.trouble]}`);
  }

  #histories(): readonly History[] | undefined {
    return this.seesTarget && this.#site.hasTarget ? this.#site.histories : undefined;
  }

  /** In the model, `at` is the index of an entry. */
  #tryRestore({ from, at, ownIds }: RestoreTrial): Tried {
    const histories = this.#histories() ?? [];
    const history = histories.findLast(({ etcdId }) => ownIds.includes(etcdId));
    if (history === undefined) throw failure(`this machine finds no backup in ${from}`);
    const index = Math.min(Number(at ?? Infinity), history.entries.length);
    return {
      restore: { from, history: history.id, at: `entry:${index}` },
      revision: positionOf(history, index).revision,
      highestRevision: Math.max(...histories.map((each) => positionOf(each).revision)),
      hasAuth: true,
      lines: [],
    };
  }

  /** The restore point that a member with these settings reads from the backup. */
  #restorePoint(settings: ReadonlyMap<string, string>): Log | undefined {
    const id = settings.get('ETCD_INITIAL_RESTORE_HISTORY');
    const history = this.#site.histories.find((each) => each.id === id);
    const index = Number(settings.get('ETCD_INITIAL_RESTORE_AT')?.slice('entry:'.length));
    return history && { ...history, entries: history.entries.slice(0, index) };
  }

  /** The checks that the survivor's machine makes. */
  #force(machine: Machine, name: string): void {
    const site = this.#site;
    if (machine.disk === undefined) throw problem('refused', `${name} has no data`);
    const histories = (site.hasTarget ? site.histories : []).map(
      (each) => ({ id: each.id, kind: 'history', copy: copyOfHistory(each) }) as const,
    );
    const copy = copyOfDisk('data', machine.disk);
    const refusal = newerCopyRefusal({ id: name, kind: 'disk', copy, isEvicted: false }, histories);
    if (refusal !== undefined) throw problem('refused', refusal);
    site.force(machine);
  }

  #manifest(name: string): MemberManifest {
    return parseManifest(this.files.get(`${name}/member.json`) ?? '', name);
  }

  #refusal(machine: Machine, manifest: MemberManifest, setsAside: boolean): string | undefined {
    const { name, version } = manifest;
    if (version < (machine.install?.manifest.version ?? 0)) return `${name} is an older copy`;
    if (machine.isFull === true) return `the disk of ${name} is full`;
    if (machine.disk === undefined || keepsData(machine, manifest)) return undefined;
    if (machine.isRunning)
      return `${name} is running with its data. First run "kvutl cluster stop prod ${name}"`;
    return setsAside ? undefined : `${name} still has its data`;
  }

  #act(machine: Machine, name: string, action: Action): Outcome {
    const site = this.#site;
    this.#step();
    if (action.type === 'install') {
      const manifest = this.#manifest(name);
      const refusal = this.#refusal(machine, manifest, action.setsAside);
      if (refusal !== undefined) throw problem('refused', refusal);
      if (!keepsData(machine, manifest)) {
        if (machine.disk) machine.setAside.push(machine.disk);
        Object.assign(machine, { disk: undefined, isRunning: false, isSuperseded: false });
        this.#step();
      }
      const settings = parseEnv(this.files.get(`${name}/etcd.env`) ?? '');
      const snapshot = this.#snapshots.get(
        this.files.get(`${name}/${manifest.snapshot?.name ?? ''}`) ?? '',
      );
      const { revoked = [] } = this.description;
      machine.install = {
        manifest,
        settings,
        snapshot: snapshot ?? this.#restorePoint(settings),
        revoked,
      };
      this.#step();
    }
    if (action.type === 'start' && action.forcesNewCluster === true) this.#force(machine, name);
    if (action.type === 'stop') machine.isRunning = false;
    else site.start(machine);
    site.settle();
    if (action.type === 'stop') return 'stopped';
    if (!machine.isRunning) throw problem('exited', `${name} has exited`);
    return site.quorumOf(machine) ? 'ready' : 'waiting';
  }

  #reportOn(machine: Machine): InstalledReport | undefined {
    const { install, isRunning, disk } = machine;
    if (install === undefined) return undefined;
    const { name, clusterId, version, dataId, peerUrl, ancestry } = install.manifest;
    const condition = this.#site.quorumOf(machine)
      ? ({ state: 'ready' } as const)
      : ({ state: 'waiting', reason: 'no quorum' } as const);
    return {
      ...{ name, clusterId, version, dataId, peerUrl, isRunning, voters: [], problems: [] },
      ...{ isEdited: false, isRestartDue: false, isInMaintenance: false },
      hasData: disk !== undefined,
      lastChange: ancestry?.at(-1),
      revoked: install.revoked,
      condition: isRunning ? condition : undefined,
    };
  }

  #files(): Files {
    const { files } = this;
    const write = (path: string, text: string): void => {
      this.#step();
      files.set(path, text);
    };
    return {
      read: (path) => files.get(path),
      write,
      link: (from, to) => {
        write(to, files.get(from) ?? '');
      },
      remove: (path) => {
        this.#step();
        files.delete(path);
      },
      list: (folder) => {
        const prefix = folder === undefined ? '' : `${folder}/`;
        const inside = [...files.keys()].filter(
          (path) => path.startsWith(prefix) && !path.startsWith('.'),
        );
        return [...new Set(inside.map((path) => path.slice(prefix.length).replace(/\/.*/, '')))];
      },
      isExposed: () => false,
    };
  }

  #cluster(): RunningCluster {
    const site = this.#site;
    const quorums = ({ endpoints }: Connection): (readonly Machine[])[] =>
      endpoints
        .map((url) => site.quorumOf(site.at(new URL(url).hostname)))
        .filter((each) => each !== undefined)
        .filter(([leader]) => leader?.trouble !== 'cut');
    const quorum = (connection: Connection): readonly Machine[] => {
      const [first] = quorums(connection);
      if (first === undefined) throw failure('no quorum responds');
      return first;
    };
    const viewOf = ([leader]: readonly Machine[]): View => ({
      etcdId: leader?.disk?.etcdId ?? '',
      revision: leader?.disk && positionOf(leader.disk).revision,
      members: (leader?.disk?.members ?? []).map(({ id, name, peerUrl }) => ({
        id: BigInt(`0x${id}`),
        name,
        peerUrls: [peerUrl],
        clientUrls: [],
        isLearner: name === '',
      })),
    });
    const change = (
      connection: Connection,
      edit: Parameters<Site['changeMembers']>[1],
    ): Promise<void> =>
      later(() => {
        this.#step();
        site.changeMembers(quorum(connection), edit);
      });
    return {
      ...{ account: unused, users: unused, grant: unused },
      presentedSerial: () => Promise.resolve(undefined),
      probe: (connection) =>
        later(() =>
          quorums(connection).length > 0
            ? { outcome: 'serves' }
            : { outcome: 'silent', reason: 'no response' },
        ),
      sight: (connection) =>
        later(() => {
          const [found] = quorums(connection);
          if (found === undefined) return { state: 'silent', reason: 'no response' };
          const { etcdId, revision = 0, members } = viewOf(found);
          const roster = members.map((each) => ({ ...each, isLeader: false }));
          return {
            state: 'responds',
            hasQuorum: true,
            isLeader: false,
            isLearner: false,
            etcdId,
            revision,
            roster,
          };
        }),
      views: (connection) => later(() => quorums(connection).map(viewOf)),
      members: (connection) => later(() => viewOf(quorum(connection))),
      addLearner: (connection, peerUrl) =>
        change(connection, (all) => [
          ...all.filter((each) => each.peerUrl !== peerUrl),
          { id: site.next().toString(16), name: '', peerUrl },
        ]),
      remove: (connection, id) =>
        change(connection, (all) => all.filter((each) => each.id !== id.toString(16))),
      updatePeerUrl: (connection, id, peerUrl) =>
        change(connection, (all) => {
          if (all.some((each) => each.peerUrl === peerUrl && each.id !== id.toString(16)))
            throw failure('etcdserver: Peer URLs already exists');
          return all.map((each) => (each.id === id.toString(16) ? { ...each, peerUrl } : each));
        }),
    };
  }
}
