/** Runs `kvctl` while a test reads its output, as an operator does who waits for its next instruction. */
import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const KVCTL = fileURLToPath(new URL('../../bin/kvctl', import.meta.url));
/** A busy test machine can need more than the defaults. */
const PATIENCE = { ETCDCTL_DIAL_TIMEOUT: '2m', ETCDCTL_COMMAND_TIMEOUT: '2m' };

export const STOP_THE_SOURCE = 'Now stop every member of the source';

export interface Result {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class RunningKvctl implements AsyncDisposable {
  readonly result: Promise<Result>;
  readonly #child: ChildProcess;
  readonly #output = { stdout: '', stderr: '' };
  #hasExited = false;
  #wake: (() => void) | undefined;

  constructor(args: readonly string[], cwd?: string) {
    const env = { PATH: process.env['PATH'], ...PATIENCE };
    const child = spawn(KVCTL, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].setEncoding('utf8').on('data', (text: string) => {
        this.#output[stream] += text;
        this.#wake?.();
      });
    }
    this.result = new Promise((resolve) => {
      child.on('close', (code) => {
        this.#hasExited = true;
        this.#wake?.();
        resolve({ code, ...this.#output });
      });
    });
  }

  /** Resolves once the output has the text, and rejects if the command exits without it. */
  async prints(text: string): Promise<void> {
    for (;;) {
      const all = this.#output.stdout + this.#output.stderr;
      if (all.includes(text)) return;
      if (this.#hasExited) throw new Error(`kvctl exited without printing "${text}":\n${all}`);
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  async interrupt(): Promise<void> {
    this.#child.kill('SIGINT');
    await this.result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.result;
  }
}

export const runKvctl = (args: readonly string[], cwd?: string): Promise<Result> =>
  new RunningKvctl(args, cwd).result;
