/**
 * Schedules: every replica keeps the same timetable, and the first to see a tick adds its job. One transaction compares
 * the shared state, advances it and adds the job, so a tick is claimed once, and a claimed tick has its job. A replica
 * holds nothing between two ticks, so there is no leader to replace when one dies.
 */
import { checkName } from '../../calls/arguments.js';
import { checked } from '../../calls/call-options.js';
import { KvError } from '../../calls/errors.js';
import { inOwnContext } from '../../calls/own-context.js';
import { platform } from '../../calls/platform.js';
import { isPassing, mayPass } from '../../calls/troubles.js';
import { WaitScope, type WaitLimits } from '../../calls/wait.js';
import type { KeyValue } from '../../data/key-value.js';
import {
  find,
  put,
  when,
  type NestedOperation,
  type Operations,
} from '../../operations/operation.js';
import { untilChanged } from '../queue-position.js';
import { withQueueAdvice } from '../queue/context.js';
import { reasonText } from '../queue/reason.js';
import type { RecipeClient } from '../recipe-client.js';
import { plan, type Step } from './plan.js';
import { parseState, type ScheduleState } from './state.js';
import { timetableOf, type Timetable, type TimetableSpec } from './timetable.js';

/**
 * Options of `Queue.schedule`. Give either `cron` or `everySeconds`. `timeoutMs` limits the wait for the store at the
 * start, and defaults to Infinity. `signal` ends that wait, and later closes the schedule.
 */
export interface ScheduleOptions<Input> extends WaitLimits {
  /** A cron expression, such as `30 3 * * *` or `@hourly`. A sixth field in front gives the seconds. */
  readonly cron?: string;
  /** The time zone of `cron`, such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string;
  /** An interval in whole seconds. The ticks are its multiples since 1970, so 3600 means each full hour of UTC. */
  readonly everySeconds?: number;
  /** The value of each job, or a synchronous function that makes it from the time of the tick. The function may be called more than once for a tick. */
  readonly value: Input | ((tick: Date) => Input);
  /** The priority of the jobs, as in `Queue.add`. */
  readonly priority?: number;
  /** If several ticks are due, as after an outage, this many of the latest get a job. From 1 to 100; default 1. */
  readonly catchUp?: number;
  /** With `wait`, a tick gets its job only when the previous job is done or set aside. Default `allow`. */
  readonly overlap?: 'allow' | 'wait';
  /** Called when a job could not be added, which is then tried again, and when the replicas' clocks disagree. The default emits a warning. */
  readonly onError?: (error: unknown) => void;
}

/** What a schedule needs of its queue. */
export interface ScheduleTarget<Input> {
  readonly name: string;
  readonly priority: number;
  /** The keys of which one exists until the job is done or set aside. */
  queuedKeys(job: { readonly id: string; readonly priority: number }): readonly string[];
  addOperation(
    value: Input,
    job: { readonly id: string; readonly priority: number },
  ): NestedOperation;
}

const CATCH_UP_MAX = 100;
/** A replica reads its wall clock and the state at least this often, because the clock can jump and the store can be restored. */
const LOOK_MS_MAX = 60_000;
const RETRY_MS_FIRST = 100;
const RETRY_MS_MAX = 5_000;
/** Replicas whose clocks differ by more than this report it. */
const SKEW_MS_MAX = 60_000;
/** Without `onError`, transient failures cause a warning only after this many in a row. */
const QUIET_FAILURES = 5;
const ASYNCHRONOUS_VALUE =
  'the `value` of a schedule must be synchronous: pass the tick to the job, and let its handler do the asynchronous work';

/** This process's part in a schedule. Create it with `Queue.schedule`. `close` it, or declare it with `await using`. */
export interface Schedule extends AsyncDisposable {
  readonly name: string;
  /** The next tick by this process's timetable and clock, or undefined if the expression has no more. */
  readonly nextRun: Date | undefined;
  /** Stops adding jobs from this process. Other replicas go on, and jobs that were added stay. It is safe to call this again. */
  close(): Promise<void>;
}

/** Checks the options, and resolves once the store knows the schedule. */
export async function startSchedule<Input>(
  client: RecipeClient,
  queue: ScheduleTarget<Input>,
  name: string,
  options: ScheduleOptions<Input>,
): Promise<Schedule> {
  const scheduleName = checkName('the name of a schedule', name);
  if (scheduleName.includes('/'))
    throw new TypeError(`the name of a schedule must have no slash, is "${scheduleName}"`);
  const { value, catchUp } = checked(options, 'queue.schedule');
  if (value === undefined)
    throw new TypeError('a schedule needs the option `value`, which its jobs get');
  if ((catchUp ?? 1) > CATCH_UP_MAX)
    throw new TypeError(`catchUp must be at most ${CATCH_UP_MAX}, is ${catchUp}`);
  if (Object.prototype.toString.call(value) === '[object AsyncFunction]')
    throw new TypeError(ASYNCHRONOUS_VALUE);
  // A value that the codec refuses is reported now, and not at three in the morning.
  if (typeof value !== 'function')
    queue.addOperation(value, { id: scheduleName, priority: queue.priority });
  const schedule = new RunningSchedule(
    client,
    queue,
    scheduleName,
    await timetableOf(specOf(options)),
    options,
  );
  if (schedule.nextRun === undefined)
    throw new TypeError(`cron "${options.cron}" matches no time in the future`);
  await schedule.start();
  return schedule;
}

