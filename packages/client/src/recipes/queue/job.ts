/** An item of a work queue while a consumer works on it, and the ways in which the attempt can end. */
import { checkList } from '../../calls/arguments.js';
import { callSettings, checked } from '../../calls/call-options.js';
import { isUnknown, KvError } from '../../calls/errors.js';
import type { CallSettings } from '../../calls/raw.js';
import { atMost, GIVE_UP_MS_MAX } from '../../calls/wait.js';
import type { Codec } from '../../data/codec.js';
import { KvClient } from '../../kv/kv.js';
import { withSubject } from '../../operations/amended.js';
import { bound } from '../../operations/binding.js';
import type { Condition, NestedOperation, Operations } from '../../operations/operation.js';
import { Held } from '../held.js';
import { withPayload } from '../payload.js';
import { lost } from '../queue-position.js';
import type { HeldLease } from '../recipe-client.js';
import type { Consumer } from './consumer.js';
import { fullName, wallMs } from './context.js';
import { abandoned, endingStep, givenBack, leaving, stillHeld } from './ending.js';
import type { Claimed, Outcome } from './ending.js';
import { parseJobName } from './keys.js';
import { reasonText } from './reason.js';
import { attemptsMaxOf, retryDelayMs } from './retries.js';
import { dueTimeOf, type Timing } from './timing.js';

/** Options of `Job.done`. */
export interface DoneOptions extends CallSettings {
  /** Operations that are applied together with the completion or not at all, such as `put(…)` and `queue.addOperation(…)`. */
  readonly writes?: Operations;
}

/** Options of `Job.retry`. Without a time, the consumer's `retryDelaySeconds` applies. */
export interface RetryOptions extends Timing {
  /** What `Queue.failed` shows if this was the last attempt. */
  readonly reason?: unknown;
}

/** An item that is being worked on. Unless it is `done`, `release` (or `await using`) counts as a failed attempt and returns it to the queue. */
export class Job<Value = Uint8Array> extends Held {
  readonly #consumer: Consumer;
  readonly #claimed: Claimed;
  readonly #lease: HeldLease;
  readonly #kind: 'worker' | 'ownLease' | 'sharedLease';
  #outcome: Outcome | undefined;
  #onLost: (() => void) | undefined;
  #isDone = false;
  /** Whether a `done` has failed that may have been applied. */
  #mayBeDone = false;
  #finishing: Promise<unknown> | undefined;
  /** Why the last `done` with writes has failed, or why a `retry` or `postpone` was refused. */
  #refused: { readonly error: unknown } | undefined;
  /** Whether the handler has asked if it still holds the job. */
  #isObserved = false;
  /** The item, decoded by the codec of the queue. If the codec refuses it, reading this throws `KvError` of code `codec`. */
  declare readonly value: Value;
  /** The revision at which the item entered the queue. */
  readonly revision: number;
  /** The `id` with which the item was added, or the one that it was given. */
  readonly id: string;
  /** How often the item has been taken, this time included. */
  readonly attempt: number;
  /** The `priority` with which the item was added. */
  readonly priority: number;
  /** The producer's trace context, such as `{ traceparent: '00-…' }`, if its client has hooks that supply one. */
  readonly traceContext: Readonly<Record<string, string>> | undefined;

  /** @internal */
  constructor(
    consumer: Consumer,
    claimed: Claimed,
    lease: HeldLease,
    kind: 'worker' | 'ownLease' | 'sharedLease',
    codec: Codec<Value, never>,
  ) {
    const { key, revision } = claimed.batch;
    super(consumer.context.client, { key, lease, createRevision: revision }, false, false);
    this.#consumer = consumer;
    this.#claimed = claimed;
    this.#lease = lease;
    this.#kind = kind;
    this.revision = claimed.createRevision;
    ({ id: this.id, priority: this.priority } = parseJobName(claimed.job));
    this.traceContext = claimed.trace;
    this.attempt = claimed.attempts + 1;
    withPayload(this, codec, claimed.value, `job "${this.id}"`);
  }

