/** A practice cluster with a ledger of acknowledged writes, for the drills of `kvutl cluster recover`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  eventually,
  freePortRange,
  KVCTL,
  KVUTL,
  succeed,
  temporaryDirectory,
  withCompileCache,
} from '@kv/harness';
import { expect } from 'vitest';

export class Drill implements Disposable {
  readonly port: number;
  /** Removing the folder ends a cluster that a failed test has left. */
  readonly #directory = temporaryDirectory();
  /** The revision of each acknowledged write, by its key. */
  readonly #ledger = new Map<string, number>();
  #manifests = new Map<string, Buffer>();

  private constructor(port: number) {
    this.port = port;
  }

  /** The ports 3 to 5 above each member's own are free for its move. */
  static async start(): Promise<Drill> {
    const drill = new Drill(await freePortRange(26));
    await drill.cluster(`run prod --background --port=${drill.port}`);
    drill.#manifests = new Map(
      ['m1', 'm2', 'm3'].map((name) => [name, readFileSync(drill.path(name, 'member.json'))]),
    );
    await drill.write();
    return drill;
  }

  path(...parts: string[]): string {
    return join(this.#directory.path, 'prod', ...parts);
  }

  cluster(line: string): Promise<string> {
    return this.#run(KVUTL, `cluster ${line}`);
  }

  kvutl(line: string): Promise<string> {
    return this.#run(KVUTL, line);
  }

  kvctl(line: string): Promise<string> {
    return this.#run(KVCTL, `--cluster-dir=prod --command-timeout=60s --dial-timeout=60s ${line}`);
  }

  /** Resolves with the revision of the write, which must be above all earlier ones. */
  async write(): Promise<number> {
    const key = `/ledger/${this.#ledger.size}`;
    const { header } = JSON.parse(await this.kvctl(`put ${key} value -w json`)) as {
      header: { revision: number };
    };
    expect(header.revision).toBeGreaterThan(Math.max(0, ...this.#ledger.values()));
    this.#ledger.set(key, header.revision);
    return header.revision;
  }

  async awaitBackup(revision: number): Promise<void> {
    await eventually(
      async () => {
        // The command fails if a member is stopped, but still prints what the others say.
        expect(await this.kvctl('backup status -w json').catch(String)).toContain(
          `"backup":{"revision":${revision},`,
        );
      },
      { intervalMs: 500 },
    );
  }

  /** Runs `recover`, makes one more write, and checks the ledger. Resolves with the command's output. */
  async recover(flags: string): Promise<string> {
    const startedMs = performance.now();
    const output = await this.cluster(`recover prod ${flags}`.trim());
    await this.write();
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    if (process.env['KV_SHOW_DRILLS'])
      console.log(`${output}\nThe first write came after ${seconds} s.`);
    const keys = (await this.kvctl('get /ledger/ --prefix --keys-only')).split('\n');
    expect([...this.#ledger.keys()].filter((key) => !keys.includes(key))).toEqual([]);
    return output;
  }

  /** Starts a member as the boot of its machine would, which does not know that the folder has dropped it. */
  async boot(name: string): Promise<string> {
    const path = this.path(name, 'member.json');
    const present = readFileSync(path);
    writeFileSync(path, this.#manifests.get(name) ?? '');
    try {
      return await this.cluster(`start prod/${name}`);
    } finally {
      writeFileSync(path, present);
    }
  }

  [Symbol.dispose](): void {
    this.#directory.remove();
  }

  #run(program: string, line: string): Promise<string> {
    const env = { ...withCompileCache(), KV_WARM_UP: 'off' };
    return succeed(program, line.split(' '), { cwd: this.#directory.path, env });
  }
}