function specOf({ cron, timeZone, everySeconds }: ScheduleOptions<unknown>): TimetableSpec {
  const isInterval = typeof everySeconds === 'number';
  if (typeof cron === 'string' && !isInterval) return { cron, timeZone: timeZone ?? 'UTC' };
  if (typeof cron === 'string' || !isInterval)
    throw new TypeError('a schedule needs either `cron` or `everySeconds`');
  if (typeof timeZone === 'string')
    throw new TypeError('`timeZone` applies to `cron`, and not to `everySeconds`');
  return { everySeconds };
}

/** What a replica waits for after a round. */
interface Wait {
  readonly untilMs: number;
  /** The previous job, if a tick waits for it. */
  readonly job?: { readonly key: string; readonly afterRevision: number };
}

class RunningSchedule<Input> implements Schedule {
  readonly name: string;
  readonly #client: RecipeClient;
  readonly #queue: ScheduleTarget<Input>;
  readonly #timetable: Timetable;
  readonly #options: ScheduleOptions<Input>;
  readonly #key: string;
  readonly #lifetime = new AbortController();
  #running: Promise<void> | undefined;
  #sinceMs: number;
  #isClockReported = false;

  constructor(
    client: RecipeClient,
    queue: ScheduleTarget<Input>,
    name: string,
    timetable: Timetable,
    options: ScheduleOptions<Input>,
  ) {
    this.name = name;
    this.#client = client;
    this.#queue = queue;
    this.#timetable = timetable;
    this.#options = options;
    this.#key = `${queue.name}/schedules/${name}`;
    this.#sinceMs = this.#nowMs();
  }

  get nextRun(): Date | undefined {
    const nextMs = this.#timetable.next(this.#nowMs());
    return nextMs === Infinity ? undefined : new Date(nextMs);
  }

  async close(): Promise<void> {
    this.#lifetime.abort();
    await this.#running;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Rejects if the store refuses the first round, so that a missing permission shows when the program starts. */
  async start(): Promise<void> {
    const { raw } = this.#client;
    const { signal, timeoutMs } = this.#options;
    const what = (): string => `${this.#title()} did not reach the store`;
    using limits = new WaitScope(raw.clock, timeoutMs ?? Infinity, what, signal);
    for (let failures = 1; ; failures++) {
      try {
        await this.#round(limits.signal, true);
        break;
      } catch (error) {
        limits.signal.throwIfAborted();
        // A value that cannot be made for a missed tick must not keep the program from starting.
        if (!(error instanceof KvError) || error.code === 'codec') break;
        if (!mayPass(error, raw)) throw error;
        await this.#backOff(error, failures, limits.signal);
      }
    }
    this.#running = this.#run();
  }

  /** Never rejects, and ends only when the schedule or the client is closed. */
  async #run(): Promise<void> {
    const { raw } = this.#client;
    using scope = new WaitScope(
      raw.clock,
      Infinity,
      () => '',
      this.#lifetime.signal,
      this.#options.signal,
    );
    const { signal } = scope;
    const isOver = (): boolean => signal.aborted || raw.isClosed;
    for (let failures = 0; !isOver();) {
      try {
        await this.#wait(await this.#round(signal), signal);
        failures = 0;
      } catch (error) {
        if (!isOver()) await this.#backOff(error, ++failures, signal).catch(() => undefined);
      }
    }
  }

