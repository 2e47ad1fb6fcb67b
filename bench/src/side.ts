/** One side of the comparison: one member or a local cluster of a program, with data of its own below the temporary folder. */
import { Cluster, freePort, type Member, type MemberOptions } from '@kv/harness';
import {
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  AuthenticateRequest,
  MoveLeaderRequest,
  RangeRequest,
  StatusRequest,
  authService,
  kvService,
  maintenanceService,
} from '@kv/proto';
import { measuredOptions, processorMicros, startMeasured, type Daemon } from './measured-member.js';
import { RpcClient } from './rpc-client.js';

export interface SideOptions extends Daemon {
  /** For messages: `ours` or `etcd`. */
  readonly name: string;
  readonly members: number;
  /** The first of 2 x `members` ports. The default is free ports. */
  readonly firstPort?: number | undefined;
  /** What calls go through: `tls` with a certificate that the member makes, `users` with a token of root. Nothing by default. */
  readonly access?: Access;
  /**
   * Starts each member in a session of its own, which Linux schedules as a group, like a container. On a busy machine, the members and the
   * benchmark would otherwise divide a single share of the CPU. Ctrl+C does not reach such a member, so the caller must stop it.
   */
  readonly hasOwnSession?: boolean;
}

export type Access = 'plain' | 'tls' | 'users';

export class Side {
  readonly name: string;
  readonly #options: SideOptions;
  #cluster: Cluster | undefined;
  #metadata: Readonly<Record<string, string>> = {};
  #leader: Member | undefined;
  #client: RpcClient | undefined;

  constructor(options: SideOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** A side has no members before its first start. */
  get members(): readonly Member[] {
    return this.#cluster?.members ?? [];
  }

  /** Starts all members, finds the leader, and resolves with the milliseconds until it answered a linearizable read. */
  async start(): Promise<number> {
    this.#cluster ??= await this.#createCluster();
    const startedMs = performance.now();
    await Promise.all(this.members.map(startMeasured));
    this.#leader = await this.#findLeader();
    this.#client = new RpcClient(this.url);
    if (this.#options.access === 'users') await this.#becomeRoot(this.#client);
    await this.#client.unary(kvService.range, RangeRequest.create({ key: Buffer.from('ready') }));
    return performance.now() - startedMs;
  }

  /** The member that leads: the only one, or the one that Status names. */
  get leader(): Member {
    if (this.#leader === undefined) throw new Error(`${this.name} does not run`);
    return this.#leader;
  }

  /** Hands the leadership to this member. */
  async lead(member: Member): Promise<void> {
    const client = new RpcClient(member.clientUrl);
    try {
      const { header } = await client.unary(maintenanceService.status, StatusRequest.create());
      const request = MoveLeaderRequest.create({ targetID: header?.memberId ?? 0n });
      await this.client.unary(maintenanceService.moveLeader, request);
    } finally {
      client.close();
    }
    this.client.close();
    this.#leader = member;
    this.#client = new RpcClient(this.url);
    this.#client.metadata = this.#metadata;
  }

  get endpoint(): string {
    return this.leader.endpoint;
  }

  /** The same with its scheme. */
  get url(): string {
    return this.leader.clientUrl;
  }

  /** The client URLs of all members, the leader's first. */
  get urls(): string[] {
    const followers = this.members.filter((member) => member !== this.leader);
    return [this.url, ...followers.map(({ clientUrl }) => clientUrl)];
  }

  /** What each call carries beside gRPC's own headers. */
  get metadata(): Readonly<Record<string, string>> {
    return this.#metadata;
  }

  /** Processor time of all members so far. */
  processorMicros(): number {
    return this.members.reduce((sum, member) => sum + processorMicros(member), 0);
  }

  /** A connection to the leader, for questions beside the load. */
  get client(): RpcClient {
    if (this.#client === undefined) throw new Error(`${this.name} does not run`);
    return this.#client;
  }

  /** The store's revision. Linearizable, so that it counts every write that was acknowledged. */
  async revision(): Promise<number> {
    const read = RangeRequest.create({ key: Buffer.from('revision') });
    const { header } = await this.client.unary(kvService.range, read);
    return Number(header?.revision ?? Number.NaN);
  }

  async stop(): Promise<void> {
    this.#client?.close();
    this.#client = undefined;
    this.#leader = undefined;
    await Promise.all(this.members.map((member) => member.stop()));
  }

  /** Stops it and removes its data. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.#cluster?.close();
  }

  async #createCluster(): Promise<Cluster> {
    const { members: count, firstPort, access, flags = [], hasOwnSession } = this.#options;
    const hasTls = access === 'tls';
    const hasPeerTls = hasTls && count > 1;
    const url = async (isTls: boolean, offset: number): Promise<string> =>
      `${isTls ? 'https' : 'http'}://127.0.0.1:${firstPort === undefined ? await freePort() : firstPort + offset}`;
    const members: MemberOptions[] = [];
    for (let n = 0; n < count; n++) {
      members.push({
        name: `m${n + 1}`,
        clientUrl: await url(hasTls, 2 * n),
        peerUrl: await url(hasPeerTls, 2 * n + 1),
      });
    }
    const autoTls = [...(hasTls ? ['--auto-tls'] : []), ...(hasPeerTls ? ['--peer-auto-tls'] : [])];
    const shared = measuredOptions({ ...this.#options, flags: [...autoTls, ...flags] });
    return Cluster.create({ ...shared, members, hasOwnSession });
  }

  /** Turns access control on for a fresh store; from then on every call shows a token. */
  async #becomeRoot(client: RpcClient): Promise<void> {
    const [name, password] = ['root', 'secret'];
    await client.unary(authService.userAdd, AuthUserAddRequest.create({ name, password }));
    await client.unary(authService.roleAdd, AuthRoleAddRequest.create({ name }));
    const grant = AuthUserGrantRoleRequest.create({ user: name, role: name });
    await client.unary(authService.userGrantRole, grant);
    await client.unary(authService.authEnable, AuthEnableRequest.create());
    const asked = AuthenticateRequest.create({ name, password });
    const { token } = await client.unary(authService.authenticate, asked);
    this.#metadata = { token };
    client.metadata = this.#metadata;
  }

  async #findLeader(): Promise<Member> {
    for (const member of this.members) {
      const client = new RpcClient(member.clientUrl);
      try {
        const { header, leader } = await client.unary(
          maintenanceService.status,
          StatusRequest.create(),
        );
        if (leader !== 0n && header?.memberId === leader) return member;
      } finally {
        client.close();
      }
    }
    throw new Error(`${this.name}: no member says that it leads`);
  }
}
