/** What can happen to the data directory of a member. */
import { cpSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterMember } from '../cluster-process.js';
import { eventually } from '../doctor/patient.js';
import { stop } from '../integrity/damaged-cluster.js';

export interface Accident {
  readonly name: string;
  /** Whether the member returns under its old ID. */
  readonly keepsId: boolean;
  happen(victim: ClusterMember): Promise<void>;
}

function filesIn(...path: readonly string[]): readonly string[] {
  return globSync(join(...path)).filter((each) => statSync(each).isFile());
}

/** Flips bits at even distances in the used part of the file. The end is spared, because a log treats damage there as a torn write. */
function flipBits(path: string, count: number): void {
  const bytes = readFileSync(path);
  const used = bytes.findLastIndex((byte) => byte !== 0);
  for (let n = 1; n <= count && used > 0; n++) {
    const at = Math.floor((used * n) / (count + 2));
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (n % 8)), at);
  }
  writeFileSync(path, bytes);
}

export const wipe: Accident = {
  name: 'a deleted data directory',
  keepsId: false,
  async happen(victim) {
    await victim.kill();
    rmSync(victim.dataDir, { recursive: true });
  },
};

export const wipeWhileRunning: Accident = {
  name: 'a data directory that is deleted while the member runs',
  keepsId: false,
  happen: ({ dataDir }) => rm(dataDir, { recursive: true, maxRetries: 3 }),
};

export const flipInStore: Accident = {
  name: 'flipped bits in the store',
  keepsId: true,
  async happen(victim) {
    await stop(victim);
    const files = filesIn(victim.dataDir, 'member', 'snap', '{db,db/**}');
    const largest = files.toSorted((a, b) => statSync(b).size - statSync(a).size).slice(0, 2);
    for (const path of largest) flipBits(path, 50);
  },
};

export const flipInLog: Accident = {
  name: 'flipped bits in the log',
  keepsId: false,
  async happen(victim) {
    await victim.kill();
    for (const path of filesIn(victim.dataDir, 'member', 'wal', '*.wal')) flipBits(path, 5);
  },
};

export const oldCopy: Accident = {
  name: 'an old copy of the data directory',
  keepsId: false,
  async happen(victim) {
    const copy = `${victim.dataDir}-copy`;
    await stop(victim);
    cpSync(victim.dataDir, copy, { recursive: true });
    victim.start();
    await victim.process.line('ready to serve client requests');
    await eventually(() => victim.client.put('later', 'acknowledged'));
    await stop(victim);
    rmSync(victim.dataDir, { recursive: true });
    cpSync(copy, victim.dataDir, { recursive: true });
    rmSync(copy, { recursive: true });
  },
};

export const ACCIDENTS: readonly Accident[] = [
  wipe,
  flipInStore,
  flipInLog,
  oldCopy,
  wipeWhileRunning,
];