  /** The item as text. */
  text(): string {
    return new TextDecoder().decode(this.#claimed.value);
  }

  /** Aborts when another consumer may have the job, when it is released, and at a worker's time limits. */
  override get signal(): AbortSignal {
    this.#isObserved = true;
    return super.signal;
  }

  /** False once the job has been released or is known to be lost. */
  override get isHeld(): boolean {
    this.#isObserved = true;
    return super.isHeld;
  }

  /** A condition for your own transactions, in any namespace. It is true until the attempt ends, or another consumer takes the job back. */
  override get guard(): Condition<never> {
    const prefix = KvClient.prefixOf(this.#consumer.context.client.kv);
    return bound(stillHeld(this.#claimed), { prefix });
  }

  /**
   * Removes the item from the queue, together with `writes`. Rejects with `lost` if another consumer has taken it back. The outcome of that error is
   * `unknown` if an earlier call, which failed, may have removed the item. If a call with `writes` fails and is the handler's last, the attempt fails even if the handler returns.
   */
  async done(options: DoneOptions = {}): Promise<void> {
    const writes = checkList('writes', checked(options, 'job.done').writes ?? []);
    if (this.isReleased) throw this.notHeldError();
    const finishing = this.#finish(writes, callSettings(options));
    this.#refused = undefined;
    this.#finishing = finishing.catch((error: unknown) => {
      if (writes.length > 0) this.#refused = { error };
    });
    await finishing;
    await this.release();
  }

  /** @internal The transaction of `done`. */
  completion(writes: Operations = []): NestedOperation {
    const [{ context }, claimed] = [this.#consumer, this.#claimed];
    const subject = `${fullName(context)}/${claimed.job}`;
    const removal = leaving(context.keys, claimed).map((each) => withSubject(each, subject));
    return endingStep(claimed.batch, [{ if: [stillHeld(claimed)], then: [...removal, ...writes] }]);
  }

  async #finish(writes: Operations, settings: CallSettings): Promise<void> {
    const [consumer, claimed] = [this.#consumer, this.#claimed];
    const { context } = consumer;
    if (this.#kind !== 'worker') consumer.stopWatching();
    const isClosing = claimed.batch.open.size === 1;
    const { succeeded } = await context.client.kv
      .transact(this.completion(writes), settings)
      .catch((error: unknown) => {
        this.#mayBeDone ||= isUnknown(error) || settings.signal?.aborted === true;
        throw error;
      });
    consumer.ended(claimed, isClosing && succeeded);
    if (!succeeded)
      throw this.#mayBeDone && !this.#isDone ? this.#undecidedError() : this.notHeldError();
    this.#isDone = true;
  }

  /**
   * Like `release`, with a reason: a text, an error or any other object. If this was the last attempt, `Queue.failed` shows the reason, cut to 1,000 characters.
   */
  fail(reason: unknown): Promise<void> {
    return this.#end(() => this.#failure(reason));
  }

  /** Fails this attempt, and chooses the time of the next one. If this was the last attempt, the job is set aside. */
  async retry(options: RetryOptions = {}): Promise<void> {
    const dueMs = this.#dueTime(options, 'job.retry');
    return this.#end(() => this.#failure(options.reason ?? 'the handler asked for a retry', dueMs));
  }

  /** Returns the job to the queue until the given time, without counting this attempt. */
  async postpone(options: Timing): Promise<void> {
    const dueMs = this.#dueTime(options, 'job.postpone') ?? 0;
    // Even without a delay, the job goes behind the others, or it would be the next one again.
    const [attempts, laterMs] = [this.#claimed.attempts, Math.max(0, Math.ceil(dueMs))];
    return this.#end(() => ({ type: 'returned', attempts, crashes: 0, dueMs: laterMs }));
  }

  /** A handler that catches the error of a wrong time and returns must not thereby complete its job. */
  #dueTime(options: Timing, kind: 'job.retry' | 'job.postpone'): number | undefined {
    try {
      const dueMs = dueTimeOf(checked(options, kind), wallMs(this.#consumer.context));
      if (dueMs !== undefined || kind === 'job.retry') return dueMs;
      throw new TypeError('postpone needs `delaySeconds` or `runAt`');
    } catch (error) {
      this.#refused = { error };
      throw error;
    }
  }

  /** Fails the job for good, however many attempts it has left. `Queue.failed` lists it with the reason. */
  setAside(reason: unknown): Promise<void> {
    return this.#end(() => ({ type: 'failed', reason: reasonText(reason) }));
  }

  /** @internal Aborts the signal, and returns the item to the queue without counting this attempt. */
  giveBack(reason: unknown): Promise<void> {
    this.interrupt(reason);
    return this.#end(() => givenBack(this.#claimed));
  }

  /**
   * @internal Ends the attempt of a handler that has returned. If the job is lost by now, the completion is still sent, because it takes effect only if
   * no other consumer has the job. But a handler that could see the loss may have returned early, so its job runs again. So does a job whose `done` with
   * writes has failed, because this completion would remove the job without them.
   */
  complete(onError: (error: unknown) => void): void {
    const finishing = this.#finishing;
    this.#finishing = undefined;
    if (finishing !== undefined) return void finishing.then(this.complete.bind(this, onError));
    if (this.isReleased) return;
    const onLost = (): void => {
      onError(lost(`job "${this.id}"`, this.#lease.signal.reason));
    };
    if (this.#wasInterrupted()) onLost();
    else if (this.#refused !== undefined) {
      this.#outcome = this.#failure(this.#refused.error);
      onError(this.#refused.error);
    } else {
      this.#outcome = { type: 'done' };
      if (!this.#mayBeDone) this.#onLost = onLost;
    }
    void this.release();
  }

  #wasInterrupted(): boolean {
    return this.#isObserved && !super.isHeld;
  }

  #end(outcome: () => Outcome): Promise<void> {
    if (!this.isReleased) this.#outcome = outcome();
    return this.release();
  }

  #failure(reason: unknown, chosenMs?: number): Outcome {
    const { options, context } = this.#consumer;
    if (this.#wasInterrupted()) return abandoned(this.#claimed);
    const attempts = this.attempt;
    if (attempts + 1 > attemptsMaxOf(options))
      return { type: 'failed', reason: reasonText(reason) };
    const nowMs = wallMs(context);
    const dueMs =
      chosenMs ?? nowMs + retryDelayMs(options, attempts, reason, context.client.raw.random());
    const timing = dueMs > nowMs && { dueMs: Math.ceil(dueMs) };
    return { type: 'returned', attempts, crashes: 0, ...timing };
  }

  /** An attempt that has no other outcome has failed. */
  protected override beforeRelease(): Promise<void> {
    if (!this.#isDone) this.#outcome ??= this.#failure('the job was released without `done`');
    return Promise.resolve();
  }

  /** @internal */
  protected override async leave(): Promise<void> {
    const [consumer, claimed, outcome] = [this.#consumer, this.#claimed, this.#outcome];
    if (this.#kind !== 'worker') consumer.stopWatching();
    const stored = new Promise<void>((resolve) => {
      if (outcome === undefined || !claimed.batch.open.has(claimed)) resolve();
      else
        consumer.end(claimed, outcome, (wasHeld) => {
          if (!wasHeld) this.#onLost?.();
          resolve();
        });
    });
    if (this.#kind === 'worker' || (this.#kind === 'sharedLease' && !this.#lease.signal.aborted))
      return stored;
    // If the store does not respond, the end of the lease returns the job.
    if (!this.#isDone) await atMost(GIVE_UP_MS_MAX, stored, consumer.context.client.raw);
    if (this.#kind === 'ownLease') await this.#lease.close();
  }

  #undecidedError(): KvError {
    const message = `job "${this.id}" is no longer held; an earlier \`done\` that failed may have removed it`;
    return new KvError('lost', message, { outcome: 'unknown' });
  }

  /** @internal */
  protected override releasedError(): KvError {
    const [state, remedy] =
      this.#isDone || this.#outcome?.type === 'done'
        ? ['is already done', 'Call `done` once, after the last write of the job.']
        : [
            'was released before it was done',
            this.#kind === 'worker'
              ? 'Stop the work when `job.signal` aborts. A worker releases a job when its attempt fails, and at the time limits of `work` and `close`.'
              : 'Await the work inside the loop: `consume` releases a job when the next iteration begins. To run jobs concurrently, use `queue.work`.',
          ];
    const message = `job "${this.id}" ${state}, and is no longer held`;
    return new KvError('lost', message, { outcome: 'definite', remedy });
  }
}
