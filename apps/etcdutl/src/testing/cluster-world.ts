/** A cluster's folder in memory, with a model of the running cluster, its machines and its backup. It keeps the state that a crash after each step would leave. */
import type { Member } from '@kv/client';
import { clusterIdOf, foundingMemberId } from '@kv/member';
import { invariant } from '@kv/wire';
import { Draft } from '../cluster/folder/draft.js';
import type { Report } from '../cluster/folder/next-steps.js';
import {
  STAGED_SNAPSHOT,
  type Files,
  type RunningCluster,
  type View,
} from '../cluster/folder/ports.js';
import { harmOf } from '../cluster/folder/settings-check.js';
import { urlsOf } from '../cluster/model/addresses.js';
import { parseDescription, type Description } from '../cluster/model/description.js';
import { parseEnv } from '../cluster/model/env-file.js';
import { statusOf, type Status } from '../cluster/plan/status.js';
import { applyFolder } from '../cluster/remote/apply.js';
import { Hosts, observe } from '../cluster/remote/observe.js';
import { operate, type Operation } from '../cluster/remote/operate.js';
import { failure } from '../utility.js';
import {
  tryModelRestore,
  tryModelSnapshot,
  type Backups,
  type Contents,
} from './cluster-backups.js';
import { hostOf } from './cluster-hosts.js';
import { areLinked, serialOf, tlsOf, type Tls } from './cluster-links.js';
import { halt, type ModelMachine } from './cluster-machines.js';
import { reaches, servingIn, sightOf, WORKSTATION, type Faults } from './cluster-network.js';

export type Command = (draft: Draft) => Report | Promise<Report>;

export interface State {
  readonly files: Map<string, string>;
  /** The files of the running members, by their client URLs. */
  readonly running: Map<string, Tls>;
  members: Member[];
  token?: string;
  etcdId: string;
  users: readonly string[];
  /** The machines by their client URLs. Only `apply` fills them. */
  readonly machines: Map<string, ModelMachine>;
  /** Several worlds may share these. */
  readonly backups: Backups;
  /** The data with which the cluster was founded. `id` is that of their history. */
  origin?: Contents & { readonly id?: string };
  revision: number;
  /** Absent while the network is whole, no member hangs and all clocks are right. */
  faults?: Faults | undefined;
}

export const MEMBERS: readonly string[] = ['m1=10.0.0.1', 'm2=10.0.0.2', 'm3=10.0.0.3'];

export const UNHEALTHY = 'etcdserver: unhealthy cluster';

let ids = 0;
/** The model's own record of a folder's changes. It travels with the folder, but no command reads it. */
const CHANGES_FILE = '.changes';

export class World {
  state: State = {
    files: new Map(),
    running: new Map(),
    members: [],
    etcdId: '',
    users: [],
    machines: new Map(),
    backups: new Map(),
    revision: 0,
  };
  /** The state after each step of the last command. */
  trail: State[] = [];
  /** The lines that the last command has printed while it ran. */
  printed: string[] = [];
  /** What the last command has asked of the machines. */
  acts: { name: string; url: string; type: string }[] = [];
  nowMs: number = Date.UTC(2030, 0);
  site: string = 'prod';
  programs: string = 'release 1';
  isAuthOn: boolean = true;
  /** Whether the present command may begin a new ancestry. */
  mayBegin: boolean = false;

  /** Each change of the folder has a unique name, which starts with `began` if it may replace other copies. */
  get changes(): readonly string[] {
    return this.read(CHANGES_FILE).split(' ').filter(Boolean);
  }

  get description(): Description {
    return parseDescription(this.read('cluster.json'), 'cluster.json');
  }

  read(path: string): string {
    return this.state.files.get(path) ?? '';
  }

  env(name: string): Record<string, string> {
    return Object.fromEntries(parseEnv(this.read(`${name}/etcd.env`)));
  }

