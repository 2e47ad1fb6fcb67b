/**
 * Work queues: each item is worked on by one consumer at a time, and comes back when that consumer dies. An item is done once, but may be started more
 * often, so its effects must tolerate that (at least once). `keys.ts` describes the keys.
 */
import { checkList, checkRecord, wrongArgument } from '../../calls/arguments.js';
import { callSettings, checked } from '../../calls/call-options.js';
import type { CallSettings } from '../../calls/raw.js';
import { untilClosed } from '../../calls/until-closed.js';
import { bytes, checkCodec, type Codec } from '../../data/codec.js';
import type { Bytes } from '../../data/data.js';
import { KvClient } from '../../kv/kv.js';
import { boundTransaction } from '../../operations/binding.js';
import type { NestedOperation } from '../../operations/operation.js';
import { encodePayload } from '../payload.js';
import type { RecipeClient } from '../recipe-client.js';
import {
  startSchedule,
  type Schedule,
  type ScheduleOptions,
  type ScheduleTarget,
} from '../schedule/schedule.js';
import { addAll, additionOf, queuedKeys, type Addition, type Bind } from './adding.js';
import { replaceJob } from './changing.js';
import { wallMs, type QueueContext } from './context.js';
import { nextId } from './ids.js';
import { QueueInspector } from './inspector.js';
import type { Job } from './job.js';
import { jobName, PRIORITY_DEFAULT, QueueKeys } from './keys.js';
import { take, type TakeOptions } from './take.js';
import { dueTimeOf, type Timing } from './timing.js';
import { Worker, type WorkOptions } from './worker.js';

/** Options of `Queue.add`. */
export interface AddOptions extends CallSettings, Timing {
  /** The priority, from 0 (taken first) to 99,999 (taken last). Default 50,000. */
  readonly priority?: number;
  /** Identifies the item among those of its priority. An item whose id exists is not added again, so with an id a failed `add` can be repeated. */
  readonly id?: string;
  /**
   * Whether the job carries the current trace context, if the client's hooks supply one. Default true, but false for `addOperation`.
   */
  readonly trace?: boolean;
}

/**
 * A work queue with priorities, retries and delayed jobs. Create it with `client.queue`. Producers add values of type
 * `Input`, and consumers get values of type `Value`. An item returns to the queue if its consumer dies, so the work
 * must be safe to repeat.
 *
 * @example
 * ```ts
 * const queue = client.queue('mails').withCodec(text);
 * await queue.add('alice@example.com');
 * await using worker = queue.work((job) => send(job.value), { concurrency: 8 });
 * ```
 */
export class Queue<Value = Uint8Array, Input = Bytes> extends QueueInspector<Value> {
  readonly #codec: Codec<Value, Input>;
  readonly #context: QueueContext;

  constructor(
    client: RecipeClient,
    name: string,
    codec: Codec<Value, Input> = bytes as Codec<Value, Input>,
  ) {
    super(client, name, codec);
    this.#codec = codec;
    this.#context = { client, keys: new QueueKeys(this.name) };
  }

