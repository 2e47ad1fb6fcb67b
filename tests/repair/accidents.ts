/** What can happen to the data directory of a member. */
import { cpSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { eventually, type Member } from '@kv/harness';
import { damageLog, damageStore } from './flipped-bits.js';

export interface Accident {
  readonly name: string;
  /** Whether the member returns under its old ID. */
  readonly keepsId: boolean;
  happen(victim: Member): Promise<void>;
}

export const wipe: Accident = {
  name: 'a deleted data directory',
  keepsId: false,
  async happen(victim) {
    await victim.kill();
    victim.deleteData();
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
    await victim.stop();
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
    await victim.stop();
    cpSync(victim.dataDir, copy, { recursive: true });
    await victim.start();
    await eventually(() => victim.client.put('later', 'acknowledged'));
    await victim.stop();
    victim.deleteData();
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
