/** Recognizes queues among other keys, and lists their jobs in any state. It only reads, and is for tools such as the console. */
import type { CallSettings } from '../../calls/raw.js';
import type { KeyValue } from '../../data/key-value.js';
import { get } from '../../operations/operation.js';
import { lockNameOf } from '../lock-inspector.js';
import type { RecipeClient } from '../recipe-client.js';
import { parseState } from '../schedule/state.js';
import { findAll, type QueueContext } from './context.js';
import { abandoned } from './ending.js';
import { findFailed, listFailed, type StoredFailure } from './failed.js';
import { readAbandoned, readBatches, readClaims } from './holders.js';
import { holderOf, QueueInspector, type JobCounts } from './inspector.js';
import { parseJobName, parseLease, PRIORITY_DEFAULT, QueueKeys, type Part } from './keys.js';
import { fieldsOf, parseRetry, parseTicket } from './records.js';

/** A job in any state. It has the fields that are known in that state, with the meanings that they have in `FoundJob` and `FailedJob`. */
export interface SurveyedJob {
  readonly id: string;
  readonly priority: number;
  readonly state: keyof JobCounts;
  readonly value?: Uint8Array | undefined;
  readonly attempts?: number;
  readonly runAt?: Date;
  readonly holder?: string;
  readonly lease?: bigint;
  readonly reason?: string;
  readonly failedAt?: Date;
  readonly revision?: number;
}

/** Some jobs, and whether a higher `limit` may find more. */
export interface JobPage {
  readonly jobs: readonly SurveyedJob[];
  readonly more: boolean;
}

type Limited = CallSettings & { readonly limit: number };

const QUEUE_KEY =
  /^([^]+?)\/(?:(?:values|items|held|failed|failures|due-times|notes)\/\d{5}\/|ready\/\d{6}\/|(?:scheduled|retry)\/\d{16}\/\d{5}\/|schedules\/[^/]+$|idle\/[\da-f]+(?:-\d+)?$)/;
/** How many keys of each folder are examined for a sign of a queue. */
const SAMPLE_KEYS = 8;
/** How many pages of failed jobs are read in search of those that have a record. */
const FAILED_PAGES_MAX = 4;

/** Returns the queue to which a key would belong by its shape. An application's key may have that shape too, so ask `QueueSurvey.recognize`. */
export const queueNameOf = (key: string): string | undefined => QUEUE_KEY.exec(key)?.[1];

/** A read-only view of one queue, which shows only what a queue has written. */
export class QueueSurvey {
  readonly #context: QueueContext;
  readonly #inspector: QueueInspector;

  constructor(client: RecipeClient, name: string) {
    this.#inspector = new QueueInspector(client, name);
    this.#context = { client, keys: new QueueKeys(name) };
  }

  /**
   * Returns `queue` if there is a key that only a queue writes. The inbox has no records, so it counts only if all of its items have the default priority.
   * Returns `ambiguous` if there are only keys that may be jobs or an application's own, such as `shop/items/10001/name`.
   */
  async recognize(settings: CallSettings = {}): Promise<'queue' | 'ambiguous' | 'none'> {
    const { client, keys } = this.#context;
    const sample = (part: Part, keysOnly: boolean): ReturnType<typeof get> =>
      get(keys.range(part), { limit: SAMPLE_KEYS, keysOnly });
    const below = (folder: string, limit: number, keysOnly: boolean): ReturnType<typeof get> =>
      get({ prefix: `${keys.name}/${folder}/` }, { limit, keysOnly });
    const signs: readonly (readonly [ReturnType<typeof get>, (kv: KeyValue) => boolean])[] = [
      [sample('ready', false), (kv) => /^\[(\d+,){4}[01][ ,\]]/.test(kv.text())],
      [sample('active', true), (kv) => parseLease(keys.restOf('active', kv)) !== undefined],
      // Until a consumer claims it, such a key has only the job's value, and could be anybody's.
      [sample('held', false), (kv) => kv.version > 1 && parseLease(kv.text()) !== undefined],
      [sample('retry', true), (kv) => keys.parseTimed('retry', [kv]).length > 0],
      [sample('scheduled', true), (kv) => keys.parseTimed('scheduled', [kv]).length > 0],
      [sample('failures', false), (kv) => typeof fieldsOf(kv.text())['atMs'] === 'number'],
      [below('schedules', SAMPLE_KEYS, false), (kv) => parseState(kv.text()) !== undefined],
      [below('idle', 1, false), (kv) => lockNameOf(kv.keyText(), kv.lease) !== undefined],
    ];
    const inbox = [sample('items', true), below(`items/${PRIORITY_DEFAULT}`, 1, true)];
    const then = [...signs.map(([read]) => read), ...inbox, sample('failed', true)];
    const { results } = await client.kv.transact({ then }, settings);
    const [items = 0, usual] = results.slice(signs.length).map(({ count }) => count);
    const hasSign = signs.some(([, isSign], at) => results[at]?.kvs.some(isSign) === true);
    if (hasSign || (items > 0 && items === usual)) return 'queue';
    const mayBeJob = (kv: KeyValue): boolean =>
      /^\/(?:items|held|failed)\/\d{5}\//.test(kv.keyText().slice(keys.name.length));
    return results.some(({ kvs }) => kvs.some(mayBeJob)) ? 'ambiguous' : 'none';
  }