  /** The same queue with items of another type: `client.queue('mails').withCodec(json<Mail>())`. */
  withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): Queue<NewValue, NewInput> {
    return new Queue(this.#context.client, this.name, checkCodec(codec));
  }

  /**
   * Adds an item after the others of its priority, now or after a delay. Resolves with false if an item with this `id`
   * and priority is already queued or delayed.
   */
  async add(value: Input, options: AddOptions = {}): Promise<boolean> {
    const additions = [this.#addition(value, options)];
    const [isAdded = false] = await addAll(this.#context, additions, callSettings(options));
    return isAdded;
  }

  /** Returns an id like those that `add` generates. Pass it as the option `id`, in order to `find` the job later or to repeat a failed `add`. */
  newId(): string {
    return nextId(wallMs(this.#context));
  }

  /**
   * Adds many items in this order, up to 100 with each request, and resolves with the result of `add` for each. All are checked before the first request.
   * If a request fails, the items of earlier ones stay. With ids, the call can then be repeated.
   */
  async addMany(
    jobs: readonly (Omit<AddOptions, keyof CallSettings> & { readonly value: Input })[],
    settings: CallSettings = {},
  ): Promise<boolean[]> {
    checked(settings, 'queue.addMany');
    const additions = checkList('jobs', jobs).map((job) => {
      checkRecord('a job', job);
      if (!('value' in job)) throw wrongArgument('a job', 'an object with a `value`', job);
      const { value, ...options } = job;
      return this.#addition(value, options);
    });
    return addAll(this.#context, additions, settings);
  }

  /**
   * Returns an operation that does what `add` does, for a transaction in any namespace and with any codec. The item is then added together with the
   * transaction's other writes, or not at all. The items of one transaction are taken in the order in which their operations were made. The operation's
   * result has `succeeded: false` if the `id` exists already, or an earlier operation of the transaction adds it.
   */
  addOperation(
    value: Input,
    options: Omit<AddOptions, keyof CallSettings> = {},
  ): NestedOperation<never> {
    const trace = checked(options, 'queue.add').trace ?? false;
    const binding = { prefix: KvClient.prefixOf(this.#context.client.kv), isEncoded: true };
    const bind: Bind = (form) => boundTransaction(form, binding);
    const { operation } = this.#addition(value, { ...options, trace }, bind);
    // The values do not pass through the codec of the transaction, so the operation fits every `Input`.
    return operation as NestedOperation<never>;
  }

  /**
   * Starts a worker that calls `handler` for each job. The job is completed when the handler returns or its promise resolves. If it throws, the attempt
   * fails with that error as its reason.
   */
  work(handler: (job: Job<Value>) => unknown, options: WorkOptions<Value> = {}): Worker<Value> {
    return new Worker(this.#context, this.#codec, handler, options);
  }

  /**
   * Waits for an item that no consumer is working on, and takes the oldest of those with the lowest priority number. Rejects with `deadline`
   * or the signal's reason.
   */
  async take(options: TakeOptions = {}): Promise<Job<Value>> {
    return take(this.#context, this.#codec, checked(options, 'queue.take'));
  }

  /**
   * Yields one job after another, until the signal aborts, the loop is left or the client is closed. If the body of the loop does not call
   * `done`, the job returns to the queue before the next one is taken.
   */
  consume(options: TakeOptions = {}): AsyncGenerator<Job<Value>, void, undefined> {
    checked(options, 'queue.take');
    return untilClosed(this.#context.client.raw, options.signal, (signal) =>
      this.#consume({ ...options, signal }),
    );
  }

  async *#consume(options: TakeOptions): AsyncGenerator<Job<Value>, void, undefined> {
    for (;;) {
      await using job = await this.take(options);
      yield job;
    }
  }

  /**
   * Gives a job that is waiting, retrying or delayed a new value, and resets its attempts. It keeps its position or its due time, unless the options name a new
   * time. False if a consumer holds it, or there is no such job.
   */
  async replace(
    job: { readonly id: string; readonly priority?: number },
    value: Input,
    options: CallSettings & Pick<AddOptions, 'delaySeconds' | 'runAt'> = {},
  ): Promise<boolean> {
    const dueMs = dueTimeOf(checked(options, 'queue.replace'), wallMs(this.#context));
    return replaceJob(
      this.#context,
      jobName(job),
      this.#encode(value),
      dueMs,
      callSettings(options),
    );
  }

  /**
   * Adds one job for each tick of a cron expression or an interval, however many replicas make this call with the same
   * name. Resolves once the store knows the schedule. After that, no failure ends it.
   *
   * @example
   * ```ts
   * await using schedule = await queue.schedule('nightly', { cron: '30 3 * * *', timeZone: 'Europe/Berlin', value: 'report' });
   * ```
   */
  async schedule(name: string, options: ScheduleOptions<Input>): Promise<Schedule> {
    const priority = checked(options, 'queue.schedule').priority ?? PRIORITY_DEFAULT;
    jobName({ id: 'any', priority });
    const target: ScheduleTarget<Input> = {
      name: this.name,
      priority,
      queuedKeys: (job) => queuedKeys(this.#context.keys, jobName(job)),
      // The jobs do not belong to the trace in which the schedule was started.
      addOperation: (value, job) => this.addOperation(value, { ...job, trace: false }),
    };
    return startSchedule(this.#context.client, target, name, options);
  }

  #encode(value: Input): Uint8Array {
    return encodePayload(this.#codec, value, `an item of queue "${this.name}"`);
  }

  #addition(value: Input, options: Omit<AddOptions, keyof CallSettings>, bind?: Bind): Addition {
    const trace = checked(options, 'queue.add').trace ?? true;
    return additionOf(this.#context, this.#encode(value), { ...options, trace }, bind);
  }
}
