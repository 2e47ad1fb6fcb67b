/** The calls that look at the jobs of a queue and change them. The console uses them without the rest of `Queue`. */
import { checkName } from '../../calls/arguments.js';
import { callSettings, checked } from '../../calls/call-options.js';
import { inOwnContext } from '../../calls/own-context.js';
import type { CallSettings } from '../../calls/raw.js';
import { bytes, checkCodec, type Codec } from '../../data/codec.js';
import { get } from '../../operations/operation.js';
import { withPayload } from '../payload.js';
import type { RecipeClient } from '../recipe-client.js';
import { parseState } from '../schedule/state.js';
import { locate, rewrite } from './changing.js';
import { isRefusal, type QueueContext } from './context.js';
import { abandoned } from './ending.js';
import { findFailed, listFailed, settleAllFailed, settleFailed } from './failed.js';
import type { StoredFailure } from './failed.js';
import { claimsOf, readAbandoned, readBatches, readClaims, readingClaims } from './holders.js';
import type { StoredBatch } from './holders.js';
import { jobName, parseJobName, QueueKeys, type Part } from './keys.js';
import { dateOf } from './records.js';

/** The number of jobs in each state, at one revision. */
export interface JobCounts {
  /** The jobs that a consumer can take now. */
  readonly waiting: number;
  /** The jobs that a consumer holds. */
  readonly active: number;
  /** The jobs that wait for their next attempt. */
  readonly retrying: number;
  /** The jobs that were added with `delaySeconds` or `runAt`, and have not entered the queue yet. */
  readonly delayed: number;
  /** The jobs that were set aside. */
  readonly failed: number;
}

/** A job that a consumer holds. */
export interface ActiveJob {
  readonly id: string;
  readonly priority: number;
  /** How often the item has been taken, this time included. */
  readonly attempt: number;
  /** The option `value` of the consumer as text, or else the id of its lease in hex. */
  readonly holder: string;
  /** The lease of the consumer. It is not enumerable, because JSON has no bigint. */
  readonly lease: bigint;
}

/** What every listed job has. */
export interface StoredJob<Value = Uint8Array> {
  readonly id: string;
  readonly priority: number;
  /** If the codec refuses the item, reading this throws `KvError` of code `codec`. */
  readonly value: Value;
  /** The item as text. */
  text(): string;
}

/** An item that was set aside, by its handler or after too many attempts. */
export interface FailedJob<Value = Uint8Array> extends StoredJob<Value> {
  /** The revision at which the item was set aside. It tells failed jobs with the same id apart. */
  readonly revision?: number;
  /** What the last attempt passed to `Job.fail`, or else how that attempt ended. Absent if a full quota had no room for it. */
  readonly reason?: string;
  /** When the item was set aside, by the clock of the consumer that did it. Absent in the same case. */
  readonly failedAt?: Date;
}

/** An item that was added with `delaySeconds` or `runAt`, and has not entered the queue yet. */
export interface DelayedJob<Value = Uint8Array> extends StoredJob<Value> {
  readonly runAt: Date;
}

/** A job as `Queue.find` shows it. */
export interface FoundJob<Value = Uint8Array> extends StoredJob<Value> {
  readonly state: keyof JobCounts;
  /** The attempts that have been counted, including one that is running. Absent for a failed job. */
  readonly attempts?: number;
  /** When a delayed or retrying job is due. */
  readonly runAt?: Date;
  /** Who holds an active job, as in `ActiveJob`. */
  readonly holder?: string;
  /** Why a failed job was set aside. */
  readonly reason?: string;
  /** When it was set aside. */
  readonly failedAt?: Date;
}

/** Options of `Queue.retryAll` and `discardAll`. `timeoutMs` applies to each request. */
export interface FailedJobsOptions<Value = Uint8Array> extends CallSettings {
  /** Chooses among the failed jobs. By default all are chosen. */
  readonly filter?: (job: FailedJob<Value>) => boolean;
  /**
   * Is called for each chosen job once the store has responded, so that you know what was done even if the call rejects later. `isChanged` is false if
   * another client has retried or discarded the job first, or if its id is in use in the queue.
   */
  readonly onResult?: (job: FailedJob<Value>, isChanged: boolean) => void;
}

/** A schedule as its replicas have stored it. */
export interface StoredSchedule {
  readonly name: string;
  /** The key to delete in order to remove the schedule, and its mod revision. */
  readonly key: string;
  readonly revision: number;
  readonly timetable:
    | { readonly cron: string; readonly timeZone: string }
    | { readonly everySeconds: number };
  readonly lastRun: Date | undefined;
  /** The next tick by the timetable and the clock of the replica that wrote last. */
  readonly nextRun: Date | undefined;
}

/** The part of a `Queue` that looks at jobs, removes them and retries them. */
export class QueueInspector<Value = Uint8Array> {
  readonly #codec: Codec<Value, never>;
  readonly #context: QueueContext;
  readonly name: string;

  constructor(
    client: RecipeClient,
    name: string,
    codec: Codec<Value, never> = bytes as Codec<Value, never>,
  ) {
    this.#codec = checkCodec(codec);
    this.name = checkName('the name of a queue', name);
    this.#context = { client, keys: new QueueKeys(this.name) };
  }

