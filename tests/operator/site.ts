/** The machines of one seed with their network, backup and tools, and the journal of what happens to them. */
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { MEMBER_COMMON_NAME } from '@kv/base/recipe';
import {
  Authority,
  Cluster,
  DAEMON,
  etcdPath,
  initialClusterArgs,
  mountSmallDisk,
  releasePath,
  shell,
  withCompileCache,
  type MemberTls,
  type Output,
} from '@kv/harness';
import { write, type Written } from './clients.js';
import { hasFeature, type FeatureName } from './feature-name.js';
import { ROOT, type ListedMember, type Login, type Response } from './gateway.js';
import { Ledger, Violation } from './ledger.js';
import { Machine } from './machine.js';

export const DISK_MIB = 1024;
export const ELECTION_MS = 1500;
/** How long the campaign waits for something that must happen. It only ends a seed that hangs. */
export const PATIENCE_MS = 150_000;

const POLL_MS = 700;
const POLL_MS_MAX = 3000;
/** Three founders, and room to add two members. */
const MACHINES = 5;
const PROGRAM_PATHS = {
  current: () => DAEMON,
  previous: () => releasePath(),
  etcd: () => etcdPath(),
};

export interface SiteOptions {
  readonly features: readonly FeatureName[];
  /** Whether each machine gets a disk of its own, which can be filled. That needs root. */
  readonly hasDisks: boolean;
  /** Returns the flags that a feature adds on a machine. */
  readonly flagsOf: (feature: FeatureName, site: Site, machine: Machine) => readonly string[];
  /** The URL of a module that rewrites the code of the current release as a member loads it. */
  readonly preload: string | undefined;
  /** Runs whenever a process has been started. */
  readonly onStart: (site: Site) => void;
  readonly onNote?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export class Site implements AsyncDisposable {
  readonly ledger = new Ledger();
  readonly journal: string[] = [];
  /** How often each action, gap and notable event has occurred. */
  readonly counts = new Map<string, number>();
  /** The sentences of advice that the operator could not read, with their sources. The seed goes on, so that it finds all of them. */
  readonly misunderstood = new Map<string, string>();
  readonly machines: Machine[] = [];
  /** The machines that the operator wants in the cluster. */
  fleet: Machine[] = [];
  /** Production's member list, as last seen. */
  members: readonly ListedMember[] = [];
  /** The newest snapshot file of production. `isRescue` says that it was saved after the cluster was last healthy. */
  snapshot: { readonly path: string; readonly revision: number; isRescue: boolean } | undefined;
  /** The history in the continuous backup that production wrote when it was last healthy. */
  history: string | undefined;
  /** Whether production has another token than the flags, which the careless operator never updates after a restore. */
  hasOutdatedToken = false;
  readonly #options: SiteOptions;
  readonly #cluster: Cluster;
  readonly #disks = new DisposableStack();
  readonly #startedMs = performance.now();
  readonly #tls: MemberTls | undefined;
  readonly #gaps = new Set<string>();
  #paths = 0;

  private constructor(options: SiteOptions, cluster: Cluster) {
    this.#options = options;
    this.#cluster = cluster;
    if (!this.has('tls')) return;
    const authority = new Authority(this.directory);
    // The gateway refuses a client certificate with a common name while authentication is on.
    const files = authority.issue('', { file: 'member' });
    this.#tls = { client: files, peer: files };
    if (!this.has('recipe')) return;
    // The recipe's flags give the members this certificate, which leaves the one above to the clients.
    authority.issue(MEMBER_COMMON_NAME);
    authority.issue(ROOT.name, { usage: 'client' });
  }

  /** Prepares the machines, and starts nothing. */
  static async open(options: SiteOptions): Promise<Site> {
    const cluster = await Cluster.create({
      members: 0,
      hasNetworkFaults: true,
      args: [
        `--heartbeat-interval=${ELECTION_MS / 5}`,
        `--election-timeout=${ELECTION_MS}`,
        '--initial-cluster-token=production',
      ],
    });
    const site = new Site(options, cluster);
    try {
      await site.#build();
      return site;
    } catch (error) {
      await site[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #build(): Promise<void> {
    for (let n = 1; n <= MACHINES; n++) await this.addMachine(`m${n}`);
    this.fleet = this.machines.slice(0, 3);
    writeFileSync(join(this.directory, 'password'), ROOT.password, { mode: 0o600 });
  }

  /** Adds a machine with URLs and a data directory of its own. */
  async addMachine(name: string): Promise<Machine> {
    const disk = this.#options.hasDisks ? this.#disks.use(mountSmallDisk(DISK_MIB)) : undefined;
    if (this.#options.hasDisks && disk === undefined) throw new Error('mounting a disk needs root');
    const dataDir = join(disk?.path ?? this.directory, name);
    const machine = new Machine(
      await this.#cluster.prepare({ name, dataDir, tls: this.#tls }),
      disk,
      this.login,
    );
    this.machines.push(machine);
    return machine;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A disk can be unmounted only after its member has exited.
    using _disks = this.#disks;
    for (const { gateway } of this.machines) gateway.close();
    await this.#cluster.close();
  }

  has(feature: FeatureName): boolean {
    return hasFeature(this.features, feature);
  }

  /** The features that the plan names, without those that the recipe includes. */
  get features(): readonly FeatureName[] {
    return this.#options.features;
  }

  /** The user of the clients, if the cluster has authentication. */
  get login(): Login {
    return this.has('recipe') ? { ...ROOT, name: 'app' } : ROOT;
  }

  get directory(): string {
    return this.#cluster.path();
  }

  get backupDir(): string {
    return join(this.directory, 'backup');
  }

  get hasBackupFiles(): boolean {
    const entries = globSync('**', { cwd: this.backupDir, withFileTypes: true });
    return entries.some((entry) => entry.isFile());
  }

  /** Returns a path that nothing has used yet. */
  newPath(name: string): string {
    return join(this.directory, `${name}-${++this.#paths}`);
  }

  memberOf({ member }: Machine): ListedMember | undefined {
    return this.members.find(({ peerURLs }) => peerURLs.includes(member.peerUrl));
  }

  get voters(): readonly Machine[] {
    return this.fleet.filter((machine) => {
      const member = this.memberOf(machine);
      return member !== undefined && member.isLearner !== true;
    });
  }

  /** Whether the voters that still have their data are no majority. */
  get isMajorityLost(): boolean {
    const sound = this.voters.filter(({ data }) => data === 'intact' || data === 'unmounted');
    return 2 * sound.length <= this.voters.length;
  }

  note(text: string): void {
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(1).padStart(5);
    const line = `${seconds} s  ${text}`;
    this.journal.push(line);
    this.#options.onNote?.(line);
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  enterGap(machine: Machine, gap: string): void {
    if (this.isInGap(machine)) return;
    this.#gaps.add(`${machine.label} ${machine.member.processes.length}`);
    this.note(`known gap on ${machine.label}: ${gap}`);
    this.count(`gap: ${gap}`);
  }

  /** Whether the machine's last process has entered a known gap. */
  isInGap({ label, member }: Machine): boolean {
    return this.#gaps.has(`${label} ${member.processes.length}`);
  }

  /** Returns the flags that list these machines as the members of a new cluster, or of an existing one. */
  listFlags(machines: readonly Machine[], state?: 'existing'): readonly string[] {
    const peers = machines.map(({ member }) => member);
    return this.has('strict-founding')
      ? [...initialClusterArgs(peers), '--strict-founding']
      : initialClusterArgs(peers, state);
  }

  /** Returns the flags with which a machine enters the running cluster of these machines, in the way that this site does that. */
  flagsToJoin(machine: Machine, members: readonly Machine[] = this.fleet): readonly string[] {
    if (this.has('join') && machine.program !== 'etcd') {
      return [`--join=${this.fleet.map(({ member }) => member.clientUrl).join()}`];
    }
    return this.listFlags(members, 'existing');
  }

  featureFlags(machine: Machine): readonly string[] {
    return this.#options.features.flatMap((name) => this.#options.flagsOf(name, this, machine));
  }

  /** The flags in `once` apply only to this start. */
  start(machine: Machine, ...once: readonly string[]): void {
    const { member, program, clusterFlags: flags } = machine;
    const { preload, onStart, signal } = this.#options;
    signal?.throwIfAborted();
    member.program = PROGRAM_PATHS[program]();
    member.env =
      program === 'current' && preload !== undefined
        ? { NODE_OPTIONS: `--import=${preload}`, KV_BUNDLE: 'off' }
        : withCompileCache();
    machine.startedEmpty = !machine.hasLog;
    machine.gateway.forgetToken();
    // The machine's own flags come last, so that they can replace the token.
    member.launch(...this.featureFlags(machine), ...flags, ...once);
    this.note(
      `start ${machine.label} (data: ${machine.data}) ${flags.join(' ').replaceAll(/=\S*\/\/\S*/g, '')}`,
    );
    onStart(this);
  }

  /** Drops all peer traffic to and from the machine. */
  cutOff(machine: Machine): void {
    machine.isCutOff = true;
    this.#cluster.network.isolate(machine.member);
  }

  /** Ends the faults that end by themselves: pauses and partitions. */
  endOutages(): void {
    if (this.machines.some(({ isPaused, isCutOff }) => isPaused || isCutOff)) {
      this.note('pauses and partitions end');
    }
    this.#cluster.network.heal();
    for (const machine of this.machines) {
      machine.member.resume();
      machine.isCutOff = false;
    }
  }

  /** Writes through every machine of the fleet, and returns those that have acknowledged. It also updates `members`. */
  async probe(): Promise<ReadonlyMap<Machine, Written>> {
    const results = await Promise.all(
      this.fleet.map(async (machine) => [machine, await write(machine, this.ledger)] as const),
    );
    const serving = new Map(
      results.flatMap(([machine, written]) => (written ? [[machine, written]] : [])),
    );
    const [source] = [...serving].find(([, { origin }]) => origin === this.ledger.production) ?? [];
    const list = await source?.gateway
      .call('cluster/member/list', { linearizable: true })
      .catch(() => undefined);
    this.members = list?.members ?? this.members;
    return serving;
  }

  /** Returns the machines through which production accepts writes. */
  async serving(): Promise<readonly Machine[]> {
    const all = [...(await this.probe())];
    return all.flatMap(([machine, { origin }]) =>
      origin === this.ledger.production ? [machine] : [],
    );
  }

  /** Sends a request to production, and repeats it for a while. Resolves with undefined if it is still refused then. */
  async attempt(
    path: string,
    body: object,
    ms: number,
    done?: RegExp,
  ): Promise<Response | undefined> {
    let response: Response | undefined;
    let failure = 'no member serves';
    const isAccepted = await this.within(ms, async () => {
      const [machine] = await this.serving();
      response = await machine?.gateway.call(path, body).catch((error: unknown) => {
        failure = String(error);
        return done?.test(failure) === true ? {} : undefined;
      });
      return response !== undefined;
    });
    if (!isAccepted) this.note(`${path} is refused: ${failure}`);
    return response;
  }

  /** Like `attempt`, for a request that a healthy cluster must accept. An error that matches `done` shows that an earlier attempt was applied. */
  async insist(path: string, body: object, done?: RegExp): Promise<void> {
    if (await this.attempt(path, body, PATIENCE_MS, done)) return;
    throw new Error(`the cluster does not accept ${path}`);
  }

  /** Resolves with true as soon as the condition holds, and with false after `ms`. Throws what the clients have found meanwhile. */
  async within(ms: number, condition: () => boolean | Promise<boolean>): Promise<boolean> {
    const deadlineMs = performance.now() + ms;
    for (;;) {
      this.#options.signal?.throwIfAborted();
      this.ledger.assertNothingReported();
      this.#assertNoCrash();
      if (await condition()) return true;
      if (performance.now() > deadlineMs) return false;
      // A condition that has been false for long is checked less often, because most conditions cost the members CPU time.
      await pause(Math.min(POLL_MS_MAX, POLL_MS + (performance.now() - deadlineMs + ms) / 5));
    }
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    if (!(await this.within(PATIENCE_MS, condition)))
      throw new Error(`waited in vain until ${what}`);
  }

  /** Lets the clients work for a while. */
  async elapse(ms: number): Promise<void> {
    await this.within(ms, () => false);
  }

  #assertNoCrash(): void {
    for (const { label, program, lines, isRunning } of this.machines) {
      if (program !== 'current' || isRunning) continue;
      const panic = lines.find(({ level }) => level === 'panic');
      if (panic) throw new Violation('no member crashes', `${label}: ${JSON.stringify(panic)}`);
    }
  }

  /** Returns the start of a `kvctl` command for these machines, with the site's credentials. */
  kvctl(machines: readonly Machine[]): string {
    const start = `kvctl --endpoints=${machines.map(({ member }) => member.clientUrl).join()}`;
    if (this.has('recipe'))
      return `${start} --cacert=authority.pem --cert=root.pem --key=root-key.pem`;
    return [
      start,
      ...(this.has('tls') ? ['--cacert=authority.pem --cert=member.pem --key=member-key.pem'] : []),
      ...(this.has('users') ? [`--user=${ROOT.name} --password-file=password`] : []),
    ].join(' ');
  }

  /** Runs a command line in the operator's shell, which has `kvctl` and `kvutl`. */
  shell(command: string): Promise<Output> {
    const env = {
      // A busy test machine can need more than the defaults.
      ETCDCTL_DIAL_TIMEOUT: '20s',
      ETCDCTL_COMMAND_TIMEOUT: '20s',
    };
    return shell(command, {
      cwd: this.directory,
      env,
      timeoutMs: PATIENCE_MS,
      signal: this.#options.signal,
    });
  }

  /** Writes the log of every process into the folder. */
  saveLogs(folder: string): void {
    mkdirSync(folder, { recursive: true });
    for (const { label, member } of this.machines) {
      for (const [n, { stderr }] of member.processes.entries()) {
        writeFileSync(join(folder, `${label}-${n + 1}.log`), stderr);
      }
    }
  }
}
