/** Metrics for tests that ask which background tasks are overdue. */
import { noMetrics, type Metrics, type OverdueCause, type TaskName } from '@kv/base';

export interface TaskMetrics extends Metrics {
  /** Returns the cause for each task that is overdue now. */
  overdue(): Partial<Record<TaskName, OverdueCause>>;
}

export function taskMetrics(): TaskMetrics {
  const tasks: [TaskName, () => OverdueCause | undefined][] = [];
  return {
    ...noMetrics,
    taskOf: (name, overdue) => void tasks.push([name, overdue]),
    overdue: () =>
      Object.fromEntries(
        tasks.map(([name, read]) => [name, read()] as const).filter(([, cause]) => cause),
      ),
  };
}
