/** One side of the comparison: one member or a local cluster of a program, with data of its own below the temporary folder. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  AuthenticateRequest,
  RangeRequest,
  StatusRequest,
  authService,
  kvService,
  maintenanceService,
} from '@kv/proto';
import { MemberProcess } from './member-process.js';
import { RpcClient } from './rpc-client.js';

export interface SideOptions {
  /** For messages: `ours` or `etcd`. */
  readonly name: string;
  readonly executable: string;
  readonly members: number;
  /** The first of 2 x `members` ports. */
  readonly firstPort: number;
  /** What calls go through: `tls` with a certificate that the member makes, `users` with a token of root. Nothing by default. */
  readonly access?: Access;
  /** Of each member, besides those that all have. */
  readonly flags?: readonly string[];
  /** Variables of each member, besides those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /**
   * Starts each member in a session of its own, which Linux schedules as a group, like a container. On a busy machine, the members and the
   * benchmark would otherwise divide a single share of the CPU. Ctrl+C does not reach such a member, so the caller must stop it.
   */
  readonly hasOwnSession?: boolean;
}

export type Access = 'plain' | 'tls' | 'users';

export class Side {
  readonly name: string;
  readonly members: readonly MemberProcess[];
  readonly #dir: string;
  readonly #access: Access;
  #metadata: Readonly<Record<string, string>> = {};
  #leader: MemberProcess | undefined;
  #client: RpcClient | undefined;

  constructor(options: SideOptions) {
    const { name, executable, members, firstPort, access = 'plain', flags, env } = options;
    this.name = name;
    this.#access = access;
    this.#dir = mkdtempSync(join(tmpdir(), 'kv-bench-'));
    const numbers = Array.from({ length: members }, (_, i) => i);
    const memberName = (i: number): string => `m${String(i + 1)}`;
    const peerScheme = members > 1 ? this.#scheme : 'http';
    const peerUrl = (i: number): string => `${peerScheme}://127.0.0.1:${firstPort + 2 * i + 1}`;
    const initialCluster = numbers.map((i) => `${memberName(i)}=${peerUrl(i)}`).join(',');
    this.members = numbers.map(
      (i) =>
        new MemberProcess({
          name: memberName(i),
          executable,
          dataDir: join(this.#dir, memberName(i)),
          clientUrl: `${this.#scheme}://127.0.0.1:${String(firstPort + 2 * i)}`,
          peerUrl: peerUrl(i),
          initialCluster,
          flags,
          env,
          hasOwnSession: options.hasOwnSession,
        }),
    );
  }

  /** Starts all members, finds the leader, and resolves with the milliseconds until it answered a linearizable read. */
  async start(): Promise<number> {
    const startedMs = performance.now();
    await Promise.all(this.members.map((member) => member.start()));
    this.#leader = await this.#findLeader();
    this.#client = new RpcClient(this.url);
    if (this.#access === 'users') await this.#becomeRoot(this.#client);
    await this.#client.unary(kvService.range, RangeRequest.create({ key: Buffer.from('ready') }));
    return performance.now() - startedMs;
  }

  /** The member that leads: the only one, or the one that Status names. */
  get leader(): MemberProcess {
    if (this.#leader === undefined) throw new Error(`${this.name} does not run`);
    return this.#leader;
  }

  get endpoint(): string {
    return this.leader.endpoint;
  }

  /** The same with its scheme. */
  get url(): string {
    return `${this.#scheme}://${this.endpoint}`;
  }

  /** The client URLs of all members, the leader's first. */
  get urls(): string[] {
    const followers = this.members.filter((member) => member !== this.leader);
    return [this.url, ...followers.map(({ endpoint }) => `${this.#scheme}://${endpoint}`)];
  }

  /** What each call carries beside gRPC's own headers. */
  get metadata(): Readonly<Record<string, string>> {
    return this.#metadata;
  }

  /** Processor time of all members so far. */
  processorMicros(): number {
    return this.members.reduce((sum, member) => sum + member.processorMicros(), 0);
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
    rmSync(this.#dir, { recursive: true, force: true });
  }

  get #scheme(): string {
    return this.#access === 'tls' ? 'https' : 'http';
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

  async #findLeader(): Promise<MemberProcess> {
    for (const member of this.members) {
      const client = new RpcClient(`${this.#scheme}://${member.endpoint}`);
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
