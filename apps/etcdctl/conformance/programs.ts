/** The programs that are compared, and a place to run each scene: a fresh server, a folder with files, addresses that refuse. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdPath, KVCTL } from '@kv/harness';
import { refusingAddresses } from '@kv/rpc/testing';
import { entryOf, type Entry } from './golden.js';
import { runHere } from './run-here.js';
import { observeAll, type Program } from './runner.js';
import type { Scene } from './scenes.js';
import { startWithFixedIds, whenVersionsAreSet } from './server.js';
import { writeTlsFiles } from './tls-files.js';

export const etcdctl: Program = { command: etcdPath('etcdctl'), prefix: [] };
/** Within this process where the line is not about processes; `PROCESSES=all` runs each as one. */
export const kvctl: Program = {
  command: process.execPath,
  prefix: [KVCTL],
  ...(process.env['PROCESSES'] === 'all' ? {} : { runHere }),
};

/** Of each line, on a server that has the same identity each time: its peer address is said to be the same. */
export async function answers(
  program: Program,
  binary: string,
  { lines }: Scene,
): Promise<readonly Entry[]> {
  await using server = await startWithFixedIds(binary);
  await whenVersionsAreSet(server);
  const dir = mkdtempSync(join(tmpdir(), 'kvctl-conformance-files-'));
  try {
    writeTlsFiles(dir);
    const [dead = '', ...peers] = await refusingAddresses(9);
    const names = {
      dir,
      dead,
      ...Object.fromEntries(peers.map((peer, i) => [`peer${i + 1}`, peer])),
    };
    return (await observeAll(program, { server, names }, lines)).map(entryOf);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}