  /** Claims the ticks that are due. A write with an unknown outcome needs no care, because the next round reads what it did. */
  async #round(signal: AbortSignal, isFirst = false): Promise<Wait> {
    const { kv } = this.#client;
    const timetable = this.#timetable;
    for (;;) {
      const pair = await kv.find(this.#key, { signal });
      const state = pair && parseState(pair.text());
      const stored = await this.#storedTimetable(state);
      const nowMs = this.#nowMs();
      // The clock may have been ahead at the start.
      this.#sinceMs = Math.min(this.#sinceMs, nowMs);
      this.#checkClock(state, nowMs);
      const catchUp = this.#options.catchUp ?? 1;
      const step = plan(state, { timetable, stored, sinceMs: this.#sinceMs, nowMs, catchUp });
      const untilMs = timetable.next(nowMs);
      if (step === undefined) {
        if (isFirst) await this.#checkPermission(signal);
        return { untilMs };
      }
      if (
        step.tickMs !== undefined &&
        this.#options.overlap === 'wait' &&
        state?.last !== undefined
      ) {
        const then = this.#queue.queuedKeys(state.last).map((key) => find(key, { keysOnly: true }));
        const { results, revision: afterRevision } = await kv.transact({ then }, { signal });
        const key = results.find((job) => job !== undefined)?.keyText();
        if (key !== undefined) return { untilMs: Infinity, job: { key, afterRevision } };
      }
      if (!(await this.#write(pair, step, signal))) continue;
      if (pair !== undefined && state === undefined)
        this.#report(
          new Error(`the key "${this.#key}" held something else, so the schedule has started anew`),
        );
      // Replicas with two timetables would replace each other's without end, so a round announces its own only once.
      if (step.tickMs === undefined) return { untilMs };
    }
  }

  /** The condition compares the value, because a restored store gives the same revision to another write. */
  async #write(
    before: KeyValue | undefined,
    { state, tickMs }: Step,
    signal: AbortSignal,
  ): Promise<boolean> {
    const key = this.#key;
    const unchanged = before === undefined ? when.missing(key) : when.value(key, '=', before.bytes);
    const then =
      tickMs === undefined ? [put(key, JSON.stringify(state))] : this.#claim(state, tickMs);
    return (await this.#client.kv.transact({ if: [unchanged], then }, { signal })).succeeded;
  }

  #claim(state: ScheduleState, tickMs: number): Operations {
    const tick = new Date(tickMs);
    const job = { id: `${this.name}@${tick.toISOString()}`, priority: this.#queue.priority };
    const { value } = this.#options;
    const made =
      typeof value === 'function'
        ? inOwnContext(() => (value as (tick: Date) => Input)(tick))
        : value;
    if (made instanceof Promise) {
      made.catch(() => undefined);
      throw new TypeError(ASYNCHRONOUS_VALUE);
    }
    const isOwn = state.timetable === this.#timetable.spec;
    const offsetMs = isOwn ? this.#timetable.offsetMs?.(tickMs) : undefined;
    const claimed: ScheduleState = { ...state, last: { tickMs, offsetMs, ...job } };
    return [put(this.#key, JSON.stringify(claimed)), this.#queue.addOperation(made, job)];
  }

  /** The store checks the permissions of both branches, so a transaction that takes the empty one writes nothing. */
  async #checkPermission(signal: AbortSignal): Promise<void> {
    const never = when.version(this.#key, '<', 0);
    await this.#client.kv.transact({ if: [never], then: [put(this.#key, '')] }, { signal });
  }

  async #storedTimetable(state: ScheduleState | undefined): Promise<Timetable> {
    const own = this.#timetable;
    if (state === undefined || JSON.stringify(state.timetable) === JSON.stringify(own.spec))
      return own;
    // Another replica may know a time zone or a syntax that this one does not.
    return timetableOf(state.timetable).catch(() => ({
      spec: state.timetable,
      next: () => Infinity,
    }));
  }

  async #wait({ untilMs, job }: Wait, signal: AbortSignal): Promise<void> {
    if (job === undefined)
      return this.#pause(Math.min(LOOK_MS_MAX, untilMs - this.#nowMs()), signal);
    using scope = new WaitScope(this.#client.raw.clock, LOOK_MS_MAX, () => '', signal);
    const watch = {
      afterRevision: job.afterRevision,
      only: 'delete',
      signal: scope.signal,
    } as const;
    await untilChanged(this.#client, job.key, watch).catch((error: unknown) => {
      if (!scope.signal.aborted) throw error;
    });
  }

  #backOff(error: unknown, failures: number, signal: AbortSignal): Promise<void> {
    const isWorthAWarning = failures === (isPassing(error) ? QUIET_FAILURES : 1);
    if (this.#options.onError !== undefined || isWorthAWarning)
      this.#report(withQueueAdvice(error));
    const delayMs = Math.min(RETRY_MS_MAX, RETRY_MS_FIRST * 2 ** (failures - 1));
    return this.#pause(delayMs * (0.8 + 0.4 * this.#client.raw.random()), signal);
  }

  /** The client's own pause ends when it closes, so that no timer outlives it. */
  #pause(delayMs: number, signal: AbortSignal): Promise<void> {
    return this.#client.raw.pause(delayMs, signal);
  }

  /** Only the replica whose clock is behind can tell: the state was written in its future. */
  #checkClock(state: ScheduleState | undefined, nowMs: number): void {
    const aheadMs = (state?.writtenMs ?? nowMs) - nowMs;
    if (aheadMs <= SKEW_MS_MAX || this.#isClockReported) return;
    this.#isClockReported = true;
    this.#report(
      new Error(
        `the clock of another replica is at least ${Math.floor(aheadMs / 1_000)} s ahead of this one, so jobs are added at the wrong time`,
      ),
    );
  }

  #report(error: unknown): void {
    const onError: ((error: unknown) => unknown) | undefined = this.#options.onError;
    if (onError === undefined) {
      platform.warn(`${this.#title()} goes on after an error: ${reasonText(error)}`);
      return;
    }
    // An asynchronous `onError` that rejects must not end the process.
    const call = async (): Promise<unknown> => await inOwnContext(() => onError(error));
    call().catch((thrown: unknown) => {
      platform.warn(`\`onError\` of ${this.#title()} has thrown: ${reasonText(thrown)}`);
    });
  }

  #title(): string {
    return `schedule "${this.name}" of queue "${this.#queue.name}"`;
  }

  #nowMs(): number {
    return Math.floor(this.#client.raw.clock.wallMs());
  }
}
