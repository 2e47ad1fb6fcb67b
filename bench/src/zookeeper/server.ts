/** One standalone ZooKeeper server with its data below the temporary folder. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'node:net';
import { once } from 'node:events';
import type { Installation } from './installation.js';

export const HOST = '127.0.0.1';
const START_MS_MAX = 120_000;
const RETRY_MS = 100;

/** Everything else is the default. `forceSync` is too, but equal durability depends on it. */
const settingsOf = (dataDir: string, port: number): string[] => [
  `dataDir=${dataDir}`,
  `clientPortAddress=${HOST}`,
  `clientPort=${port}`,
  'clientPortListenBacklog=8192',
  'maxClientCnxns=0',
  'admin.enableServer=false',
  'forceSync=yes',
];

export class ZooKeeperServer {
  readonly port: number;
  readonly #dir = mkdtempSync(join(tmpdir(), 'kv-bench-'));
  readonly #process: ChildProcess;
  readonly #exited: Promise<void>;
  #output = '';
  #hasExited = false;

  constructor({ jarsDir }: Installation, port: number) {
    this.port = port;
    const config = join(this.#dir, 'zoo.cfg');
    writeFileSync(config, settingsOf(join(this.#dir, 'data'), port).join('\n'));
    const main = 'org.apache.zookeeper.server.ZooKeeperServerMain';
    this.#process = spawn('java', ['-cp', join(jarsDir, '*'), main, config], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const keep = (text: string | Error): void => {
      this.#output = `${this.#output}${String(text)}`.slice(-2000);
    };
    this.#process.on('error', keep).stderr?.on('data', keep);
    this.#exited = new Promise((resolve) => {
      this.#process.once('close', () => {
        this.#hasExited = true;
        resolve();
      });
    });
  }

  get pid(): number {
    const { pid } = this.#process;
    if (pid === undefined) throw new Error('ZooKeeper does not run');
    return pid;
  }

  /** Resolves when the server says that it serves. It listens earlier than that, but closes the connections of clients. */
  async untilReady(): Promise<void> {
    const deadlineMs = performance.now() + START_MS_MAX;
    while (!(await this.#status().catch(() => '')).includes('Mode: standalone')) {
      if (this.#hasExited || performance.now() > deadlineMs) {
        const code = String(this.#process.exitCode ?? 'none');
        throw new Error(
          `ZooKeeper did not start on port ${this.port} (exit code ${code}):\n${this.#output}`,
        );
      }
      await delay(RETRY_MS);
    }
  }

  /** Stops it and removes its data. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
    rmSync(this.#dir, { recursive: true, force: true });
  }

  /** Returns the output of the command `srvr`. */
  async #status(): Promise<string> {
    let text = '';
    const socket = connect({ host: HOST, port: this.port });
    socket.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    socket.setTimeout(10 * RETRY_MS, () => socket.destroy());
    socket.write('srvr');
    await once(socket, 'close');
    return text;
  }
}
