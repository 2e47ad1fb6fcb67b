/** A cluster of real processes, in any mix of our daemon, our releases and etcd. */
import { deepStrictEqual } from 'node:assert';
import { join } from 'node:path';
import { ageStores, type StoreAge } from './aged-store.js';
import { Authority } from './certificates.js';
import { succeed } from './commands.js';
import { ctlArgs, type Credentials } from './credentials.js';
import type { DaemonOptions } from './daemon-process.js';
import { temporaryDirectory, type TemporaryDirectory } from './directory.js';
import { eventually, type Patience } from './eventually.js';
import { initialClusterArgs } from './flags.js';
import { Member, type MemberOptions } from './member.js';
import { PeerNetwork } from './peer-network.js';
import { KVCTL } from './programs.js';
import { enableAuthentication, type User } from './users.js';

/** The options of a process apply to every member. A member's own `args` and `env` are added to them, and its other options replace them. */
export interface ClusterOptions extends DaemonOptions {
  /** The number of founding members, or the options of each. The default is three. Their default names are a, b, c and so on. */
  readonly members?: number | readonly MemberOptions[] | undefined;
  /** Starts the founders on old stores: with high revisions and Raft indexes, many former members, and holes. `{}` takes the defaults. */
  readonly aged?: StoreAge | undefined;
  /** Turns on TLS on both ports, with certificates from `authority`. With `mutual`, clients need a certificate too. */
  readonly tls?: 'server' | 'mutual' | undefined;
  /** Enables authentication with these users, who must include `root`. The harness then acts as `root`. */
  readonly users?: readonly User[] | undefined;
  /** Leads the peer traffic through `network`, whose links a test can cut. */
  readonly hasNetworkFaults?: boolean | undefined;
  /** Gives each member a `disk` whose syncs a test can delay or stall. */
  readonly hasDiskFaults?: boolean | undefined;
  /** The folder in which the cluster's temporary directory is created. */
  readonly parentDirectory?: string | undefined;
}

export interface AddOptions extends MemberOptions {
  readonly isLearner?: boolean | undefined;
  /** The member that gets the request. The default is the leader. */
  readonly through?: Member | undefined;
}

/** Each change of members is repeated until the member list shows it, because the response to a successful change may be lost. */
export class Cluster implements AsyncDisposable {
  /** The current members, whether they run or not. */
  members: readonly Member[] = [];
  readonly network: PeerNetwork = new PeerNetwork();
  readonly #options: ClusterOptions;
  readonly #directory: TemporaryDirectory;
  readonly #prepared: Member[] = [];
  readonly #names: string[] = [];
  #authority: Authority | undefined;
  #rootCertificate: Credentials | undefined;
  #rootUser: Credentials['user'];

  /** Prepares the founding members without starting them. */
  static async create(options: ClusterOptions = {}): Promise<Cluster> {
    const { members = 3 } = options;
    const each = typeof members === 'number' ? Array<MemberOptions>(members).fill({}) : members;
    const cluster = new Cluster(options);
    for (const own of each) cluster.members = [...cluster.members, await cluster.prepare(own)];
    const founders = cluster.members;
    for (const [n, member] of founders.entries()) {
      member.foundsWithOthers = () => founders.some(({ program }) => program !== member.program);
      member.clusterArgs = each[n]?.clusterArgs ?? initialClusterArgs(cluster.members);
    }
    return cluster;
  }

