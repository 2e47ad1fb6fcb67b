/** A source of one member and its follower, as processes that end with the test. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { expect, onTestFinished } from 'vitest';
import { DaemonProcess, temporaryDirectory } from '../old/daemon-process.js';
import { RunningKvctl, type Result } from './running-command.js';

export const PATIENT = { timeout: 300_000, interval: 250 } as const;

export class Node {
  readonly url: string;
  readonly peerUrl: string;
  readonly directory: string;
  /** The flags that every `kvctl` command for this process gets. */
  credentials: readonly string[] = [];
  readonly #flags: readonly string[];
  #process: DaemonProcess | undefined;

  private constructor(name: string, [client, peer]: readonly number[], flags: readonly string[]) {
    const directory = temporaryDirectory();
    const peerUrl = `http://127.0.0.1:${String(peer)}`;
    this.peerUrl = peerUrl;
    this.directory = directory.path;
    this.url = `http://127.0.0.1:${String(client)}`;
    this.#flags = [
      ...[`--name=${name}`, `--data-dir=${join(this.directory, 'data')}`, '--bcrypt-cost=4'],
      ...[`--listen-client-urls=${this.url}`, `--advertise-client-urls=${this.url}`],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      ...flags,
    ];
    onTestFinished(async () => {
      await this.kill();
      directory.remove();
    });
  }

  static async start(name: string, ...flags: readonly string[]): Promise<Node> {
    const node = new Node(name, await freePorts(2), flags);
    await node.restart();
    return node;
  }

  /** Resolves when the follower follows. */
  static async follow(source: Node, ...flags: readonly string[]): Promise<Node> {
    const following = [`--follow=${source.url}`, '--follow-check-interval=200ms', ...flags];
    const follower = await Node.start('follower', ...following);
    follower.credentials = source.credentials;
    await follower.catchUp();
    return follower;
  }

  /** `flags` apply to this start only, and override the usual ones. */
  async restart(...flags: readonly string[]): Promise<void> {
    await this.kill();
    this.#process = new DaemonProcess({ args: [...this.#flags, ...flags], cwd: this.directory });
    await this.#process.ready();
  }

  /** What the last process has logged. */
  get log(): string {
    return this.#process?.stderr ?? '';
  }

  async wipe(): Promise<void> {
    await this.kill();
    rmSync(join(this.directory, 'data'), { recursive: true });
  }

  async kill(): Promise<void> {
    await this.#process?.end();
  }

  /** A follower serves a linearizable read only once it has the source's revision. */
  async catchUp(): Promise<void> {
    await expect.poll(async () => (await this.run('get', 'any')).code, PATIENT).toBe(0);
  }

  begin(...args: readonly string[]): RunningKvctl {
    return new RunningKvctl(
      [`--endpoints=${this.url}`, ...this.credentials, ...args],
      this.directory,
    );
  }

  run(...args: readonly string[]): Promise<Result> {
    return this.begin(...args).result;
  }

  /** Returns the standard output of a command that must succeed. */
  async ok(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    expect(code, `${args.join(' ')}: ${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** Returns the standard error of a command that must fail. */
  async refused(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    expect(code, `${args.join(' ')}: ${stdout}${stderr}`).not.toBe(0);
    return stderr;
  }

  /** Writes a key, and returns its revision. */
  async put(key: string, value: string, ...flags: readonly string[]): Promise<number> {
    const output = await this.ok('put', key, value, '-w=json', ...flags);
    return (JSON.parse(output) as { header: { revision: number } }).header.revision;
  }

  async value(key: string, ...flags: readonly string[]): Promise<string> {
    return (await this.ok('get', key, '--print-value-only', ...flags)).trim();
  }
}
