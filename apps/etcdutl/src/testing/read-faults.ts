/** Runs `failing-reads.mjs` in a process whose reads can fail. */
import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { EngineName } from '@kv/engine';
import { runSeed } from '@kv/harness/campaign';
import { newFolder } from './directories.js';

const run = promisify(execFile);

/** `rounds` says how many reads of each operation fail, one in each run. Resolves with the outcomes other than success or an I/O error. */
export async function misjudgedReads(
  engine: EngineName,
  rounds: Readonly<Record<string, number>>,
): Promise<readonly string[]> {
  const folder = newFolder();
  try {
    const [preload, plan] = [join(folder, 'fail-reads.so'), join(folder, 'plan')];
    await run('cc', ['-shared', '-fPIC', '-o', preload, join(import.meta.dirname, 'fail-reads.c')]);
    writeFileSync(plan, new Int32Array(3));
    const args = [
      join(import.meta.dirname, 'failing-reads.mjs'),
      JSON.stringify({ engine, seed: runSeed, rounds }),
    ];
    const env = {
      ...process.env,
      LD_PRELOAD: preload,
      FAILING_PLAN: plan,
      FAILING_FOLDER: join(folder, 'stores'),
    };
    const { stdout } = await run(process.execPath, args, { env });
    process.stdout.write(`${engine}, seed ${runSeed}: ${stdout}`);
    const outcomes = Object.keys(JSON.parse(stdout) as object);
    if (!outcomes.some((outcome) => outcome.endsWith(': io')))
      throw new Error('no read has failed');
    return outcomes.filter((outcome) => !/: (ok|io)$/.test(outcome));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
