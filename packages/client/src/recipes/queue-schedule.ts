/**
 * The delayed jobs of a work queue. A delayed job waits outside the queue, under a key that sorts by its due time, and a consumer moves it into the
 * queue when that time has come. So taking a job reads only the first few delayed jobs, however many there are.
 */
import type { CallSettings } from '../calls/raw.js';
import type { KeyValue } from '../data/key-value.js';
import {
  del,
  get,
  put,
  when,
  type GetOperation,
  type Transaction,
} from '../operations/operation.js';
import type { QueueKeys } from './queue-keys.js';
import type { RecipeClient } from './recipe-client.js';

/** Enough for the latest `Date`. */
const TIME_DIGITS = 16;
/** The most jobs that a consumer moves before it looks for one to take. */
const MOVES_MAX = 16;

/** A key of the schedule. */
export interface ScheduledJob {
  readonly job: string;
  /** Milliseconds since 1970. */
  readonly dueMs: number;
  readonly kv: KeyValue;
}

export class QueueSchedule {
  readonly #client: RecipeClient;
  readonly #keys: QueueKeys;

  constructor(client: RecipeClient, keys: QueueKeys) {
    this.#client = client;
    this.#keys = keys;
  }

  /** The transaction that adds a delayed job. It fails if a job of this name is delayed or in the queue already. */
  adding(job: string, value: Uint8Array, dueMs: number): Transaction {
    const keys = this.#keys;
    const time = String(dueMs).padStart(TIME_DIGITS, '0');
    const [index, scheduled] = [
      keys.key('due-times', job),
      keys.key('scheduled', `${time}/${job}`),
    ];
    // The third condition makes this request larger than the one that moves the job, so a job that was accepted can always be moved.
    return {
      if: [when.missing(keys.key('items', job)), when.missing(index), when.missing(scheduled)],
      then: [put(scheduled, value), put(index, time)],
    };
  }

  /** False if the job is not delayed, or has been moved into the queue. */
  async cancel(job: string, settings: CallSettings): Promise<boolean> {
    const { kv } = this.#client;
    const index = await kv.find(this.#keys.key('due-times', job), settings);
    if (index === undefined) return false;
    const { succeeded } = await kv.transact(
      {
        if: [when.modRevision(index.key, '=', index.modRevision)],
        then: [del(index.key), del(this.#keys.key('scheduled', `${index.text()}/${job}`))],
      },
      settings,
    );
    return succeeded;
  }

  /** All delayed jobs with their values, the earliest first. */
  async list(settings: CallSettings): Promise<readonly ScheduledJob[]> {
    return this.parse(
      await this.#client.kv.range(this.#keys.range('scheduled'), settings).toArray(),
    );
  }

  /** The operation that reads the keys of the earliest jobs. */
  readFirst(): GetOperation {
    return get(this.#keys.range('scheduled'), { keysOnly: true, limit: MOVES_MAX });
  }

  parse(kvs: readonly KeyValue[]): readonly ScheduledJob[] {
    return kvs.flatMap((kv) => {
      const [, time, job] =
        /^(\d{16})\/(\d{5}\/.+)$/s.exec(this.#keys.jobOf('scheduled', kv)) ?? [];
      return job === undefined ? [] : [{ job, dueMs: Number(time), kv }];
    });
  }

  /**
   * Moves those of `first` that are due into the queue, each in one transaction, so a crash neither loses nor duplicates a job. It may be repeated after
   * any failure. Resolves with the number of jobs that this call has moved.
   */
  async moveDue(
    first: readonly ScheduledJob[],
    nowMs: number,
    signal: AbortSignal,
  ): Promise<number> {
    const { kv: store } = this.#client;
    let movedCount = 0;
    for (const { job, kv } of first.filter(({ dueMs }) => dueMs <= nowMs)) {
      const stored = await store.find(kv.key, { signal });
      if (stored === undefined) continue;
      const item = this.#keys.key('items', job);
      // A producer of version 0.2 may have added the same id meanwhile. The delayed job then waits until that item has left the queue.
      const { succeeded } = await store.transact(
        {
          if: [when.modRevision(kv.key, '=', stored.modRevision), when.missing(item)],
          then: [put(item, stored.bytes), del(kv.key), del(this.#keys.key('due-times', job))],
        },
        { signal },
      );
      if (succeeded) movedCount += 1;
    }
    return movedCount;
  }
}
