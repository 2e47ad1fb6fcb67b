/**
 * Runs the example application (`packages/testing/test/cli/application.ts`) as a process that the test can pause and
 * query for its health.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

const program = fileURLToPath(
  new URL('../../packages/testing/test/cli/application.ts', import.meta.url),
);

export class ApplicationProcess implements AsyncDisposable {
  readonly name: string;
  readonly #child: ChildProcess;
  readonly #exit: Promise<readonly string[]>;
  #stderr = '';

  constructor(name: string, ttlSeconds: number, authorityFile: string, ports: readonly number[]) {
    this.name = name;
    const endpoints = ports.map((port) => `127.0.0.1:${port}`);
    const args = [name, String(ttlSeconds), authorityFile, ...endpoints];
    this.#child = fork(program, args, { execArgv: [], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text;
    });
    this.#exit = once(this.#child, 'exit').then(([code, signal]) => [
      `${name} ended with ${String(code ?? signal)}: ${this.#stderr}`,
    ]);
  }

  pause(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  complaints(applicationCount: number): Promise<readonly string[]> {
    return this.#ask(applicationCount);
  }

  lockViolations(): Promise<readonly string[]> {
    return this.#ask(0);
  }

  async #ask(question: number): Promise<readonly string[]> {
    if (this.#child.connected) this.#child.send(question);
    const answer = once(this.#child, 'message').then(([lines]) => lines as readonly string[]);
    return Promise.race([answer, this.#exit]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exit;
  }
}
