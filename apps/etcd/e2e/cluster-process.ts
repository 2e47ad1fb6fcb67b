/** A cluster of three real processes, for tests that stop or kill members. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { expect, vi } from 'vitest';
import { TestClient } from './client.js';
import { DaemonProcess, temporaryDirectory } from './daemon-process.js';

const NAMES = ['a', 'b', 'c'] as const;

/** The path of etcd's binary in the folder `$REF` (by default `~/ref`), or undefined if it is not installed. */
export const reference: string | undefined = findReference();

function findReference(): string | undefined {
  const path = join(process.env['REF'] ?? join(homedir(), 'ref'), 'etcd');
  return existsSync(path) ? path : undefined;
}

/** One member of the cluster: its process, which can be stopped and restarted, and a client connected to it. */
export class ClusterMember {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  /** The flags that say which member of which cluster this is. `snapshot restore` takes them too. */
  readonly identityArgs: readonly string[];
  readonly #args: readonly string[];
  /** The program that the next start runs. Undefined means our daemon. */
  program: string | undefined;
  /** More environment variables for the next start. */
  env: Readonly<Record<string, string>> = {};
  readonly client: TestClient;
  #process: DaemonProcess | undefined;

  constructor(
    name: string,
    directory: string,
    ports: readonly number[],
    {
      program,
      args = [],
    }: { readonly program?: string | undefined; readonly args?: readonly string[] },
  ) {
    const url = (n: number): string => `http://127.0.0.1:${(ports[n] ?? 0).toString()}`;
    const at = NAMES.findIndex((other) => other === name) * 2;
    this.name = name;
    this.dataDir = join(directory, name);
    this.program = program;
    this.clientUrl = url(at);
    this.client = new TestClient(this.clientUrl.slice('http://'.length));
    this.identityArgs = [
      `--name=${name}`,
      `--data-dir=${this.dataDir}`,
      `--initial-advertise-peer-urls=${url(at + 1)}`,
      `--initial-cluster=${NAMES.map((other, n) => `${other}=${url(2 * n + 1)}`).join(',')}`,
    ];
    this.#args = [
      ...this.identityArgs,
      `--listen-client-urls=${url(at)}`,
      `--advertise-client-urls=${url(at)}`,
      `--listen-peer-urls=${url(at + 1)}`,
      ...args,
    ];
  }

  /** Starts the process. The flags in `more` apply only to this start. */
  start(...more: readonly string[]): void {
    this.#process = new DaemonProcess({
      args: [...this.#args, ...more],
      env: this.env,
      ...(this.program === undefined ? {} : { program: this.program }),
    });
  }

  get process(): DaemonProcess {
    if (this.#process === undefined) throw new Error(`${this.name} is not started`);
    return this.#process;
  }

  async kill(): Promise<void> {
    this.process.kill('SIGKILL');
    await this.process.exit;
  }

  async end(): Promise<void> {
    this.client.close();
    await this.#process?.end();
  }
}

/** Three members with a static initial cluster. */
export class Cluster {
  readonly members: readonly ClusterMember[];
  readonly #directory = temporaryDirectory();

  private constructor(
    ports: readonly number[],
    programs: readonly (string | undefined)[],
    args: readonly string[],
    own: readonly (readonly string[])[],
  ) {
    this.members = NAMES.map(
      (name, n) =>
        new ClusterMember(name, this.#directory.path, ports, {
          program: programs[n],
          args: [...args, ...(own[n] ?? [])],
        }),
    );
  }

  /** Creates three members that will run our daemon, without starting them. */
  static async unstarted(args: readonly string[] = []): Promise<Cluster> {
    return new Cluster(await freePorts(2 * NAMES.length), [], args, []);
  }

  /**
   * Starts a cluster. `programs` has the program of each member (by default our daemon), `args` has flags for all
   * members, and `own` has flags for each.
   */
  static async open(
    programs: readonly (string | undefined)[] = [],
    args: readonly string[] = [],
    own: readonly (readonly string[])[] = [],
  ): Promise<Cluster> {
    const cluster = new Cluster(await freePorts(2 * NAMES.length), programs, args, own);
    for (const member of cluster.members) member.start();
    await Promise.all(
      cluster.members.map(({ process }) => process.line('ready to serve client requests')),
    );
    return cluster;
  }

  async leader(): Promise<ClusterMember> {
    return vi.waitFor(
      async () => {
        for (const member of this.members) {
          if (await member.client.leads().catch(() => false)) return member;
        }
        throw new Error('nobody leads');
      },
      { timeout: 60_000, interval: 100 },
    );
  }

  /** Makes this member the leader. */
  async lead(target: ClusterMember): Promise<void> {
    const { id } = await target.client.self();
    await vi.waitFor(
      async () => {
        if (await target.client.leads()) return;
        for (const { client } of this.members) {
          if (await client.leads().catch(() => false)) await client.moveLeader(id);
        }
        expect(await target.client.leads()).toBe(true);
      },
      { timeout: 60_000, interval: 200 },
    );
  }

  /** Makes `member` fall behind: kills it, has `leader` write more entries than its log retains, and restarts it. */
  async miss(
    member: ClusterMember,
    leader: ClusterMember,
    value: string,
    puts = 1000,
  ): Promise<void> {
    await this.lead(leader);
    await member.kill();
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < puts) await leader.client.put(`k${next++ % 20}`, value);
    };
    await Promise.all(Array.from({ length: 8 }, write));
    member.start();
  }

  async expectAgreement(): Promise<void> {
    await vi.waitFor(
      async () => {
        const hashes = await Promise.all(this.members.map(({ client }) => client.hash()));
        for (const hash of hashes) expect(hash).toEqual(hashes[0]);
      },
      { timeout: 60_000, interval: 200 },
    );
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.end()));
    this.#directory.remove();
  }
}
