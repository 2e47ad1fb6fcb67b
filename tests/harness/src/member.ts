/** One member: its addresses and data directory, which last, and its processes, which come and go. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { TestClient } from './client.js';
import { succeed } from './commands.js';
import { ctlArgs, type Credentials } from './credentials.js';
import { DaemonProcess, READY, type DaemonOptions, type Exit } from './daemon-process.js';
import { temporaryDirectory, type TemporaryDirectory } from './directory.js';
import { FaultyDisk } from './faulty-disk.js';
import {
  addressArgs,
  identityArgs,
  initialClusterArgs,
  tlsArgs,
  type MemberAddress,
  type MemberTls,
} from './flags.js';
import { freePort } from './ports.js';
import { DAEMON, KVCTL } from './programs.js';

/** By default, a member is called `m`, and has a temporary directory and free ports. */
export interface MemberOptions extends DaemonOptions, Partial<MemberAddress> {
  /** Lets a test delay or stall the member's syncs through `disk`. It needs `need.diskFaults()`. */
  readonly hasDiskFaults?: boolean | undefined;
  /** The host in the default URLs. */
  readonly host?: string | undefined;
  readonly tls?: MemberTls | undefined;
  readonly credentials?: Credentials | undefined;
  /** The flags with which the member finds its cluster. By default it founds one alone. Pass `[]` for `--join`, `--follow` or discovery. */
  readonly clusterArgs?: readonly string[] | undefined;
}

/** A change to a public field takes effect at the next start. Of two flags with the same name, the later one applies. */
export class Member implements MemberAddress, AsyncDisposable {
  name: string;
  dataDir: string;
  clientUrl: string;
  peerUrl: string;
  listenClientUrl: string | undefined;
  listenPeerUrl: string | undefined;
  program: string;
  args: readonly string[];
  clusterArgs: readonly string[];
  env: NodeJS.ProcessEnv;
  tls: MemberTls;
  /** The member's ID. It is 0 until a `Cluster` has started or admitted the member. */
  id = 0n;
  /** Whether the first start is a founding together with etcd or an older release, which cannot respond that they are empty. */
  foundsWithOthers: () => boolean = () => false;
  /** Every process that has run, oldest first. */
  readonly processes: DaemonProcess[] = [];
  readonly #options: DaemonOptions;
  readonly #disk: FaultyDisk | undefined;
  #directory: TemporaryDirectory | undefined;
  #credentials: Credentials;
  #client: TestClient | undefined;
  #paused: DaemonProcess | undefined;

  /** Prepares a member without starting it. */
  static async create(options: MemberOptions = {}): Promise<Member> {
    const { host = '127.0.0.1', tls } = options;
    const url = async (files: unknown): Promise<string> =>
      `${files === undefined ? 'http' : 'https'}://${host}:${await freePort()}`;
    return new Member(
      options,
      options.clientUrl ?? (await url(tls?.client)),
      options.peerUrl ?? (await url(tls?.peer)),
    );
  }

  /** Starts a member, and waits until it serves clients. */
  static async start(options?: MemberOptions): Promise<Member> {
    const member = await Member.create(options);
    try {
      await member.start();
      return member;
    } catch (error) {
      await member.close();
      throw error;
    }
  }

