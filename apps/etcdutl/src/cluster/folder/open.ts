/** Connects the commands on a cluster's folder to the disk, the clock and the network. */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '@kv/base';
import { DESCRIPTION_FILE, parseDescription, type Description } from '../model/description.js';
import { diskFiles, lockFolder } from './disk.js';
import { Draft } from './draft.js';
import { init, type InitOptions } from './init.js';
import type { Report } from './next-steps.js';
import { STAGED_SNAPSHOT } from './ports.js';
import { runningCluster } from './running-cluster.js';
import { set, type Settings } from './set.js';
import { settingsProblem } from './settings-check.js';

/** It takes no lock, so it is for commands that only read. */
export const openFolder = (dir: string): Draft =>
  new Draft({
    dir,
    files: diskFiles(dir),
    cluster: runningCluster,
    nowMs: systemClock.wallMs(),
    newId: () => randomBytes(8).toString('hex'),
    hasBackedUp: async (description) => (await import('./try-restore.js')).hasBackedUp(description),
    tryRestore: async (trial) => (await import('./try-restore.js')).tryRestore(trial),
    trySnapshot: async (trial) => (await import('./try-snapshot.js')).trySnapshot(dir, trial),
    settingsProblem,
  });

/** Runs `work` under the folder's lock. */
export async function withFolder(
  dir: string,
  work: (draft: Draft) => Report | Promise<Report>,
): Promise<Report> {
  using _lock = lockFolder(dir);
  const draft = openFolder(dir);
  try {
    return [...(await work(draft)), ...draft.notes];
  } finally {
    rmSync(join(dir, STAGED_SNAPSHOT), { force: true });
  }
}

export function readDescription(dir: string): Description | undefined {
  const text = diskFiles(dir).read(DESCRIPTION_FILE);
  return text === undefined ? undefined : parseDescription(text, join(dir, DESCRIPTION_FILE));
}

export const createCluster = (dir: string, options: InitOptions): Promise<Report> =>
  withFolder(dir, (draft) => init(draft, options));

export const changeSettings = (dir: string, changes: Settings): Promise<Report> =>
  withFolder(dir, (draft) => set(draft, changes));
