/** Starts the real etcd for the tests that compare with it. Nothing here is needed where it is absent. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const FOLDER = process.env['REF'] ?? join(homedir(), 'ref');

/** Where etcd, etcdctl and benchmark 3.7.1 are; undefined if they are not. */
export const reference: string | undefined = existsSync(join(FOLDER, 'etcd')) ? FOLDER : undefined;

const RUN_MS_MAX = 60_000;
/** What the member says of itself; nobody listens there. */
const ADVERTISED = 'http://127.0.0.1:1';

/** One member of the real etcd on 127.0.0.1. */
export class ReferenceEtcd {
  readonly #address: string;
  readonly #process: ChildProcess;

  private constructor(address: string, process: ChildProcess) {
    this.#address = address;
    this.#process = process;
  }

  /** Resolves when it answers; rejects with its log if it exits before. */
  static async start(dataDirectory: string, flags: readonly string[] = []): Promise<ReferenceEtcd> {
    const anyPort = 'http://127.0.0.1:0';
    const child = spawn(join(reference ?? '', 'etcd'), [
      ...['--name', 'w', '--data-dir', dataDirectory, '--initial-cluster', `w=${ADVERTISED}`],
      ...['--listen-client-urls', anyPort, '--advertise-client-urls', ADVERTISED],
      ...['--listen-peer-urls', anyPort, '--initial-advertise-peer-urls', ADVERTISED, ...flags],
    ]);
    let log = '';
    const address = await new Promise<string>((resolve, reject) => {
      child.stderr.on('data', (chunk: Buffer) => {
        log += chunk.toString();
        const served = /"msg":"serving client traffic[^\n]*"address":"([^"]+)"/.exec(log)?.[1];
        if (served !== undefined) resolve(served);
      });
      child.once('exit', (code) => {
        reject(new Error(`etcd exited with ${code ?? 'a signal'}: ${log.slice(-3000)}`));
      });
    });
    return new ReferenceEtcd(address, child);
  }

  ctl(...args: string[]): Promise<string> {
    return this.#run('etcdctl', args);
  }

  benchmark(...args: string[]): Promise<string> {
    return this.#run('benchmark', args);
  }

  /** Ends it: SIGTERM is a clean stop, SIGKILL a crash. */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const exited = new Promise((resolve) => this.#process.once('exit', resolve));
    this.#process.kill(signal);
    await exited;
  }

  /** Asynchronous, so that the server's log is read meanwhile: a full pipe would stop the server. */
  async #run(program: string, args: readonly string[]): Promise<string> {
    const endpoint = `--endpoints=${this.#address}`;
    const { stdout } = await promisify(execFile)(
      join(reference ?? '', program),
      [endpoint, ...args],
      { encoding: 'utf8', maxBuffer: 2 ** 28, timeout: RUN_MS_MAX },
    );
    return stdout;
  }
}
