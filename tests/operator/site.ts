/** The machines of one seed with their network, backup and tools, and the journal of what happens to them. */
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts, selfSigned, signedBy } from '@kv/rpc/testing';
import { PeerNetwork } from '../chaos/peer-network.js';
import { mountSmallDisk } from '../chaos/small-disk.js';
import { DaemonProcess, temporaryDirectory } from '../old/daemon-process.js';
import { write, type Written } from './clients.js';
import { plantingModule, type DefectName } from './defects.js';
import { FEATURES, ROOT, type FeatureName } from './features.js';
import { noteGaps } from './gaps.js';
import type { ListedMember, Response, TlsFiles } from './gateway.js';
import { Ledger, Violation } from './ledger.js';
import { diallerOf, Machine } from './machine.js';

export const ETCD: string = join(process.env['REF'] ?? join(homedir(), 'ref'), 'etcd');
export const DISK_MIB = 1024;
export const ELECTION_MS = 1500;
/** How long the campaign waits for something that must happen. It only ends a seed that hangs. */
export const PATIENCE_MS = 150_000;

const POLL_MS = 700;
const POLL_MS_MAX = 3000;
const BIN = fileURLToPath(new URL('../../bin', import.meta.url));
const COMPILE_CACHE = fileURLToPath(new URL('../../apps/etcd/node_modules/.cache/compiled', import.meta.url));
/** Three founders, and room to add two members. */
const MACHINES = 5;

export interface SiteOptions {
  readonly features: readonly FeatureName[];
  /** Whether each machine gets a disk of its own, which can be filled. That needs root. */
  readonly hasDisks: boolean;
  /** The daemon of the previous release. */
  readonly previous?: string | undefined;
  readonly defect?: DefectName | undefined;
  readonly onNote?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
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
  readonly #temporary = temporaryDirectory();
  readonly #resources = new AsyncDisposableStack();
  readonly #startedMs = performance.now();
  readonly #tls: TlsFiles | undefined;
  readonly #gaps = new Set<string>();
  #network: PeerNetwork | undefined;
  #paths = 0;

