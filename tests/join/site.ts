/** The members of one test of `--join`: their ports, data directories and processes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@kv/rpc/testing';
import { expect } from 'vitest';
import { DaemonProcess, temporaryDirectory, type DaemonOptions } from '../old/daemon-process.js';

const kvctlPath = fileURLToPath(new URL('../../apps/etcdctl/dist/main.js', import.meta.url));

const REFUSAL_MS_MAX = 90_000;

export const READY = 'ready to serve client requests';
export const WAITING = 'waiting to join the cluster';
export const ADDED = 'added this member to the cluster as a learner';

export interface Machine {
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly args: readonly string[];
}

export interface Listed {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
}

export class Site implements AsyncDisposable {
  readonly #directory = temporaryDirectory();
  readonly #processes: DaemonProcess[] = [];
  readonly path: string = this.#directory.path;
  /** More flags for kvctl, such as its credentials. */
  kvctlArgs: readonly string[] = [];

  async machine(name: string, scheme: 'http' | 'https' = 'http'): Promise<Machine> {
    const urls = (await freePorts(2)).map((port) => `${scheme}://127.0.0.1:${port}`);
    const [clientUrl = '', peerUrl = ''] = urls;
    const dataDir = join(this.path, `${name}-${new URL(peerUrl).port}`);
    const args = [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    return { dataDir, clientUrl, peerUrl, args };
  }

  /** A flag in `more` replaces the machine's flag of the same name. */
  start(
    machine: Machine,
    more: readonly string[] = [],
    options: DaemonOptions = {},
  ): DaemonProcess {
    const process = new DaemonProcess({ ...options, args: [...machine.args, ...more] });
    this.#processes.push(process);
    return process;
  }

  /** Runs kvctl against one member, and returns its output. Rejects if it fails. */
  kvctl({ clientUrl }: Machine, ...words: readonly string[]): Promise<string> {
    const flags = [`--endpoints=${clientUrl}`, '--command-timeout=60s', '--dial-timeout=60s'];
    const args = [kvctlPath, ...flags, ...this.kvctlArgs, ...words];
    return new Promise((resolve, reject) => {
      execFile(process.execPath, args, { env: {} }, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`kvctl ${words.join(' ')}: ${stderr}${stdout}`));
      });
    });
  }

  async members(machine: Machine): Promise<readonly Listed[]> {
    const rows = (await this.kvctl(machine, 'member', 'list')).trim().split('\n');
    return rows
      .map((row) => row.split(', '))
      .map(([id = '', , name = '', , , learner]) => ({ id, name, isLearner: learner === 'true' }))
      .toSorted((a, b) => a.name.localeCompare(b.name));
  }

  async expectVoters(machine: Machine, ...names: readonly string[]): Promise<void> {
    expect(await this.members(machine)).toMatchObject(
      names.map((name) => ({ name, isLearner: false })),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.end()));
    this.#directory.remove();
  }
}

/** Waits for the process to exit with code 1, and returns the error and the hint of its last log line. */
export async function refusalOf(process: DaemonProcess): Promise<string> {
  // A process that does not refuse would wait for ever. Killing it lets the assertion show its log.
  const limit = setTimeout(() => {
    process.kill('SIGKILL');
  }, REFUSAL_MS_MAX);
  const exit = await process.exit;
  clearTimeout(limit);
  expect(exit, process.stderr).toEqual({ code: 1, signal: null });
  const { error, hint } = process.lines.at(-1) ?? { error: process.stderr, hint: '' };
  return `${String(error)}: ${String(hint)}`;
}
