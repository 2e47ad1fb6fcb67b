/** The parent's side of a worker. Seeds run in child processes, so that one that hangs or crashes cannot end the search. */
import { fork, type ChildProcess } from 'node:child_process';
import type { ViolationKind } from '../../index.js';
import { removeScratchOf } from '../../lifecycle/world/scratch.js';
import type { Counts } from '../simulators.js';

/** The signals that interrupt a search. A terminal sends them to the workers too. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];
const STDERR_CHARACTERS_MAX = 4000;

export interface Job {
  /** The arguments of `npm run sim`, without the seed. */
  readonly args: readonly string[];
  readonly seed: number;
}

export interface Report {
  readonly failure?: { readonly kind: ViolationKind; readonly message: string };
  readonly counts: Counts;
  /** The CPU time of the worker since its last report. It is unknown, and so 0, if the worker has hung or crashed. */
  readonly cpuMs: number;
}

export class WorkerProcess {
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  #stderr = '';

  constructor(script: string | URL) {
    this.#child = fork(script, { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_CHARACTERS_MAX);
    });
    // A failed start or send is followed by `close`, which reports it.
    this.#child.on('error', (error) => (this.#stderr += `${error.message}\n`));
    this.#closed = new Promise((resolve) => this.#child.on('close', resolve));
  }

  /** Runs one seed. Resolves with undefined if the search is interrupted first. */
  async run(job: Job, timeoutMs: number, signal: AbortSignal): Promise<Report | undefined> {
    const { promise, resolve } = Promise.withResolvers<Report | undefined>();
    const fail = (kind: ViolationKind, message: string): void => {
      resolve({ failure: { kind, message }, counts: {}, cpuMs: 0 });
    };
    const interrupted = (): void => {
      resolve(undefined);
    };
    const closed = (code: number | null, name: NodeJS.Signals | null): void => {
      if (name !== null && STOP_SIGNALS.includes(name)) interrupted();
      else fail('crash', `the process ended with ${name ?? `exit code ${code}`}\n${this.#stderr}`);
    };
    const timer = setTimeout(() => {
      fail('liveness', `the seed did not end within ${timeoutMs / 1000} s`);
    }, timeoutMs);
    signal.addEventListener('abort', interrupted);
    this.#child.on('message', resolve).on('close', closed).send(job);
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', interrupted);
      this.#child.off('message', resolve).off('close', closed);
    }
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
    if (this.#child.pid !== undefined) removeScratchOf(this.#child.pid);
  }
}
