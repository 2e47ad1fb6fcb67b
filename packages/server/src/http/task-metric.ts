/** The metric `kv_task_overdue`, which has one series for each background task. */
import type { OverdueCause, TaskName } from '@kv/base';
import { sampledFamily, type Family } from './exposition.js';

export interface WatchedTask {
  readonly name: TaskName;
  readonly overdue: () => OverdueCause | undefined;
}

/** Each scrape reads `tasks` again, so the caller may add to it. */
export function overdueFamily(tasks: readonly WatchedTask[]): Family {
  return sampledFamily(
    'kv_task_overdue',
    'Whether a background task has not succeeded in time (1) or is on time (0), with the cause.',
    ['task', 'cause'],
    () => {
      const causes = new Map<TaskName, OverdueCause | undefined>();
      for (const { name, overdue } of tasks) causes.set(name, causes.get(name) ?? overdue());
      return Array.from(causes, ([name, cause]) =>
        cause === undefined ? [0, name, 'none'] : [1, name, cause],
      );
    },
  );
}
