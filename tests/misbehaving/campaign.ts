/**
 * Runs three members with small heaps, one well-behaved ("polite") client for each, and rounds of misbehaving clients.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster, type Member } from '@kv/harness';
import {
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  AuthenticateRequest,
  AuthenticateResponse,
  CompactionRequest,
  LeaseGrantRequest,
  PutRequest,
  StatusResponse,
  TxnRequest,
} from '@kv/proto';
import { vi } from 'vitest';
import type { Random } from '../chaos/random.js';
import { Channel, POLITE_PREFIX, PoliteClient } from './polite-client.js';
import {
  LARGE_PREFIX,
  MANY_PREFIX,
  RUDE_LEASE,
  RUDE_PREFIX,
  encode,
  prefixRange,
} from './requests.js';
import type { Order } from './rude-process.js';

const HEAP_MIB = 256;
const NOTHING = new Uint8Array(0);

export interface CampaignOptions {
  readonly keys: number;
  readonly largeValues: number;
  /** More flags for every member. */
  readonly args: readonly string[];
}

export interface Round {
  /** What the misbehaving clients did. */
  readonly clients: readonly string[];
  readonly problems: readonly string[];
  readonly politeP99Ms: number;
  /** The highest resident memory of any member in this round. */
  readonly residentMiB: number;
}

const lastWarnings = ({ name, process }: Member): string[] =>
  process.lines
    .filter(({ level }) => level !== 'info')
    .slice(-5)
    .map((line) => `${name} logged ${JSON.stringify(line).slice(0, 400)}`);

export class Campaign {
  readonly cluster: Cluster;
  readonly #rude: ChildProcess;
  #leader: Member;
  #operator: Channel;
  #polite: PoliteClient[] = [];
  #rudeToken: string | undefined;
  #politeToken: string | undefined;
  #term: bigint | undefined;
  #compactAt = 0n;

  private constructor(cluster: Cluster, leader: Member, rude: ChildProcess) {
    this.cluster = cluster;
    this.#leader = leader;
    this.#rude = rude;
    this.#operator = new Channel(leader.endpoint);
  }

