/** The worker thread that runs one restore verification. `tryOutInThread` starts it, through the entry point `@kv/backup/trial-thread`. */
import { getPriority, setPriority } from 'node:os';
import { system } from '@kv/base/system';
import { serveJob } from '@kv/threads/worker';
import { IsolatedFolder } from '../target/isolated-folder.js';
import { openPlace, type TargetPlace } from '../target/open-target.js';
import { runTrial, type TrialResult, type TrialTask } from './restore-and-hash.js';

/**
 * The parameters of a restore verification, and the argument of `openPlace` with which the worker thread opens the
 * backup target for itself.
 */
export interface ThreadTask extends TrialTask, TargetPlace {}

/** @deprecated The thread reports its result and its errors through `@kv/threads`. */
export type ThreadAnswer =
  | { readonly result: TrialResult }
  | { readonly message: string; readonly code: string | undefined };

/** The thread runs at a low priority, because no client waits for a verification. */
const NICENESS = 10;

serveJob(async (task: ThreadTask): Promise<TrialResult> => {
  // The member may already run at a lower priority, which only root could raise.
  if (system.hasThreadPriorities) setPriority(Math.max(NICENESS, getPriority()));
  const target = await openPlace(task);
  try {
    return await runTrial(target, task);
  } finally {
    target.close();
    if (target instanceof IsolatedFolder) await target.exited;
  }
});
