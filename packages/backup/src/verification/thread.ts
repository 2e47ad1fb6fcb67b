/** The worker thread that runs one restore verification or listing job. `run-in-thread.ts` starts it, through the entry point `@kv/backup/trial-thread`. */
import { getPriority, setPriority } from 'node:os';
import { system } from '@kv/base/system';
import { serveJob } from '@kv/threads/worker';
import { runListingJob, type ListingJob } from '../listing/jobs.js';
import { IsolatedFolder } from '../target/isolated-folder.js';
import { MountedFolder } from '../target/mounted-folder.js';
import { openPlace, type TargetPlace } from '../target/open-target.js';
import { PAGE_FILES } from '../target/scan.js';
import { runTrial, type TrialTask } from './restore-and-hash.js';

/**
 * The parameters of a restore verification, and the argument of `openPlace` with which the worker thread opens the
 * backup target for itself.
 */
export interface ThreadTask extends TrialTask, TargetPlace {}

export interface ListingTask extends TargetPlace {
  readonly job: ListingJob;
}

/** A verification runs at a low priority, because nothing waits for it. The backup itself may wait for a listing. */
const NICENESS = 10;

serveJob(async (task: ThreadTask | ListingTask): Promise<unknown> => {
  // The member may already run at a lower priority, which only root could raise.
  if (system.hasThreadPriorities && !('job' in task))
    setPriority(Math.max(NICENESS, getPriority()));
  const target = await openPlace(task);
  try {
    return await ('job' in task
      ? runListingJob(target, task.job, PAGE_FILES)
      : runTrial(target, task));
  } finally {
    target.close();
    const folder = target instanceof MountedFolder ? target.folder : target;
    if (folder instanceof IsolatedFolder) await folder.exited;
  }
});
