/** Builds and runs the load in `go-load/`. It uses etcd's Go client, because that client decides which member gets a request. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { ROOT, succeed, type Cluster } from '@kv/harness';
import type { Observation } from './figures.js';

const PROGRAM = join(ROOT, 'node_modules/.cache/go-load');
const WAIT_MS_MAX = 60_000;
const POLL_MS = 50;

export async function buildGoLoad(): Promise<void> {
  await succeed('go', ['build', '-buildvcs=false', '-o', PROGRAM, '.'], {
    cwd: join(ROOT, 'bench/go-load'),
  });
}

export class GoLoad implements Disposable {
  readonly observations: Observation[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  #errors = '';
  #hasEnded = false;

  constructor(cluster: Cluster) {
    const { authorityFile = '', user } = cluster.member(0).credentials;
    const flags = [`-cacert=${authorityFile}`, `-password=${user?.password ?? ''}`];
    const note = (problem: unknown): void => {
      this.#errors += String(problem);
    };
    this.#child = spawn(PROGRAM, [...flags, ...cluster.clientUrls], { env: {} });
    this.#child.on('error', note).on('close', () => (this.#hasEnded = true));
    this.#child.stdin.on('error', note);
    this.#child.stderr.on('data', note);
    createInterface(this.#child.stdout).on('line', (line) => {
      this.observations.push(JSON.parse(line) as Observation);
    });
  }

  /** Resolves when all watches and sessions are open, and the requests begin. */
  started(): Promise<void> {
    return this.#until('started');
  }

  /** Sends no more requests, and waits for those that are open. Watches and sessions go on. */
  drain(): Promise<void> {
    this.#child.stdin.write('\n');
    return this.#until('drained');
  }

  [Symbol.dispose](): void {
    this.#child.stdin.end();
  }

  async #until(wanted: Observation['kind']): Promise<void> {
    const late = AbortSignal.timeout(WAIT_MS_MAX);
    while (!this.observations.some(({ kind }) => kind === wanted)) {
      if (this.#hasEnded || late.aborted)
        throw new Error(`the load has not ${wanted}: ${this.#errors}`);
      await delay(POLL_MS);
    }
  }
}