  private constructor(options: MemberOptions, clientUrl: string, peerUrl: string) {
    this.#disk =
      options.hasDiskFaults === true ? new FaultyDisk(this.path('sync-delay')) : undefined;
    this.#options = {
      ...options,
      wrapper: [...(this.#disk?.wrapper ?? []), ...(options.wrapper ?? [])],
    };
    this.name = options.name ?? 'm';
    this.dataDir = options.dataDir ?? this.path('data');
    this.clientUrl = clientUrl;
    this.peerUrl = peerUrl;
    this.listenClientUrl = options.listenClientUrl;
    this.listenPeerUrl = options.listenPeerUrl;
    this.program = options.program ?? DAEMON;
    this.args = options.args ?? [];
    this.clusterArgs = options.clusterArgs ?? initialClusterArgs([this]);
    this.env = options.env ?? {};
    this.tls = options.tls ?? {};
    const { client, isMutual } = this.tls;
    this.#credentials =
      options.credentials ??
      (isMutual === true ? { ...client } : { authorityFile: client?.authorityFile });
  }

  /** Returns a path in a temporary directory that is removed with the member. */
  path(name: string): string {
    return join((this.#directory ??= temporaryDirectory()).path, name);
  }

  get disk(): FaultyDisk {
    if (this.#disk === undefined) throw new Error('a faulty disk needs the option hasDiskFaults');
    return this.#disk;
  }

  /** The `host:port` of the client URL. */
  get endpoint(): string {
    return new URL(this.clientUrl).host;
  }

  /** All flags of the next start. */
  get flags(): readonly string[] {
    return [...addressArgs(this), ...tlsArgs(this.tls), ...this.clusterArgs, ...this.args];
  }

  /** The flags with which `snapshot restore` writes this member's directory. */
  get identityArgs(): readonly string[] {
    return [
      ...identityArgs(this),
      ...this.clusterArgs.filter((flag) => flag.startsWith('--initial-cluster=')),
    ];
  }

  /** The credentials of `client`, `ctlArgs` and `kvctl`. */
  get credentials(): Credentials {
    return this.#credentials;
  }

  set credentials(credentials: Credentials) {
    this.#credentials = credentials;
    this.disconnect();
  }

  /** A client of this member alone. It connects on first use. */
  get client(): TestClient {
    return (this.#client ??= new TestClient(this.endpoint, this.#credentials));
  }

  /** Closes the connection of `client`, for tests that count connections or measure an idle member. */
  disconnect(): void {
    this.#client?.close();
    this.#client = undefined;
  }

  get ctlArgs(): readonly string[] {
    return ctlArgs([this.clientUrl], this.#credentials);
  }

  /** Runs `kvctl` against this member, and returns its output. Rejects if it fails. */
  kvctl(...words: readonly string[]): Promise<string> {
    return succeed(KVCTL, [...this.ctlArgs, ...words]);
  }

  /** The process of the latest start. */
  get process(): DaemonProcess {
    const latest = this.processes.at(-1);
    if (latest === undefined) throw new Error(`${this.name} was never started`);
    return latest;
  }

  get isRunning(): boolean {
    return this.processes.at(-1)?.isRunning === true;
  }

  get isPaused(): boolean {
    return this.#paused?.isRunning === true;
  }

  /** Starts a process without waiting for it, even beside one that runs. The flags in `more` apply only to this start. */
  launch(...more: readonly string[]): DaemonProcess {
    const { program, env } = this;
    const isMixed = program === DAEMON && this.processes.length === 0 && this.foundsWithOthers();
    const args = [...(isMixed ? ['--strict-founding=false'] : []), ...this.flags, ...more];
    this.processes.push(new DaemonProcess({ ...this.#options, program, env, args }));
    return this.process;
  }

  /** Waits until the latest process serves clients. The log level must not be above `info`. */
  async ready(): Promise<void> {
    await this.process.line(READY);
  }

  /** Like `launch`, but waits until the member serves clients. */
  async start(...more: readonly string[]): Promise<void> {
    if (this.isRunning && !this.process.child.killed)
      throw new Error(`${this.name} is already running`);
    this.launch(...more);
    await this.ready();
  }

  /** Sends a signal that ends the process, and waits for its exit. */
  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<Exit> {
    this.process.kill(signal);
    this.resume();
    return this.process.exit;
  }

  /** Kills the process as a crash would, if it runs. */
  async kill(): Promise<void> {
    await this.processes.at(-1)?.end();
  }

  /** Freezes the process, as on a machine that hangs. Its connections stay open. */
  pause(): void {
    this.#paused = this.process;
    this.#paused.kill('SIGSTOP');
  }

  resume(): void {
    this.#paused?.kill('SIGCONT');
    this.#paused = undefined;
  }

  deleteData(): void {
    rmSync(this.dataDir, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Kills the member. A data directory that the caller has named stays. */
  async close(): Promise<void> {
    this.disconnect();
    await Promise.all(this.processes.map((process) => process.end()));
    this.#directory?.remove();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