  /**
   * Like `Queue.counts`, but `failed` has only the jobs with a record. The `unrecorded` keys are all others below `failed/`: an application's own, or jobs that were set aside under a
   * full quota. `schedules` counts keys, and so is an upper bound.
   */
  async counts(settings: CallSettings = {}): Promise<{
    readonly jobs: JobCounts;
    readonly unrecorded: number;
    readonly schedules: number;
  }> {
    const { client, keys } = this.#context;
    const jobs = await this.#inspector.counts(settings);
    const ranges = [
      keys.range('failed'),
      keys.range('failures'),
      { prefix: `${keys.name}/schedules/` },
      { prefix: keys.key('failed', '') },
    ];
    const then = ranges.map((range) => get(range, { keysOnly: true, limit: 1 }));
    const { results } = await client.kv.transact({ then }, settings);
    const [stored = 0, records = 0, schedules = 0, all = 0] = results.map(({ count }) => count);
    const failed = Math.min(stored, records);
    return { jobs: { ...jobs, failed }, unrecorded: all - failed, schedules };
  }

  /** The first jobs in a state: delayed and retrying ones by their time, and the others by priority and id. */
  async list(state: keyof JobCounts, { limit, ...settings }: Limited): Promise<JobPage> {
    if (state === 'failed') return this.#failed(limit, settings);
    const jobs = await this.#queued(state, { ...settings, limit: limit + 1 });
    return { jobs: jobs.slice(0, limit), more: jobs.length > limit };
  }