  async run(command: Command): Promise<string> {
    [this.trail, this.printed, this.acts] = [[], [], []];
    const { backups, files } = this.state;
    const draft = new Draft({
      dir: 'prod',
      files: this.#files(),
      cluster: this.#cluster(),
      nowMs: this.nowMs,
      newId: () => String(++ids),
      hasBackedUp: ({ etcdId, backup }) =>
        Promise.resolve(
          backups.get(backup?.target ?? '')?.some(({ cluster }) => cluster === etcdId) === true,
        ),
      tryRestore: (trial) => Promise.resolve(tryModelRestore(backups, trial)),
      trySnapshot(trial) {
        files.set(STAGED_SNAPSHOT, trial.from);
        return Promise.resolve(tryModelSnapshot(backups, trial));
      },
      settingsProblem: (settings, before) => Promise.resolve(harmOf(settings, before)),
    });
    return [...(await command(draft)), ...draft.notes].join('\n');
  }

  /** The real `apply`, on the machines of this world. */
  apply({
    names = [] as readonly string[],
    setsAside = false,
    evicts = false,
    isDryRun = false,
  } = {}): Command {
    return (draft) =>
      applyFolder(draft, {
        names,
        isDryRun,
        consent: { setsAside, evicts },
        waitMs: 0,
        ...this.#remote(),
      });
  }