  /** Starts the cluster and its clients. The leader handles its connections in an I/O thread, which is the case that needs most memory. */
  static async open({ keys, largeValues, args }: CampaignOptions): Promise<Campaign> {
    const flags = ['--quota-backend-bytes=8000000000', '--auth-token-ttl=100000', ...args];
    const cluster = await Cluster.create({
      args: flags,
      env: { NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` },
      members: [0, 0, 1].map((threads) => ({ args: [`--io-threads=${threads}`] })),
    });
    const rude = fork(new URL('rude-process.ts', import.meta.url), { execArgv: [] });
    try {
      const leader = cluster.member(2);
      await Promise.all([once(rude, 'message'), cluster.start()]);
      await cluster.lead(leader);
      const campaign = new Campaign(cluster, leader, rude);
      await campaign.#fill(keys, largeValues);
      return campaign;
    } catch (error) {
      rude.kill();
      await cluster.close();
      throw error;
    }
  }

  async #fill(keys: number, largeValues: number): Promise<void> {
    const operator = this.#operator;
    for (let first = 0; first < keys; first += 1000) {
      const batches = Array.from({ length: 10 }, (_, batch) => {
        const success = Array.from({ length: 100 }, (__, n) => {
          const key = Buffer.from(`${MANY_PREFIX}${first + 100 * batch + n}`);
          return { request: { $case: 'requestPut', value: { key, value: Buffer.alloc(200, n) } } };
        });
        return operator.call('KV/Txn', encode(TxnRequest, { success }));
      });
      await Promise.all(batches);
    }
    for (let n = 0; n < largeValues; n++) {
      const put = { key: Buffer.from(`${LARGE_PREFIX}${n}`), value: Buffer.alloc(1_000_000, n) };
      await operator.call('KV/Put', encode(PutRequest, put));
    }
    await operator.call(
      'Lease/LeaseGrant',
      encode(LeaseGrantRequest, { ID: RUDE_LEASE, TTL: 1_000_000n }),
    );
  }

  /** Enables authentication. From now on, a misbehaving client has either its own user or no token. */
  async enableAuth(): Promise<void> {
    const call = (method: string, request: Uint8Array): Promise<Buffer> =>
      this.#operator.call(`Auth/${method}`, request);
    for (const name of ['root', 'rude', 'polite']) {
      const perm = { permType: 2, ...prefixRange(name === 'rude' ? RUDE_PREFIX : POLITE_PREFIX) };
      await call('UserAdd', encode(AuthUserAddRequest, { name, password: name }));
      await call('RoleAdd', encode(AuthRoleAddRequest, { name }));
      await call('RoleGrantPermission', encode(AuthRoleGrantPermissionRequest, { name, perm }));
      await call('UserGrantRole', encode(AuthUserGrantRoleRequest, { user: name, role: name }));
    }
    await call('AuthEnable', NOTHING);
    const login = async (name: string): Promise<string> =>
      AuthenticateResponse.decode(
        await call('Authenticate', encode(AuthenticateRequest, { name, password: name })),
      ).token;
    this.#rudeToken = await login('rude');
    this.#politeToken = await login('polite');
    const rootToken = await login('root');
    this.#operator.close();
    this.#operator = new Channel(this.#leader.endpoint, rootToken);
  }

  async startPoliteClients(): Promise<void> {
    const phase = this.#politeToken === undefined ? 'open' : 'auth';
    this.#polite = this.cluster.members.map(
      (member) => new PoliteClient(member.endpoint, `${phase}/${member.name}`, this.#politeToken),
    );
    await Promise.all(this.#polite.map((client) => client.start()));
    this.#term ??= (await this.#status()).raftTerm;
  }

  /** Ends all clients, and returns the problems that no round has reported. */
  async stopClients(): Promise<string[]> {
    await this.#order({ clients: [] });
    await Promise.all(this.#polite.map((client) => client.stop()));
    const missed = await vi
      .waitUntil(() => this.#polite.every((client) => client.hasWatchedAll), { timeout: 30_000 })
      .then(
        () => [],
        () => ['a watcher missed events'],
      );
    for (const client of this.#polite) client.close();
    return [...missed, ...this.#politeProblems()];
  }

  /** Runs one round with one to three misbehaving clients, which usually connect to the leader. */
  async round(random: Random, durationMs: number): Promise<Round> {
    const { members } = this.cluster;
    const target = random.between(1, 3) === 1 ? random.pick(members) : this.#leader;
    const port = Number(new URL(target.clientUrl).port);
    const orders = Array.from({ length: random.between(1, 3) }, () => {
      const token = random.between(1, 3) === 1 ? undefined : this.#rudeToken;
      return { seed: random.between(1, 2 ** 30), port, ...(token !== undefined && { token }) };
    });
    const clients = (await this.#order({ clients: orders })).map(
      (text, n) =>
        `${target.name}${target === this.#leader ? ' (leader)' : ''}: ${text}${orders[n]?.token === undefined ? '' : ', with a user'}`,
    );
    const problems: string[] = [];
    let residentMiB = 0;
    for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
      await delay(100);
      residentMiB = Math.max(residentMiB, this.memoryMiB('VmRSS'));
    }
    await this.#operate().catch((error: unknown) =>
      problems.push(`the operator: ${String(error)}`),
    );
    const latencies = this.#polite
      .flatMap((client) => client.latenciesMs.splice(0))
      .sort((a, b) => a - b);
    const politeP99Ms = latencies[Math.floor(0.99 * latencies.length)] ?? Infinity;
    problems.push(...this.#politeProblems());
    if (problems.length > 0) problems.push(...members.flatMap(lastWarnings));
    return { clients, problems, politeP99Ms, residentMiB };
  }

  /**
   * Returns the highest value among the members of a memory field of `/proc/<pid>/status`, in MiB. Throws if a member
   * has exited.
   */
  memoryMiB(field: 'VmRSS' | 'VmHWM'): number {
    const sizes = this.cluster.members.map(({ name, process: { isRunning, pid, stderr } }) => {
      if (!isRunning) {
        throw new Error(`member ${name} has exited:\n${stderr.slice(-4000)}`);
      }
      const status = readFileSync(`/proc/${pid}/status`, 'utf8');
      return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1] ?? 0) / 1024;
    });
    return Math.round(Math.max(...sizes));
  }

  /** Compacts the key-value history up to the revision of the previous round, and checks that there was no election. */
  async #operate(): Promise<void> {
    const { raftTerm, header } = await this.#status();
    const revision = this.#compactAt;
    this.#compactAt = header?.revision ?? 0n;
    if (revision > 0n && revision < this.#compactAt) {
      await this.#operator.call('KV/Compact', encode(CompactionRequest, { revision }));
    }
    if (raftTerm === this.#term) return;
    this.#term = raftTerm;
    throw new Error('there was an election');
  }

  async #status(): Promise<StatusResponse> {
    return StatusResponse.decode(await this.#operator.call('Maintenance/Status', NOTHING));
  }

  #politeProblems(): string[] {
    const named = this.#polite.flatMap(({ problems }, n) =>
      problems
        .splice(0)
        .map(
          (problem) => `the polite client of ${this.cluster.members[n]?.name ?? ''}: ${problem}`,
        ),
    );
    return [...new Set(named)];
  }

  async #order(order: Order): Promise<string[]> {
    this.#rude.send(order);
    const [drawn] = (await once(this.#rude, 'message')) as [string[]];
    return drawn;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#rude.kill();
    for (const client of this.#polite) client.close();
    this.#operator.close();
    await this.cluster.close();
  }
}