  /** The jobs with an id, at the first `limit` priorities that are in use. The keys are sorted by priority, so each takes a lookup of its own. */
  async find(id: string, { limit, ...settings }: Limited): Promise<JobPage> {
    const jobs: SurveyedJob[] = [];
    let priority = await this.#nextPriority('0', settings);
    for (let left = limit; priority !== undefined && left > 0; left--) {
      if (/^\d{5}$/.test(priority)) {
        const found = await this.#inspector.find({ id, priority: Number(priority) }, settings);
        if (found !== undefined && found.state !== 'failed') jobs.push(found);
        jobs.push(...recorded(await findFailed(this.#context, `${priority}/${id}`, settings)));
      }
      // The character `0` is the one after the slash.
      priority = await this.#nextPriority(`${priority}0`, settings);
    }
    return { jobs, more: priority !== undefined };
  }

  async #nextPriority(from: string, settings: CallSettings): Promise<string | undefined> {
    const { client, keys } = this.#context;
    const parts = ['values', 'items', 'held', 'due-times', 'failures'] as const;
    const then = parts.map((part) =>
      get({ ...keys.range(part), from: keys.key(part, from) }, { keysOnly: true, limit: 1 }),
    );
    const { results } = await client.kv.transact({ then }, settings);
    const firsts = parts.flatMap((part, at) =>
      (results[at]?.kvs ?? []).map((kv) => keys.restOf(part, kv).replace(/\/[^]*/, '')),
    );
    return firsts.sort()[0];
  }

  async #failed(limit: number, settings: CallSettings): Promise<JobPage> {
    const jobs: SurveyedJob[] = [];
    let [from, more] = ['0', true];
    for (let pages = 0; more && jobs.length <= limit && pages < FAILED_PAGES_MAX; pages++) {
      const page = await listFailed(this.#context, { ...settings, limit: limit + 1 }, [from, ':']);
      jobs.push(...recorded(page));
      const last = page[limit];
      more = last !== undefined;
      if (last !== undefined) from = `${this.#context.keys.restOf('failed', last.kv)}\0`;
    }
    return { jobs: jobs.slice(0, limit), more: more || jobs.length > limit };
  }

  async #queued(
    state: Exclude<keyof JobCounts, 'failed'>,
    options: Limited,
  ): Promise<SurveyedJob[]> {
    const { limit, ...settings } = options;
    switch (state) {
      case 'waiting':
        return this.#waiting(limit, settings);
      case 'retrying':
        return this.#retrying(limit, settings);
      case 'delayed':
        return (await this.#inspector.delayed(options)).map((job) => ({ ...job, state }));
      case 'active':
        return this.#active(limit, settings);
    }
  }

  async #active(limit: number, settings: CallSettings): Promise<SurveyedJob[]> {
    const { keys } = this.#context;
    const claims = await readClaims(this.#context, settings);
    const held = (await readBatches(this.#context, claims, settings))
      .flatMap((batch) =>
        batch.isAlive ? [...batch.open].map((each) => ({ ...each, batch })) : [],
      )
      .sort((a, b) => (a.job < b.job ? -1 : 1))
      .slice(0, limit);
    // At a later revision the key may have the record of a retry. A job below `held/` has no such key, and its claim includes its value.
    const values = await findAll(
      this.#context,
      held.map(({ job }) => [keys.key('values', job)]),
      settings,
      { revision: claims.revision },
    );
    return held.map(({ job, attempts, batch, value }, at) => ({
      ...parseJobName(job),
      state: 'active',
      attempts: attempts + 1,
      holder: holderOf(batch),
      lease: batch.lease,
      value: values[at]?.[0]?.bytes ?? value,
    }));
  }

  async #waiting(limit: number, settings: CallSettings): Promise<SurveyedJob[]> {
    const { keys } = this.#context;
    const claims = await readClaims(this.#context, settings);
    const batches = await readAbandoned(this.#context, claims, settings);
    const tickets = await this.#read('ready', { ...settings, limit });
    // An item that has a key below `delays/` waits for its retry in the inbox.
    const retrying = new Set(await this.#names('delays', settings));
    const inbox = await this.#read('items', {
      ...settings,
      limit: limit + retrying.size,
      keysOnly: true,
    });
    const places = [
      ...batches
        .flatMap(({ open }) => [...open])
        .map((each) => ({
          job: each.job,
          part: 'values' as const,
          attempts: abandoned(each).attempts,
        })),
      ...claims.unclaimed.map((kv) => ({ job: keys.restOf('held', kv), part: 'held' as const })),
      ...tickets.map((kv) => ({
        job: keys.parseWaiting('ready', kv).job,
        part: 'values' as const,
        attempts: parseTicket(kv).attempts,
      })),
      ...inbox
        .map((kv) => ({ job: keys.parseWaiting('items', kv).job, part: 'items' as const }))
        .filter(({ job = '' }) => !retrying.has(job)),
    ]
      .flatMap(({ job, ...rest }) => (job === undefined ? [] : [{ job, ...rest }]))
      .sort((a, b) => (a.job < b.job ? -1 : 1))
      .slice(0, limit);
    const values = await findAll(
      this.#context,
      places.map(({ job, part }) => [keys.key(part, job)]),
      settings,
    );
    return places.map(({ job, part: _part, ...rest }, at) => ({
      ...parseJobName(job),
      ...rest,
      state: 'waiting',
      value: values[at]?.[0]?.bytes,
    }));
  }

  async #retrying(limit: number, settings: CallSettings): Promise<SurveyedJob[]> {
    const { keys } = this.#context;
    const timed = keys.parseTimed('retry', await this.#read('retry', { ...settings, limit }));
    const inInbox = (await this.#names('delays', settings)).slice(0, limit);
    const found = await findAll(
      this.#context,
      [
        ...timed.map(({ job }) => [keys.key('values', job)]),
        ...inInbox.map((job) => [keys.key('items', job)]),
      ],
      settings,
    );
    const state = 'retrying' as const;
    return [
      ...timed.map(({ job, dueMs, kv }, at) => ({
        ...parseJobName(job),
        state,
        value: kv.bytes,
        runAt: new Date(dueMs),
        attempts: parseRetry(found[at]?.[0]).attempts,
      })),
      ...inInbox.map((job, at) => ({
        ...parseJobName(job),
        state,
        value: found[timed.length + at]?.[0]?.bytes,
      })),
    ];
  }

  async #read(
    part: Part,
    options: CallSettings & { readonly limit?: number; readonly keysOnly?: boolean },
  ): Promise<readonly KeyValue[]> {
    const { client, keys } = this.#context;
    return (await client.kv.get(keys.range(part), options)).kvs;
  }

  async #names(part: Part, settings: CallSettings): Promise<string[]> {
    const kvs = await this.#read(part, { ...settings, keysOnly: true });
    return kvs.map((kv) => this.#context.keys.restOf(part, kv));
  }
}

/** Only a queue writes the record together with the job. A key without one may be an application's own. */
function recorded(failures: readonly StoredFailure[]): SurveyedJob[] {
  return failures
    .filter(({ details }) => details.reason !== undefined)
    .map(({ job, kv, details }) => ({
      ...parseJobName(job),
      ...details,
      state: 'failed',
      value: kv.bytes,
    }));
}
