/** Runs etcd's own Go client (`clients/go/load.go`), which writes and watches continuously and checks the results in the end. */
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { succeed, type TlsFiles } from '@kv/harness';
import { expect, vi } from 'vitest';

const folder = fileURLToPath(new URL('../clients/go', import.meta.url));
/** The client reports once per this many acknowledged writes. */
const WRITES_PER_REPORT = 200;
const WAIT = { timeout: 120_000, interval: 20 };

/** Builds the client into `directory`, and returns the program. Needs Go. */
export async function buildGoClient(directory: string): Promise<string> {
  const program = join(directory, 'go-client');
  await succeed('go', ['build', '-o', program, '.'], { cwd: folder });
  return program;
}

export class GoLoad implements Disposable {
  readonly #child: ChildProcess;
  /** The client's output, without its progress reports and its own log. */
  #output = '';
  #reports = 0;
  #hasExited = false;

  constructor(
    program: string,
    endpoints: readonly string[],
    user: string,
    password: string,
    tls?: TlsFiles,
  ) {
    const files = tls === undefined ? [] : [tls.authorityFile, tls.certFile, tls.keyFile];
    const child = spawn(program, ['load', endpoints.join(), user, password, ...files], {
      stdio: 'pipe',
    });
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        if (line.startsWith('written')) this.#reports += 1;
        else if (!line.startsWith('{')) this.#output += `${line}\n`;
      });
    }
    child.on('close', () => {
      this.#hasExited = true;
    });
    this.#child = child;
  }

  /** Resolves when at least `count` more writes have been acknowledged. Even with 0, it waits for one. */
  async writes(count = 0): Promise<void> {
    const wanted = this.#reports + 1 + Math.ceil(count / WRITES_PER_REPORT);
    await vi.waitUntil(() => this.#hasExited || this.#reports >= wanted, WAIT);
    expect(this.#hasExited, this.#output).toBe(false);
  }

  /** Stops writing, and returns the Go client's output, which says whether its checks passed. */
  async finish(): Promise<string> {
    this.#child.stdin?.end();
    await vi.waitUntil(() => this.#hasExited, WAIT);
    return this.#output.trim();
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
