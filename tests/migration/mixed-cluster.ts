/** A cluster whose members run different programs over time. An operator manages it with the real `etcdctl`. */
import { execFile } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '@kv/rpc/testing';
import { expect, vi } from 'vitest';
import { DaemonProcess, temporaryDirectory } from '../old/daemon-process.js';
import type { TlsFiles } from './recipes.js';
import { kvctl, kvutl } from './releases.js';

export const ROOT_PASSWORD = 'r';
const WAIT = { timeout: 90_000, interval: 100 };

/** The program that a member runs, with its flags. */
export interface Program {
  /** The path of the binary. Undefined means our daemon. */
  readonly path: string | undefined;
  readonly flags: readonly string[];
  /** What it logs when it serves clients, if that is not the usual message. */
  readonly readyMessage?: string;
}

interface Diagnosis {
  readonly examined: readonly string[];
  readonly findings: readonly { id: string; check: string; evidence: readonly string[] }[];
  readonly checks: readonly { notChecked: readonly string[] }[];
}

/** Repeats an attempt until it succeeds: a leader may be lost at any time. */
export function eventually<T>(attempt: () => Promise<T>): Promise<T> {
  return vi.waitFor(attempt, WAIT);
}

export class MixedMember {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The flags with which the member finds its cluster at the first start. */
  clusterFlags: readonly string[] = [];
  program: Program;
  readonly #etcdctl: string;
  readonly #tls: TlsFiles | undefined;
  #process: DaemonProcess | undefined;

  constructor(dataDir: string, name: string, ports: readonly number[], of: MixedCluster) {
    this.#tls = of.issue?.(name);
    const scheme = this.#tls === undefined ? 'http' : 'https';
    const [clientUrl = '', peerUrl = ''] = ports.map((port) => `${scheme}://127.0.0.1:${port}`);
    this.name = name;
    this.dataDir = dataDir;
    this.clientUrl = clientUrl;
    this.peerUrl = peerUrl;
    this.program = of.first;
    this.#etcdctl = of.etcdctl;
  }

  get process(): DaemonProcess {
    if (this.#process === undefined) throw new Error(`${this.name} is not started`);
    return this.#process;
  }

  launch(program: Program = this.program): DaemonProcess {
    this.program = program;
    this.#process = new DaemonProcess({
      args: [
        `--name=${this.name}`,
        `--data-dir=${this.dataDir}`,
        `--listen-client-urls=${this.clientUrl}`,
        `--advertise-client-urls=${this.clientUrl}`,
        `--listen-peer-urls=${this.peerUrl}`,
        `--initial-advertise-peer-urls=${this.peerUrl}`,
        ...(this.#tls === undefined ? [] : listenerFlags(this.#tls)),
        ...this.clusterFlags,
        ...program.flags,
      ],
      ...(program.path === undefined ? {} : { program: program.path }),
    });
    return this.#process;
  }

  /** Starts the member, and resolves when it serves clients. */
  async start(program?: Program): Promise<void> {
    await this.launch(program).line(this.program.readyMessage ?? 'ready to serve client requests');
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#process?.kill(signal);
    await this.#process?.exit;
  }

  /** Kills the member as soon as it next logs this message. */
  async killAt(message: string): Promise<void> {
    this.process.lines.length = 0;
    await this.process.line(message);
    await this.stop('SIGKILL');
  }

  /** Replaces the data directory of this stopped member of ours with its export for etcd. */
  async exportInPlace(): Promise<void> {
    const output = `${this.dataDir}.etcd`;
    const args = [kvutl, 'export', `--data-dir=${this.dataDir}`, `--output=${output}`];
    await promisify(execFile)(process.execPath, args);
    rmSync(this.dataDir, { recursive: true });
    renameSync(output, this.dataDir);
  }