  /** Starts a cluster, and waits until all members serve clients. */
  static async start(options?: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      await cluster.start();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  private constructor(options: ClusterOptions) {
    this.#options = options;
    this.#directory = temporaryDirectory(options.parentDirectory);
  }

  /** Starts the members that do not run, waits until all serve, and creates the users at the first start. */
  async start(): Promise<void> {
    const isFirst = this.members.every(({ id }) => id === 0n);
    if (isFirst && this.#options.aged) await ageStores(this.members, this.#options.aged);
    for (const member of this.members) if (!member.isRunning) member.launch();
    await Promise.all(this.members.map((member) => member.ready()));
    for (const member of this.members) member.id = member.process.memberId;
    if (isFirst && this.#options.users) await this.enableAuthentication(this.#options.users);
  }

  /** Does what the option `users` does, on a running cluster. */
  async enableAuthentication(users: readonly User[]): Promise<void> {
    await enableAuthentication(this.member(0).client, users);
    const password = users.find(({ name }) => name === 'root')?.password;
    this.#rootUser = password === undefined ? undefined : { name: 'root', password };
    for (const member of this.#prepared)
      member.credentials = { ...member.credentials, user: this.#rootUser };
  }

  /** Returns a path in the cluster's temporary directory, or that directory itself. */
  path(name = ''): string {
    return join(this.#directory.path, name);
  }

  get authority(): Authority {
    return (this.#authority ??= new Authority(this.path('tls')));
  }

  member(index: number): Member {
    const member = this.members.at(index);
    if (member === undefined) throw new Error(`the cluster has no member at index ${index}`);
    return member;
  }

  /** The first three members, as a tuple for destructuring. */
  get three(): readonly [Member, Member, Member] {
    return [this.member(0), this.member(1), this.member(2)];
  }

  get clientUrls(): readonly string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  get ctlArgs(): readonly string[] {
    return ctlArgs(this.clientUrls, this.member(0).credentials);
  }

  /** Runs `kvctl` with the endpoints of all members, and returns its output. Rejects if it fails. */
  kvctl(...words: readonly string[]): Promise<string> {
    return succeed(KVCTL, [...this.ctlArgs, ...words]);
  }

  /**
   * Prepares a process with the cluster's options, without `--initial-cluster` and without adding it to `members`. It can join, follow or
   * discover, and it is closed with the cluster.
   */
  async prepare(own: MemberOptions = {}): Promise<Member> {
    const shared = this.#options;
    const count = this.#names.length;
    const name = own.name ?? (10 + count).toString(36);
    const isNameTaken = this.#names.includes(name);
    this.#names.push(name);
    const member = await Member.create({
      ...shared,
      ...this.#securityOf(name),
      dataDir: this.path(isNameTaken ? `${name}-${count}` : name),
      clusterArgs: [],
      ...own,
      name,
      args: [...(shared.args ?? []), ...(own.args ?? [])],
      env: { ...shared.env, ...own.env },
    });
    this.#prepared.push(member);
    member.credentials = { user: this.#rootUser, ...member.credentials };
    if (shared.hasNetworkFaults === true) await this.network.attach(member);
    return member;
  }

  #securityOf(name: string): { tls: MemberOptions['tls']; credentials?: Credentials } {
    if (this.#options.tls === undefined) return { tls: undefined };
    const files = this.authority.issue(name);
    const isMutual = this.#options.tls === 'mutual';
    return {
      tls: { client: files, peer: files, isMutual },
      ...(isMutual && {
        credentials: (this.#rootCertificate ??= this.authority.issue('root', { usage: 'client' })),
      }),
    };
  }

  /** Adds a member without starting it. The cluster refuses that for some seconds after its members have connected. */
  async admit({ isLearner, through, ...own }: AddOptions = {}): Promise<Member> {
    const added = await this.prepare(own);
    added.id = await eventually(async () => {
      const { client } = through ?? (await this.leader());
      const listed = (await client.members()).find(({ peerURLs }) =>
        peerURLs.includes(added.peerUrl),
      );
      return listed?.ID ?? client.addMember(added.peerUrl, isLearner);
    });
    this.members = [...this.members, added];
    added.clusterArgs = initialClusterArgs(this.members, 'existing');
    return added;
  }

  /** Adds a member, and waits until it serves. */
  async add(options?: AddOptions): Promise<Member> {
    const added = await this.admit(options);
    await added.start();
    return added;
  }

  /** Promotes a learner as soon as it has caught up. */
  async promote(learner: Member, through?: Member): Promise<void> {
    await eventually(async () => {
      const { client } = through ?? (await this.leader());
      const listed = (await client.members()).find(({ ID }) => ID === learner.id);
      if (listed?.isLearner !== false) await client.promoteMember(learner.id);
    });
    // The member serves linearizable reads only after it has applied its own promotion.
    await eventually(() => learner.client.revision());
  }

  /** Removes a member, and leaves its process alone. A member that removes itself may exit before it responds. */
  async remove(member: Member, through?: Member): Promise<void> {
    const staying = this.members.filter((other) => other !== member);
    await eventually(async () => {
      const listed = await Promise.any(staying.map(({ client }) => client.members()));
      if (!listed.some(({ ID }) => ID === member.id)) return;
      await (through ?? (await this.leader())).client.removeMember(member.id);
    });
    this.members = staying;
  }

  /** Waits until a running member says that it leads. */
  leader(): Promise<Member> {
    return eventually(async () => {
      for (const member of this.members.filter(
        ({ isRunning, isPaused }) => isRunning && !isPaused,
      )) {
        if (await member.client.leads().catch(() => false)) return member;
      }
      throw new Error('no member leads');
    });
  }

  /** Makes `target` the leader. */
  async lead(target: Member): Promise<void> {
    await eventually(async () => {
      const leader = await this.leader();
      if (leader !== target) await leader.client.moveLeader(await target.client.memberId());
      if (!(await target.client.leads())) throw new Error(`${target.name} does not lead`);
    });
  }

  /** Waits until all members have applied what is committed, and have the same hash at that revision. Returns the revision. */
  expectAgreement(patience?: Patience): Promise<bigint> {
    const hashAll = (revision?: bigint): Promise<unknown[]> =>
      Promise.all(this.members.map(({ client }) => client.hash(revision)));
    return eventually(async () => {
      const leader = await this.leader();
      const revision = await leader.client.revision();
      // The latest hashes also reveal a member that is ahead, but they can be compared only while no client writes.
      const latest = await hashAll();
      const hashes =
        (await leader.client.revision()) === revision ? latest : await hashAll(revision);
      for (const hash of hashes) deepStrictEqual(hash, hashes[0]);
      return revision;
    }, patience);
  }

  /** Returns the last lines of each member's log, to explain a failure. */
  logs(): string {
    const tailOf = ({ name, processes }: Member): string[] => [
      `== ${name}`,
      ...(processes.at(-1)?.stderr.split('\n').slice(-25) ?? []),
    ];
    return this.#prepared.flatMap(tailOf).join('\n');
  }

  async close(): Promise<void> {
    await Promise.all(this.#prepared.map((member) => member.close()));
    await this.network.close();
    this.#directory.remove();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