  /** The real `start`, `stop`, `wipe`, `uninstall` or `restart`. Without `names`, it is for the whole cluster. */
  operate(action: Operation, names?: readonly string[], allowsFork: boolean = false): Command {
    const announce = (outage: string): void => void this.printed.push(`Warning: ${outage}.`);
    return async (draft) => {
      await operate(draft, { action, names, allowsFork, announce, ...this.#remote() });
      return [];
    };
  }

  async status(): Promise<Status> {
    let status: Status | undefined;
    await this.run(async (draft) => {
      status = statusOf(await observe(draft, this.description, this.#remote().hosts));
      return [];
    });
    invariant(status !== undefined, 'the command has run');
    return status;
  }

  /** Appends a line to a member's settings, as an operator's editor would. */
  edit(name: string, line: string): void {
    this.state.files.set(`${name}/etcd.env`, `${this.read(`${name}/etcd.env`)}${line}\n`);
    this.#noteChange('edit');
  }

  serving(): string[] {
    return servingIn(this.state);
  }

  found(token: string, peerUrls: readonly string[], origin: NonNullable<State['origin']>): void {
    const members = peerUrls.map((url) => ({
      id: foundingMemberId([url], token),
      name: '',
      peerUrls: [url],
      clientUrls: [],
      isLearner: false,
    }));
    const etcdId = clusterIdOf(members.map(({ id }) => id)).toString(16);
    Object.assign(this.state, { token, members, etcdId, origin, revision: origin.revision });
    this.state.running.clear();
  }

  /** Clients write `count` revisions, and the backup at `target` gets all but the last `lag`. */
  write(target: string, count: number, lag: number = 0): void {
    const { backups, etcdId: cluster, origin } = this.state;
    this.state.revision += count;
    const histories = backups.get(target) ?? [];
    const untilMs = ++ids;
    const own = histories.find((each) => each.cluster === cluster);
    const first = {
      id: `h${untilMs}`,
      cluster,
      site: this.site,
      parent: origin?.id,
      fromMs: untilMs,
    };
    const next = { ...(own ?? first), untilMs, revision: this.state.revision - lag };
    backups.set(target, [...histories.filter((each) => each !== own), next]);
  }

  /** Without a plan and without machines, starts these members, or all, with the files of their folders. A new token founds a cluster, which takes all. */
  install(...names: string[]): void {
    const { state } = this;
    const { token, members, backup, restore } = this.description;
    const isFounding = state.token !== token;
    if (isFounding) {
      const origin = { site: this.site, revision: restore?.startRevision ?? 1 };
      const peerUrls = members.map((each) => urlsOf(each).peerUrl);
      this.found(token, peerUrls, { ...origin, ...(restore?.history && { id: restore.history }) });
      if (backup) this.write(backup.target, 10);
    }
    for (const { name, ...address } of members) {
      if (!isFounding && names.length > 0 && !names.includes(name)) continue;
      const { clientUrl, peerUrl } = urlsOf(address);
      state.running.set(
        clientUrl,
        tlsOf((file) => this.read(`${name}/${file}`)),
      );
      const id =
        state.members.find((each) => each.peerUrls.includes(peerUrl))?.id ??
        foundingMemberId([peerUrl], token);
      state.members = [
        ...state.members.filter((each) => each.name !== name && !each.peerUrls.includes(peerUrl)),
        { id, name, peerUrls: [peerUrl], clientUrls: [clientUrl], isLearner: false },
      ];
    }
  }

  stop(name: string): void {
    for (const each of this.description.members)
      if (each.name === name) halt(this, urlsOf(each).clientUrl);
  }

  /** Marks a point at which the command may be interrupted. */
  endStep(): void {
    const { files, running, machines } = this.state;
    this.trail.push({
      ...this.state,
      files: new Map(files),
      running: new Map(running),
      machines: new Map(machines),
    });
  }

  #remote(): { hosts: Hosts; print: (line: string) => void } {
    const hosts = new Hosts((name) => hostOf(this, name));
    return { hosts, print: (line) => void this.printed.push(line) };
  }

  #noteChange(kind: string): void {
    this.state.files.set(CHANGES_FILE, `${this.read(CHANGES_FILE)} ${kind}${++ids}`);
  }

  #files(): Files {
    const { files } = this.state;
    const versionIn = (text: string = ''): string | undefined => /"version": \d+/.exec(text)?.[0];
    const write = (path: string, text: string): void => {
      if (path === 'cluster.json' && versionIn(text) !== versionIn(files.get(path)))
        this.#noteChange(this.mayBegin ? 'began' : 'command');
      files.set(path, text);
      this.endStep();
    };
    return {
      read: (path) => files.get(path),
      write,
      link: (from, to) => {
        write(to, this.read(from));
      },
      remove: (path) => {
        files.delete(path);
        this.endStep();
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
    const { state } = this;
    const change = (members: Member[]): Promise<void> => {
      state.members = members;
      this.endStep();
      return Promise.resolve();
    };
    const view = (): View => ({
      etcdId: state.etcdId,
      members: state.members,
      revision: state.revision,
    });
    return {
      probe: ({ endpoints: [url = ''], tls }) => {
        const member = reaches(state, WORKSTATION, url) ? state.running.get(url) : undefined;
        const outcome = member && (areLinked(member, tls) ? 'serves' : 'refused');
        const otherwise = state.machines.get(url)?.isWaiting === true ? 'waits' : 'silent';
        return Promise.resolve({ outcome: outcome ?? otherwise, reason: 'down' });
      },
      sight: ({ endpoints: [url = ''], tls }) => Promise.resolve(sightOf(this, url, tls)),
      presentedSerial: ({ endpoints: [url = ''] }) => {
        const member = state.running.get(url);
        return Promise.resolve(member && serialOf(member.cert));
      },
      account: (_, name) =>
        Promise.resolve({
          exists: state.users.includes(name),
          isAuthOn: this.isAuthOn,
          roleGrants: undefined,
        }),
      members: ({ endpoints, tls }) =>
        state.faults === undefined ||
        servingIn(state).some(
          (url) => endpoints.includes(url) && sightOf(this, url, tls).state === 'responds',
        )
          ? Promise.resolve(view())
          : Promise.reject(failure('cannot list the members')),
      views: ({ endpoints, tls }) =>
        Promise.resolve(
          endpoints.flatMap((url) =>
            reaches(state, WORKSTATION, url) && areLinked(state.running.get(url), tls)
              ? [view()]
              : [],
          ),
        ),
      users: () => Promise.resolve(state.users),
      addLearner: (_, url) =>
        change([
          ...state.members.filter(({ peerUrls }) => !peerUrls.includes(url)),
          { id: BigInt(++ids), name: '', peerUrls: [url], clientUrls: [], isLearner: true },
        ]),
      remove: (_, id) => {
        // The cluster itself refuses a removal that would cost its quorum.
        const rest = { ...state, members: state.members.filter((each) => each.id !== id) };
        if (state.faults && servingIn(rest).length === 0) return Promise.reject(failure(UNHEALTHY));
        state.running.delete(state.members.find((each) => each.id === id)?.clientUrls[0] ?? '');
        return change(state.members.filter((each) => each.id !== id));
      },
      updatePeerUrl: (_, id, url) =>
        change(state.members.map((each) => (each.id === id ? { ...each, peerUrls: [url] } : each))),
      grant: (_, name) => {
        state.users = [...new Set([...state.users, name])];
        return Promise.resolve();
      },
    };
  }
}
