/** A cluster of real processes to which tests add members and from which they remove members. */
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { freePorts } from '@kv/rpc/testing';
import { TestClient } from './client.js';
import { reference } from './cluster-process.js';
import { DaemonProcess, temporaryDirectory } from './daemon-process.js';

export type Kind = 'ours' | 'etcd';

const WAIT_MS = 30_000;

/** One member of the cluster: its process, which can be stopped and restarted, and a client connected to it. */
export class ChangingMember {
  readonly name: string;
  readonly peerUrl: string;
  readonly client: TestClient;
  /** The member's ID. It is 0 until the member has been added to the cluster. */
  id = 0n;
  readonly #kind: Kind;
  readonly #args: readonly string[];
  #process: DaemonProcess | undefined;

  constructor(
    name: string,
    kind: Kind,
    directory: string,
    [clientPort = 0, peerPort = 0]: readonly number[],
    more: readonly string[],
  ) {
    const url = (port: number): string => `http://127.0.0.1:${port.toString()}`;
    this.name = name;
    this.#kind = kind;
    this.peerUrl = url(peerPort);
    this.client = new TestClient(`127.0.0.1:${clientPort.toString()}`);
    this.#args = [
      `--name=${name}`,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${url(clientPort)}`,
      `--advertise-client-urls=${url(clientPort)}`,
      `--listen-peer-urls=${this.peerUrl}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      ...more,
    ];
  }

  /** Starts the member with `members` as its initial cluster, and resolves when it serves clients. */
  async start(members: readonly ChangingMember[], ...more: readonly string[]): Promise<void> {
    const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    await this.discover(`--initial-cluster=${cluster}`, ...more);
  }

  /** Starts the member with flags that say how to find its cluster, and resolves when it serves clients. */
  async discover(...flags: readonly string[]): Promise<void> {
    this.#process = new DaemonProcess({
      args: [...this.#args, ...flags],
      ...(this.#kind === 'ours' || reference === undefined ? {} : { program: reference }),
    });
    await this.#process.line('ready to serve client requests');
  }

  /** Starts the member without waiting, for tests that expect the start to fail or be interrupted. */
  begin(members: readonly ChangingMember[], ...more: readonly string[]): DaemonProcess {
    this.start(members, ...more).catch(() => undefined);
    return this.process;
  }

  beginDiscovering(...flags: readonly string[]): DaemonProcess {
    this.discover(...flags).catch(() => undefined);
    return this.process;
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
    await this.#process?.end();
  }
}

/**
 * A cluster of changing membership. Each change is retried until the member list shows it, because the response to a
 * successful change may be lost.
 */
export class ChangingCluster {
  readonly #directory = temporaryDirectory();
  readonly #all: ChangingMember[] = [];
  readonly #args: readonly string[];
  /** The current members. */
  members: readonly ChangingMember[] = [];

  private constructor(args: readonly string[]) {
    this.#args = args;
  }

  /** Bootstraps a cluster with one member of each given kind (our daemon or etcd), named a, b and so on. */
  static open(...kinds: readonly Kind[]): Promise<ChangingCluster> {
    return ChangingCluster.openWith([], ...kinds);
  }

  /** Like `open`, with additional flags for all members. */
  static async openWith(
    args: readonly string[],
    ...kinds: readonly Kind[]
  ): Promise<ChangingCluster> {
    const cluster = new ChangingCluster(args);
    for (const kind of kinds) cluster.members = [...cluster.members, await cluster.make(kind)];
    await Promise.all(cluster.members.map((member) => member.start(cluster.members)));
    await cluster.#learnIds();
    return cluster;
  }

  /** Creates a member object without adding it to the cluster or starting it. */
  async make(kind: Kind): Promise<ChangingMember> {
    const name = String.fromCharCode('a'.charCodeAt(0) + this.#all.length);
    const ports = await freePorts(2);
    const made = new ChangingMember(name, kind, this.#directory.path, ports, this.#args);
    this.#all.push(made);
    return made;
  }

  /** Returns a path in the cluster's temporary directory, which is removed when the cluster closes. */
  path(name: string): string {
    return join(this.#directory.path, name);
  }

  async #learnIds(): Promise<void> {
    for (const { ID, name } of (await this.members[0]?.client.members()) ?? []) {
      const member = this.members.find((one) => one.name === name);
      if (member !== undefined) member.id = ID;
    }
  }

  /**
   * Sends MemberAdd to the member `through`. The request is retried, because the strict reconfiguration check requires
   * a quorum that has been connected for a while.
   */
  async admit(kind: Kind, through: ChangingMember, isLearner: boolean): Promise<ChangingMember> {
    const added = await this.make(kind);
    added.id = await eventually(async () => {
      const known = (await through.client.members()).find(({ peerURLs }) =>
        peerURLs.includes(added.peerUrl),
      );
      return known?.ID ?? through.client.addMember(added.peerUrl, isLearner);
    });
    this.members = [...this.members, added];
    return added;
  }

  /** Adds a member, and starts it. */
  async add(kind: Kind, through: ChangingMember, isLearner: boolean): Promise<ChangingMember> {
    const added = await this.admit(kind, through, isLearner);
    await added.start(this.members, '--initial-cluster-state=existing');
    return added;
  }

  /** Promotes a learner, retrying until it has caught up. */
  async promote(member: ChangingMember, through: ChangingMember): Promise<void> {
    await eventually(async () => {
      const known = (await through.client.members()).find(({ ID }) => ID === member.id);
      if (known?.isLearner !== false) await through.client.promoteMember(member.id);
    });
    // The member serves linearizable reads only after it has applied its own promotion.
    await eventually(() => member.client.get('promoted'));
  }

  /**
   * Removes a member. A member that removes itself may exit before it responds, so the remaining members are asked
   * whether the removal happened.
   */
  async remove(member: ChangingMember, through: ChangingMember): Promise<void> {
    const staying = this.members.filter((other) => other !== member);
    await eventually(async () => {
      const known = (await staying[0]?.client.members()) ?? [];
      if (known.some(({ ID }) => ID === member.id)) await through.client.removeMember(member.id);
    });
    this.members = staying;
  }

  async leader(): Promise<ChangingMember> {
    return eventually(async () => {
      for (const member of this.members) {
        if (await member.client.leads().catch(() => false)) return member;
      }
      throw new Error('nobody leads');
    });
  }

  /** Transfers leadership to `member`, and waits until it is the leader. */
  async lead(member: ChangingMember): Promise<void> {
    await eventually(async () => {
      const leader = await this.leader();
      if (leader !== member) await leader.client.moveLeader(member.id);
    });
    await eventually(async () => {
      expect(await this.leader()).toBe(member);
    });
  }

  /** Writes through each member, reads on each, and checks that all members hold the same data. */
  async expectAgreement(): Promise<void> {
    for (const { name, client } of this.members) {
      await eventually(() => client.put(`by ${name}`, `${Math.trunc(performance.now())}`));
    }
    await eventually(async () => {
      const hashes = await Promise.all(this.members.map(({ client }) => client.hash()));
      for (const hash of hashes) expect(hash).toEqual(hashes[0]);
    });
  }

  async close(): Promise<void> {
    for (const { client } of this.#all) client.close();
    await Promise.all(this.#all.map((member) => member.end()));
    this.#directory.remove();
  }
}

/** Repeats `attempt` until it succeeds, for at most 30 seconds. */
export function eventually<T>(attempt: () => Promise<T>): Promise<T> {
  return vi.waitFor(attempt, { timeout: WAIT_MS, interval: 200 });
}