  /**
   * Finds a job by its `id` and the `priority` that it was added with. Undefined if it is done, or was never added. If only failed jobs have the id,
   * it finds the latest.
   */
  async find(
    job: { readonly id: string; readonly priority?: number },
    options: CallSettings = {},
  ): Promise<FoundJob<Value> | undefined> {
    const settings = readSettings(options);
    const [context, name] = [this.#context, jobName(job)];
    for (;;) {
      const found = await locate(context, name, settings);
      if (found === undefined) {
        const failure = (await findFailed(context, name, settings)).at(-1);
        return (
          failure && this.#listed(name, failure.kv.bytes, { state: 'failed', ...failure.details })
        );
      }
      const { state, stored, progress, dueMs } = found;
      const timing = dueMs === undefined ? {} : { runAt: new Date(dueMs) };
      if (state !== 'active')
        return this.#listed(name, stored.bytes, { state, attempts: progress.attempts, ...timing });
      const claims = await readClaims(context, settings);
      for (const batch of await readBatches(context, claims, settings)) {
        const claimed = [...batch.open].find((each) => each.job === name);
        if (claimed === undefined) continue;
        const value = stored.keyText() === batch.key ? claimed.value : stored.bytes;
        const details = batch.isAlive
          ? { state, attempts: claimed.attempts + 1, holder: holderOf(batch) }
          : { state: 'waiting' as const, attempts: abandoned(claimed).attempts };
        return this.#listed(name, value, details);
      }
      // A value that has neither a ticket nor a claim is not a job.
      if ((await context.client.kv.transact({ if: found.conditions }, settings)).succeeded)
        return undefined;
    }
  }

  /** Deletes a job that is waiting, retrying or delayed. `priority` is the one that it was added with. False if a consumer holds it, or there is no such job. */
  async remove(
    job: { readonly id: string; readonly priority?: number },
    settings: CallSettings = {},
  ): Promise<boolean> {
    return rewrite(this.#context, jobName(job), checked(settings, 'write'));
  }

  /** The delayed items that have not entered the queue yet, the earliest first: all of them, or the first `limit`. */
  async delayed(
    options: CallSettings & { readonly limit?: number } = {},
  ): Promise<readonly DelayedJob<Value>[]> {
    const { client, keys } = this.#context;
    const kvs = await client.kv
      .range(keys.range('scheduled'), checked(options, 'queue.list'))
      .toArray();
    return keys
      .parseTimed('scheduled', kvs)
      .map(({ job, dueMs, kv }) => this.#listed(job, kv.bytes, { runAt: new Date(dueMs) }));
  }

  /** Deletes a delayed item. `priority` is the one that it was added with. False if there is no such item, or it has entered the queue. */
  async cancel(
    delayed: { readonly id: string; readonly priority?: number },
    settings: CallSettings = {},
  ): Promise<boolean> {
    return rewrite(this.#context, jobName(delayed), checked(settings, 'write'), {
      isDelayed: true,
    });
  }

  /** The number of items that are not done yet, including those that are worked on or wait for a retry, but not those that are delayed or set aside. */
  async size(options: CallSettings = {}): Promise<number> {
    const settings = readSettings(options);
    const { client, keys } = this.#context;
    try {
      const then = this.#counting(['items', 'values', 'held']);
      const { results } = await client.kv.transact({ then }, settings);
      return results.reduce((sum, { count }) => sum + count, 0);
    } catch (error) {
      if (!isRefusal(error, 'permissionDenied')) throw error;
      return client.kv.count(keys.range('items'), settings);
    }
  }

  /** Counts the jobs in each state, at one revision. */
  async counts(options: CallSettings = {}): Promise<JobCounts> {
    const settings = readSettings(options);
    const context = this.#context;
    const parts = [
      'values',
      'held',
      'ready',
      'retry',
      'items',
      'delays',
      'scheduled',
      'failed',
    ] as const;
    const then = [...this.#counting(parts), ...readingClaims(context)];
    const { results } = await context.client.kv.transact({ then }, settings);
    const count = (part: (typeof parts)[number]): number =>
      results[parts.indexOf(part)]?.count ?? 0;
    const claims = claimsOf(context, results.slice(parts.length));
    const batches = await readAbandoned(context, claims, settings);
    const unheld = batches.reduce((sum, { open }) => sum + open.size, claims.unclaimed.length);
    const waiting = count('ready') + unheld;
    return {
      waiting: waiting + Math.max(0, count('items') - count('delays')),
      active: Math.max(0, count('values') + count('held') - count('retry') - waiting),
      retrying: count('retry') + count('delays'),
      delayed: count('scheduled'),
      failed: count('failed'),
    };
  }

  /** The jobs that consumers hold, by priority and id, and who holds them. */
  async active(options: CallSettings = {}): Promise<readonly ActiveJob[]> {
    const settings = readSettings(options);
    const claims = await readClaims(this.#context, settings);
    const all = (await readBatches(this.#context, claims, settings)).flatMap((batch) => {
      if (!batch.isAlive) return [];
      const held = { holder: holderOf(batch), lease: batch.lease };
      return [...batch.open].map(({ job, attempts }) => ({ job, attempt: attempts + 1, ...held }));
    });
    return all
      .sort((a, b) => (a.job < b.job ? -1 : 1))
      .map(({ job, ...rest }) =>
        Object.defineProperty({ ...parseJobName(job), ...rest }, 'lease', { enumerable: false }),
      );
  }

  /** The items that were set aside, by priority and id: all of them, or the first `limit`. They stay until `retry` or `discard`. */
  async failed(
    options: CallSettings & { readonly limit?: number } = {},
  ): Promise<readonly FailedJob<Value>[]> {
    const all = await listFailed(this.#context, checked(options, 'queue.list'));
    return all.map((failure) => this.#failedJob(failure));
  }

  /** Returns an item of `failed` to the queue, with no attempts counted. False if it is not set aside, or an item with its id is in the queue. */
  retry(
    failed: Pick<FailedJob, 'id' | 'priority' | 'revision'>,
    settings: CallSettings = {},
  ): Promise<boolean> {
    return this.#settle(failed, 'retry', settings);
  }

  /** Deletes an item of `failed`. False if it is not set aside. */
  discard(
    failed: Pick<FailedJob, 'id' | 'priority' | 'revision'>,
    settings: CallSettings = {},
  ): Promise<boolean> {
    return this.#settle(failed, 'discard', settings);
  }

  /** Does `retry` for the jobs that have failed so far, and resolves with how many have returned. If it rejects, it may have retried some. */
  retryAll(options: FailedJobsOptions<Value> = {}): Promise<number> {
    return this.#settleAll(options, 'retry');
  }

  /** Does `discard` for the jobs that have failed so far, and resolves with their number. If it rejects, it may have deleted some. */
  discardAll(options: FailedJobsOptions<Value> = {}): Promise<number> {
    return this.#settleAll(options, 'discard');
  }

  /** The schedules of this queue, by name: all of them, or the first `limit`. A schedule stays listed when no replica runs it. */
  async schedules(
    options: CallSettings & { readonly limit?: number } = {},
  ): Promise<readonly StoredSchedule[]> {
    const prefix = `${this.name}/schedules/`;
    const kvs = await this.#context.client.kv
      .range({ prefix }, checked(options, 'queue.list'))
      .toArray();
    return kvs.flatMap((kv) => {
      const [key, state] = [kv.keyText(), parseState(kv.text())];
      const name = key.slice(prefix.length);
      if (state === undefined || name.includes('/')) return [];
      const [lastRun, nextRun] = [dateOf(state.last?.tickMs), dateOf(state.nextMs)];
      return [
        { name, key, revision: kv.modRevision, timetable: state.timetable, lastRun, nextRun },
      ];
    });
  }

  #counting(parts: readonly Part[]): ReturnType<typeof get>[] {
    return parts.map((part) => get(this.#context.keys.range(part), { keysOnly: true, limit: 1 }));
  }

  async #settle(
    failed: Pick<FailedJob, 'id' | 'priority' | 'revision'>,
    action: 'retry' | 'discard',
    settings: CallSettings,
  ): Promise<boolean> {
    const all = await findFailed(this.#context, jobName(failed), checked(settings, 'write'));
    const meant = all.filter(({ kv }) => (failed.revision ?? kv.modRevision) === kv.modRevision);
    return (await settleFailed(this.#context, meant.slice(0, 1), action, settings)) > 0;
  }

  async #settleAll(
    options: FailedJobsOptions<Value>,
    action: 'retry' | 'discard',
  ): Promise<number> {
    const filter = checked(options, 'queue.settleAll').filter ?? ((): boolean => true);
    const isChosen = (failure: StoredFailure): boolean => {
      const result: unknown = inOwnContext(() => filter(this.#failedJob(failure)));
      // A promise would count as true for every job.
      if (result instanceof Promise) throw new TypeError('`filter` must be synchronous');
      return Boolean(result);
    };
    const report = (failure: StoredFailure, isChanged: boolean): void => {
      inOwnContext(() => options.onResult?.(this.#failedJob(failure), isChanged));
    };
    return settleAllFailed(this.#context, isChosen, action, callSettings(options), report);
  }

  #failedJob(failure: StoredFailure): FailedJob<Value> {
    return this.#listed(failure.job, failure.kv.bytes, failure.details);
  }

  #listed<const More extends object>(
    job: string,
    stored: Uint8Array,
    more: More,
  ): StoredJob<Value> & More {
    const listed = { ...parseJobName(job), ...more, text: () => new TextDecoder().decode(stored) };
    return withPayload(listed, this.#codec, stored, `job "${listed.id}"`);
  }
}

/** These reads use transactions, which would refuse the unknown options that a read only warns of. */
function readSettings(options: CallSettings): CallSettings {
  return callSettings(checked(options, 'read'));
}

export function holderOf({ holder, lease }: StoredBatch): string {
  return holder ?? lease.toString(16);
}
