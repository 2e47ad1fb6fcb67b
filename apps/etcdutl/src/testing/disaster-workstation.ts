/** Connects the real commands, and a cluster's folder in memory, to a `Site`. It can kill a command at any write or action. */
import { Draft } from '../cluster/folder/draft.js';
import {
  STAGED_SNAPSHOT,
  type Connection,
  type Files,
  type RunningCluster,
  type View,
} from '../cluster/folder/ports.js';
import type { Action, Outcome } from '../cluster/model/action.js';
import type { DiskCopy, Examiner } from '../cluster/model/copies.js';
import { parseDescription, type Description } from '../cluster/model/description.js';
import { parseEnv } from '../cluster/model/env-file.js';
import type { InstalledReport } from '../cluster/model/machine-report.js';
import { INSTALLED_DIR, parseManifest } from '../cluster/model/member-folder.js';
import { problem } from '../cluster/model/problem.js';
import type { Host } from '../cluster/remote/host.js';
import { failure } from '../utility.js';
import {
  outlineOf,
  positionOf,
  type Disk,
  type Log,
  type Machine,
  type Site,
} from './disaster-site.js';

export class Killed extends Error {}

const later = <T>(work: () => T): Promise<T> => Promise.resolve().then(work);

const unused = (): never => {
  throw new Error('the model of disasters does not have this');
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
      nowMs: Date.UTC(2030, 0),
      newId: () => `id${this.#site.next()}`,
      hasBackedUp: unused,
      tryRestore: unused,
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
          if (found === undefined) return null;
          const [folder, disk] = found;
          const { etcdId, label, memberId } = disk;
          const voters = disk.members.filter(({ name }) => name !== '');
          const [last, committed] = [positionOf(disk), positionOf(disk, disk.commit)];
          return {
            etcdId,
            label,
            memberId,
            folder,
            voters,
            outline: outlineOf(disk),
            hasConflict: false,
            last,
            committed,
            isSetAside: folder !== 'data',
            timeMs: 0,
            overruled: [],
          };
        }),
      inspectBackup: () =>
        later(() => ({
          histories: histories().map((each) => {
            const { id, etcdId, parent } = each;
            const last = positionOf(each);
            return {
              id,
              etcdId,
              parent,
              last,
              committed: last,
              timeMs: 0,
              firstIndex: 1,
              highestRevision: last.revision,
            };
          }),
          records: histories().length > 0 ? [...site.records] : [],
        })),
      exportCopy: (order, path) =>
        later(() => {
          this.#step();
          const log =
            order.from === 'disk'
              ? new Map(disks()).get(order.folder)
              : histories().find(({ id }) => id === order.history);
          if (log === undefined) throw failure('the copy is gone');
          const text = String(site.next());
          this.#snapshots.set(text, log);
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
      plan: ({ setsAside }) =>
        later(() => {
          const machine = this.#reach(host);
          const refusal = this.#refusal(machine, name, setsAside);
          return {
            format: 1,
            name,
            action: machine.isRunning ? 'restart' : 'start',
            changes: [],
            warnings: [],
            refusals: refusal === undefined ? [] : [[refusal]],
            isReady: this.#site.quorumOf(machine) !== undefined && this.#keepsData(machine, name),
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
    return machine;
  }

  #manifest(name: string): ReturnType<typeof parseManifest> {
    return parseManifest(this.files.get(`${name}/member.json`) ?? '', name);
  }

  #keepsData({ install }: Machine, name: string): boolean {
    return install?.manifest.dataId === this.#manifest(name).dataId;
  }

  #refusal(machine: Machine, name: string, setsAside: boolean): string | undefined {
    if (machine.disk === undefined || this.#keepsData(machine, name)) return undefined;
    if (machine.isRunning)
      return `${name} is running with its data. First run "kvutl cluster stop prod ${name}"`;
    return setsAside ? undefined : `${name} still has its data`;
  }

  #act(machine: Machine, name: string, action: Action): Outcome {
    const site = this.#site;
    this.#step();
    if (action.type === 'install') {
      const refusal = this.#refusal(machine, name, action.setsAside);
      if (refusal !== undefined) throw problem('refused', refusal);
      if (!this.#keepsData(machine, name)) {
        if (machine.disk) machine.setAside.push(machine.disk);
        Object.assign(machine, { disk: undefined, isRunning: false, isSuperseded: false });
        this.#step();
      }
      const manifest = this.#manifest(name);
      const settings = parseEnv(this.files.get(`${name}/etcd.env`) ?? '');
      const snapshot = this.#snapshots.get(
        this.files.get(`${name}/${manifest.snapshot?.name ?? ''}`) ?? '',
      );
      machine.install = { manifest, settings, snapshot };
      this.#step();
    }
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
    const { name, clusterId, version, dataId, peerUrl } = install.manifest;
    const condition = this.#site.quorumOf(machine)
      ? ({ state: 'ready' } as const)
      : ({ state: 'waiting', reason: 'no quorum' } as const);
    return {
      ...{ name, clusterId, version, dataId, peerUrl, isRunning, voters: [], problems: [] },
      ...{ isEdited: false, isRestartDue: false, isInMaintenance: false },
      hasData: disk !== undefined,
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
        .filter((each) => each !== undefined);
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
      ...{ probe: unused, presentedSerial: unused, account: unused, users: unused, grant: unused },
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
