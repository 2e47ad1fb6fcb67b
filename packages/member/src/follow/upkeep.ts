/** Schedules what a follower does beside applying revisions. The tasks run independently, so that a long hash or snapshot delays no other. */
import { errorOf, PeriodicTask, type TaskDeadline } from '@kv/base';
import type { HashChecks } from './hash-checks.js';
import type { Lag } from './lag.js';
import type { Leases, Users } from './leases-and-users.js';
import { snapshotBackoffMs } from './new-store.js';
import { change, checkDeadline, CHECK_OVERDUE_MS, recordOf, type FollowerParts } from './parts.js';
import type { SourceEndpoint } from './ports.js';
import type { Retention } from './retention.js';

/** The lists of leases and members are read at every sixth check. */
const LIST_CHECKS = 6;
/** Changes of users cause at most one snapshot in this many checks. */
const USERS_CHECKS = 60;

export interface UpkeepTasks {
  readonly lag: Lag;
  readonly leases: Leases;
  readonly users: Users;
  readonly hashes: HashChecks;
  readonly retention: Retention;
}

type TaskName =
  | 'history'
  | 'record'
  | 'new leases'
  | 'survey'
  | 'members'
  | 'leases'
  | 'users'
  | 'snapshot'
  | 'hashes';

export class Upkeep {
  readonly #parts: FollowerParts;
  readonly #tasks: UpkeepTasks;
  readonly #failed: (error: unknown) => void;
  readonly #running = new Map<TaskName, PeriodicTask>();
  readonly #deadlines = new Map<TaskName, TaskDeadline>();
  readonly #lastErrors = new Map<TaskName, string>();
  #snapshotFailures = 0;
  #snapshotDueMs = 0;
  #wasLoggedIn = false;

  /** `failed` receives the error of every task that fails. The task runs again when it is next due. */
  constructor(parts: FollowerParts, tasks: UpkeepTasks, failed: (error: unknown) => void) {
    this.#parts = parts;
    this.#tasks = tasks;
    this.#failed = failed;
  }

  /** Starts the tasks that are due. `watched` is undefined while the follower is not connected. */
  tick(watched: SourceEndpoint | undefined): void {
    const { lag, leases, users, hashes, retention } = this.#tasks;
    const checkMs = this.#parts.settings.checkIntervalMs;
    this.#run('history', 0, () => retention.check(lag.current.timeMs));
    if (this.#isRecordOld()) this.#run('record', 0, () => this.#saveRecord());
    else this.#deadlines.get('record')?.clear();
    if (!users.areStale) this.#deadlines.get('snapshot')?.clear();
    if (watched === undefined) {
      // The follower's state and lag report an outage of the source.
      for (const [name, deadline] of this.#deadlines) {
        if (name !== 'history' && name !== 'record') deadline.clear();
      }
      return;
    }
    this.#run('new leases', 0, () => leases.confirmNew(watched));
    // The read of the source's revision in each tick has to log in as soon as the source requires it. That reveals the change at no cost.
    const isLoggedIn = watched.isLoggedIn === true;
    const usersTask = this.#running.get('users');
    if (usersTask?.isBusy !== true) {
      if (isLoggedIn && !this.#wasLoggedIn) usersTask?.postponeBy(0);
      this.#wasLoggedIn = isLoggedIn;
    }
    this.#run('users', checkMs, () => users.check(watched));
    this.#run('hashes', checkMs, () => hashes.check(watched));
    this.readLists(watched);
    const isUrgent = recordOf(this.#parts).isLocked && this.#snapshotFailures === 0;
    const isDue = isUrgent || this.#parts.clock.monotonicMs() >= this.#snapshotDueMs;
    if (users.areStale && isDue) this.#run('snapshot', checkMs, () => this.#refreshUsers());
  }

  /** Reads the source's members and leases, if that is due. */
  readLists(watched: SourceEndpoint): void {
    const { members, settings } = this.#parts;
    const pauseMs = LIST_CHECKS * settings.checkIntervalMs;
    this.#run('survey', pauseMs, () => members.survey());
    this.#run('members', pauseMs, () => members.refreshList(watched));
    this.#run('leases', pauseMs, () => this.#tasks.leases.compareLists(watched));
  }

  /** After a crash, all times since the saved one count as lag if the source has changed. So it is saved more often while that happens. */
  #isRecordOld(): boolean {
    const { lag } = this.#tasks;
    const saved = recordOf(this.#parts).current;
    const checks = lag.current.revision === saved.revision ? LIST_CHECKS : 1;
    const ageMs = Math.abs(lag.current.timeMs - saved.timeMs);
    return lag.hasUnsavedLag || ageMs >= checks * this.#parts.settings.checkIntervalMs;
  }

  #saveRecord(): Promise<void> {
    const { lag, users } = this.#tasks;
    return lag.save((saved) =>
      change(this.#parts, { ...saved, set: { ...saved.set, usersMs: users.equalAtMs } }),
    );
  }

  async #refreshUsers(): Promise<void> {
    const { clock, settings } = this.#parts;
    try {
      await this.#tasks.users.refresh(false);
      this.#snapshotFailures = 0;
      this.#snapshotDueMs = clock.monotonicMs() + USERS_CHECKS * settings.checkIntervalMs;
    } catch (error) {
      const pauseMs = snapshotBackoffMs(settings, ++this.#snapshotFailures);
      this.#snapshotDueMs = clock.monotonicMs() + pauseMs;
      throw error;
    }
  }

  #run(name: TaskName, pauseMs: number, work: () => Promise<unknown>): void {
    const { clock, logger, signal } = this.#parts;
    const task = this.#running.get(name) ?? new PeriodicTask(clock);
    this.#running.set(name, task);
    if (!task.isDue) return;
    // Ticks come late by varying amounts, so a task that is due a little early does not miss its tick.
    task.postponeBy(0.95 * pauseMs);
    const deadline = this.#deadlines.get(name) ?? checkDeadline(this.#parts);
    this.#deadlines.set(name, deadline);
    deadline.expectWithin(pauseMs + CHECK_OVERDUE_MS);
    void task.run(async () => {
      try {
        await work();
        deadline.clear();
        this.#lastErrors.delete(name);
      } catch (cause) {
        if (signal.aborted) return;
        deadline.failed();
        const error = errorOf(cause);
        if (this.#lastErrors.get(name) !== error.message) {
          logger.log('warn', 'a task of the follower failed, and will be repeated', {
            task: name,
            error,
          });
        }
        this.#lastErrors.set(name, error.message);
        this.#failed(error);
      }
    });
  }
}