  private constructor(options: SiteOptions) {
    this.#options = options;
    this.#resources.defer(() => {
      this.#temporary.remove();
    });
    if (!this.has('tls')) return;
    const authority = selfSigned('authority');
    // The gateway refuses a client certificate with a common name while authentication is on.
    const { cert, key } = signedBy(authority, '');
    this.#tls = { ca: authority.cert, cert, key };
    writeFileSync(join(this.directory, 'authority.pem'), authority.cert);
    writeFileSync(join(this.directory, 'member.pem'), cert);
    writeFileSync(join(this.directory, 'member-key.pem'), key, { mode: 0o600 });
  }

  /** Prepares the machines, and starts nothing. */
  static async open(options: SiteOptions): Promise<Site> {
    const site = new Site(options);
    try {
      await site.#build();
      return site;
    } catch (error) {
      await site[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #build(): Promise<void> {
    const peerPorts = await freePorts(MACHINES);
    const network = await PeerNetwork.open(
      peerPorts,
      (socket) => diallerOf(socket, this.machines)?.index,
    );
    this.#network = network;
    this.#resources.defer(() => network.close());
    for (const [index, port] of peerPorts.entries()) {
      const peerUrls = { peerUrl: this.#url(network.port(index)), listenPeerUrl: this.#url(port) };
      await this.addMachine(`m${index + 1}`, index, peerUrls);
    }
    this.fleet = this.machines.slice(0, 3);
    writeFileSync(join(this.directory, 'password'), ROOT.password, { mode: 0o600 });
  }

  /** Adds a machine with a client URL and a data directory of its own. `index` is its place in the peer network. */
  async addMachine(
    label: string,
    index: number,
    { peerUrl, listenPeerUrl }: { readonly peerUrl: string; readonly listenPeerUrl: string },
  ): Promise<Machine> {
    const [port = 0] = await freePorts(1);
    const disk = this.#options.hasDisks ? this.#resources.use(mountSmallDisk(DISK_MIB)) : undefined;
    if (this.#options.hasDisks && disk === undefined) throw new Error('mounting a disk needs root');
    const addresses = { clientUrl: this.#url(port), peerUrl, listenPeerUrl };
    const machine = new Machine(
      label,
      index,
      addresses,
      { directory: this.directory, disk },
      this.#tls,
    );
    this.#resources.defer(async () => {
      await machine.kill();
      machine.gateway.close();
    });
    this.machines.push(machine);
    return machine;
  }

  #url(port: number): string {
    return `${this.has('tls') ? 'https' : 'http'}://127.0.0.1:${port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }

  has(feature: FeatureName): boolean {
    return this.#options.features.includes(feature);
  }

  get directory(): string {
    return this.#temporary.path;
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

  memberOf({ addresses }: Machine): ListedMember | undefined {
    return this.members.find(({ peerURLs }) => peerURLs.includes(addresses.peerUrl));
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
    this.#gaps.add(`${machine.label} ${machine.processes.length}`);
    this.note(`known gap on ${machine.label}: ${gap}`);
    this.count(`gap: ${gap}`);
  }

  /** Whether the machine's last process has entered a known gap. */
  isInGap({ label, processes }: Machine): boolean {
    return this.#gaps.has(`${label} ${processes.length}`);
  }

  listFlag(machines: readonly Machine[]): string {
    const pairs = machines.map(({ name, addresses }) => `${name}=${addresses.peerUrl}`);
    return `--initial-cluster=${pairs.join()}`;
  }

  /** Returns the flags with which a machine enters the running cluster of these machines, in the way that this site does that. */
  flagsToJoin(machine: Machine, members: readonly Machine[] = this.fleet): readonly string[] {
    if (this.has('join') && machine.program !== 'etcd') {
      return [`--join=${this.fleet.map(({ addresses }) => addresses.clientUrl).join()}`];
    }
    const state = this.has('strict-founding')
      ? '--strict-founding'
      : '--initial-cluster-state=existing';
    return [this.listFlag(members), state];
  }

  featureFlags(machine: Machine): readonly string[] {
    return this.#options.features.flatMap((name) => FEATURES[name].flags?.(this, machine) ?? []);
  }

  start(machine: Machine): void {
    const flags = machine.clusterFlags;
    const { previous, defect, signal } = this.#options;
    signal?.throwIfAborted();
    const { clientUrl, peerUrl, listenPeerUrl } = machine.addresses;
    const args = [
      ...[`--name=${machine.name}`, `--data-dir=${machine.dataDir}`],
      ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
      ...[`--listen-peer-urls=${listenPeerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      ...[`--heartbeat-interval=${ELECTION_MS / 5}`, `--election-timeout=${ELECTION_MS}`],
      '--initial-cluster-token=production',
      ...this.featureFlags(machine),
      ...flags,
    ];
    const program = { current: undefined, previous, etcd: ETCD }[machine.program];
    const isPlanted = program === undefined && defect !== undefined;
    const env = isPlanted
      ? { NODE_OPTIONS: `--import=${plantingModule(defect)}`, KV_BUNDLE: 'off' }
      : { NODE_COMPILE_CACHE: COMPILE_CACHE };
    machine.startedEmpty = !machine.hasLog;
    machine.gateway.forgetToken();
    machine.processes.push(new DaemonProcess({ args, env, ...(program && { program }) }));
    this.note(
      `start ${machine.label} (data: ${machine.data}) ${flags.join(' ').replaceAll(/=\S*\/\/\S*/g, '')}`,
    );
    noteGaps(this);
  }

  /** Drops all peer traffic to and from the machine. */
  cutOff(machine: Machine): void {
    machine.isCutOff = true;
    for (let other = 0; other < MACHINES; other++) {
      if (other === machine.index) continue;
      this.#network?.cut(machine.index, other);
      this.#network?.cut(other, machine.index);
    }
  }

  /** Ends the faults that end by themselves: pauses and partitions. */
  endOutages(): void {
    if (this.machines.some(({ isPaused, isCutOff }) => isPaused || isCutOff)) {
      this.note('pauses and partitions end');
    }
    this.#network?.heal();
    for (const machine of this.machines) {
      if (machine.isPaused) machine.process?.kill('SIGCONT');
      machine.isPaused = false;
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
    return [
      `kvctl --endpoints=${machines.map(({ addresses }) => addresses.clientUrl).join()}`,
      ...(this.has('tls') ? ['--cacert=authority.pem --cert=member.pem --key=member-key.pem'] : []),
      ...(this.has('users') ? [`--user=${ROOT.name} --password-file=password`] : []),
    ].join(' ');
  }

  /** Runs a command line in the operator's shell, which has `kvctl` and `kvutl`. */
  shell(command: string): Promise<Output> {
    const env = {
      PATH: `${BIN}:${process.env['PATH'] ?? ''}`,
      NODE_COMPILE_CACHE: COMPILE_CACHE,
      // A busy test machine can need more than the defaults.
      ETCDCTL_DIAL_TIMEOUT: '20s',
      ETCDCTL_COMMAND_TIMEOUT: '20s',
    };
    const options = {
      cwd: this.directory,
      env,
      timeout: PATIENCE_MS,
      signal: this.#options.signal,
    };
    return new Promise((resolve) => {
      execFile('sh', ['-c', command], options, (error, stdout, stderr) => {
        resolve({ code: error === null ? 0 : Number(error.code ?? -1), stdout, stderr });
      });
    });
  }

  /** Writes the log of every process into the folder. */
  saveLogs(folder: string): void {
    mkdirSync(folder, { recursive: true });
    for (const { label, processes } of this.machines) {
      for (const [n, { stderr }] of processes.entries()) {
        writeFileSync(join(folder, `${label}-${n + 1}.log`), stderr);
      }
    }
  }
}