  /** Runs `etcdctl` against this member, as root unless the arguments name a user. */
  async ctl(...args: readonly string[]): Promise<string> {
    const user = args.some((it) => it.startsWith('--user')) ? [] : [`--user=root:${ROOT_PASSWORD}`];
    const flags = [...this.#clientFlags(), ...user];
    const { stdout } = await promisify(execFile)(this.#etcdctl, [...flags, ...args], { env: {} });
    return stdout.trim();
  }

  /** Runs our `kvctl` against this member, and returns its output whatever the exit code is. */
  kvctl(...args: readonly string[]): Promise<string> {
    return new Promise((resolve) => {
      const all = [kvctl, ...this.#clientFlags(), ...args];
      execFile(process.execPath, all, { env: {} }, (_, stdout, stderr) => {
        resolve(stdout === '' ? stderr : stdout);
      });
    });
  }

  async doctor(): Promise<Diagnosis> {
    return JSON.parse(await this.kvctl('doctor', '--write-out=json')) as Diagnosis;
  }

  #clientFlags(): readonly string[] {
    const tls = this.#tls;
    return [
      `--endpoints=${this.clientUrl}`,
      // The dial timeout also limits authentication, which has to commit a log entry.
      ...['--dial-timeout=20s', '--command-timeout=20s'],
      ...(tls === undefined
        ? []
        : [`--cacert=${tls.ca}`, `--cert=${tls.cert}`, `--key=${tls.key}`]),
    ];
  }

  async status(): Promise<{ readonly id: bigint; readonly leads: boolean }> {
    const fields = await this.ctl('endpoint', 'status', '--write-out=fields');
    const id = BigInt(fieldOf(fields, 'MemberID'));
    return { id, leads: id === BigInt(fieldOf(fields, 'Leader')) };
  }

  async clusterVersion(): Promise<unknown> {
    const versions = (await (await fetch(`${this.clientUrl}/version`)).json()) as object;
    return 'etcdcluster' in versions ? versions.etcdcluster : undefined;
  }
}

function listenerFlags({ ca, cert, key }: TlsFiles): readonly string[] {
  const flags = [
    'client-cert-auth',
    `trusted-ca-file=${ca}`,
    `cert-file=${cert}`,
    `key-file=${key}`,
  ];
  return flags.flatMap((flag) => [`--${flag}`, `--peer-${flag}`]);
}

export class MixedCluster implements AsyncDisposable {
  readonly first: Program;
  readonly etcdctl: string;
  /** Issues the certificate of a member. Without it, the cluster has no TLS. */
  readonly issue: ((name: string) => TlsFiles) | undefined;
  /** The current members. */
  members: readonly MixedMember[] = [];
  readonly #all: MixedMember[] = [];
  readonly #directory = temporaryDirectory();

  /** `first` is the program that every member runs at its first start. */
  constructor(first: Program, etcdctl: string, issue?: MixedCluster['issue']) {
    this.issue = issue;
    this.first = first;
    this.etcdctl = etcdctl;
  }

  async found(name: string): Promise<MixedMember> {
    const founder = await this.#make(name, 'new');
    await founder.start();
    return founder;
  }

  async foundThree(): Promise<readonly [MixedMember, MixedMember, MixedMember]> {
    const a = await this.#make('a', 'new');
    const b = await this.#make('b', 'new');
    const c = await this.#make('c', 'new');
    for (const member of [a, b]) member.clusterFlags = c.clusterFlags;
    await Promise.all(this.members.map((member) => member.start()));
    return [a, b, c];
  }

  /** Prepares a process that is not among the members, such as a follower. */
  async outsider(name: string): Promise<MixedMember> {
    const made = new MixedMember(join(this.#directory.path, name), name, await freePorts(2), this);
    this.#all.push(made);
    return made;
  }

  /** Adds a learner and promotes it, as kubeadm does. */
  async grow(name: string, through: MixedMember): Promise<MixedMember> {
    const added = await this.addLearner(name, through);
    await this.promote(added, through);
    return added;
  }

  async addLearner(name: string, through: MixedMember, program?: Program): Promise<MixedMember> {
    const added = await this.#make(name, 'existing');
    await eventually(async () => {
      if ((await this.rowOf(added, through)) !== undefined) return;
      await through.ctl('member', 'add', name, '--learner', `--peer-urls=${added.peerUrl}`);
    });
    await added.start(program);
    return added;
  }

  async promote(learner: MixedMember, through: MixedMember): Promise<void> {
    await eventually(async () => {
      const [id = '', ...columns] = (await this.rowOf(learner, through))?.split(', ') ?? [];
      if (columns.at(-1) !== 'false') await through.ctl('member', 'promote', id);
    });
  }

  /** The line of `member list` that shows `member`. */
  async rowOf(member: MixedMember, through: MixedMember): Promise<string | undefined> {
    const rows = (await through.ctl('member', 'list')).split('\n');
    return rows.find((row) => row.includes(member.peerUrl));
  }

  async remove(member: MixedMember, through: MixedMember): Promise<void> {
    const id = (await eventually(() => member.status())).id.toString(16);
    await eventually(async () => {
      if ((await through.ctl('member', 'list')).includes(member.peerUrl)) {
        await through.ctl('member', 'remove', id);
      }
    });
    await member.stop('SIGKILL');
    this.members = this.members.filter((other) => other !== member);
  }

  /** Makes `target` the leader. `others` are the other running members. */
  async lead(target: MixedMember, ...others: readonly MixedMember[]): Promise<void> {
    await eventually(async () => {
      const { id, leads } = await target.status();
      if (leads) return;
      for (const other of others) {
        if ((await other.status()).leads) await other.ctl('move-leader', id.toString(16));
      }
      expect((await target.status()).leads).toBe(true);
    });
  }

  /**
   * Checks that all members have the same key-value hash at a recent revision, and that each lists all of them as
   * voters with their names and URLs.
   */
  async expectAgreement(): Promise<void> {
    const rows = this.members.map(
      (it) => `started, ${it.name}, ${it.peerUrl}, ${it.clientUrl}, false`,
    );
    const hashes = new Set<string>();
    let revision: string | undefined;
    for (const member of this.members) {
      const listed = await eventually(() => member.ctl('member', 'list'));
      const withoutIds = listed.split('\n').map((row) => row.replace(/^\w+, /, ''));
      expect(withoutIds.sort(), `the members that ${member.name} lists`).toEqual(rows.sort());
      const read = await eventually(() => member.ctl('get', 'x', '--write-out=fields'));
      revision ??= fieldOf(read, 'Revision');
      const args = ['endpoint', 'hashkv', `--rev=${revision}`, '--write-out=fields'];
      hashes.add(fieldOf(await eventually(() => member.ctl(...args)), 'Hash'));
    }
    expect([...hashes], `the hashes at revision ${String(revision)}`).toHaveLength(1);
  }

  /** The last lines of each member's log, to explain a failure. */
  logs(): string {
    const tail = ({ name, process }: MixedMember): string =>
      `== ${name}\n${process.stderr.split('\n').slice(-25).join('\n')}`;
    return this.members.map(tail).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((member) => member.stop('SIGKILL')));
    this.#directory.remove();
  }

  async #make(name: string, state: 'new' | 'existing'): Promise<MixedMember> {
    const made = await this.outsider(name);
    this.members = [...this.members, made];
    made.clusterFlags = [
      `--initial-cluster=${this.members.map((it) => `${it.name}=${it.peerUrl}`).join()}`,
      `--initial-cluster-state=${state}`,
    ];
    return made;
  }
}

/** Returns the number in the field `name` of etcdctl's `--write-out=fields` output. */
export function fieldOf(output: string, name: string): string {
  const value = new RegExp(`^"${name}" : (\\d+)$`, 'm').exec(output)?.[1];
  if (value === undefined) throw new Error(`there is no ${name} in ${output}`);
  return value;
}
