/** What can happen to the data directory of a member. */
import { cpSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { ClusterMember } from '../old/cluster-process.js';
import { eventually } from '../doctor/patient.js';
import { stop } from '../integrity/damaged-cluster.js';
import { damageLog, damageStore } from './flipped-bits.js';

export interface Accident {
  readonly name: string;
  /** Whether the member returns under its old ID. */
  readonly keepsId: boolean;
  happen(victim: ClusterMember): Promise<void>;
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
    damageStore(victim.dataDir, 50);
  },
};

export const flipInLog: Accident = {
  name: 'flipped bits in the log',
  keepsId: false,
  async happen(victim) {
    await victim.kill();
    damageLog(victim.dataDir);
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
