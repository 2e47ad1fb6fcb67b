/** An item of a work queue while a consumer works on it, and what happens to it when the consumer does not finish. */
import { isUnknown, KvError } from '../calls/errors.js';
import type { CallSettings } from '../calls/raw.js';
import { del, put, type Operations } from '../operations/operation.js';
import { bytes, type Codec } from '../data/codec.js';
import type { KeyValue } from '../data/key-value.js';
import { Held } from './held.js';
import type { QueuePosition } from './owner-key.js';
import { withPayload } from './payload.js';
import { parseJobName, QueueKeys } from './queue-keys.js';
import type { RecipeClient } from './recipe-client.js';

const RETRY_DELAY_SECONDS_MAX = 300;

/** Which attempt at an item a job is, and what follows if it fails. */
interface JobAttempt {
  readonly keys: QueueKeys;
  readonly count: number;
  readonly attemptsMax: number;
  readonly retryDelaySeconds: number;
}

/** For a job that is constructed as in version 0.2, without an attempt: it is neither delayed nor set aside. */
function firstAttempt(item: KeyValue): JobAttempt {
  const [name = ''] = item.keyText().split('/items/');
  return { keys: new QueueKeys(name), count: 1, attemptsMax: Infinity, retryDelaySeconds: 0 };
}

/** An item that is being worked on. Unless it is `done`, `release` (or `await using`) counts as a failed attempt and returns it to the queue. */
export class Job<Value = Uint8Array> extends Held {
  readonly #client: RecipeClient;
  readonly #attempt: JobAttempt;
  readonly #name: string;
  readonly #stored: Uint8Array;
  #isDone = false;
  /** Whether a `done` has failed that may have been applied. */
  #mayBeDone = false;
  #reason = 'the job was released without `done`';
  /** The item, decoded by the codec of the queue. If the codec refuses it, reading this throws `KvError` of code `codec`. */
  declare readonly value: Value;
  /** The revision at which the item was added. */
  readonly revision: number;
  /** The `id` with which the item was added, or the one that it was given. */
  readonly id: string;
  /** How often the item has been taken, this time included. */
  readonly attempt: number;

  /** @internal */
  constructor(
    client: RecipeClient,
    item: KeyValue,
    claim: QueuePosition,
    ownsLease: boolean,
    attempt: JobAttempt = firstAttempt(item),
    codec: Codec<Value, never> = bytes as Codec<Value, never>,
  ) {
    super(client, claim, ownsLease);
    this.#client = client;
    this.#attempt = attempt;
    this.#stored = item.bytes;
    this.#name = attempt.keys.jobOf('items', item);
    this.revision = item.createRevision;
    this.id = parseJobName(this.#name).id;
    this.attempt = attempt.count;
    withPayload(this, codec, this.#stored, `job "${this.id}"`);
  }

  /** The item as text. */
  text(): string {
    return new TextDecoder().decode(this.#stored);
  }

  /**
   * Removes the item from the queue. Rejects with `lost` when another consumer may have it by now. The outcome of that error is
   * `unknown` if an earlier call, which failed, may have removed the item.
   */
  async done(settings: CallSettings = {}): Promise<void> {
    const { keys } = this.#attempt;
    const then = [
      del(keys.key('items', this.#name)),
      del(keys.key('attempts', this.#name)),
      del(this.key),
    ];
    this.stopWatching();
    const { succeeded } = await this.#client.kv
      .transact({ if: [this.guard], then }, settings)
      .catch((error: unknown) => {
        this.#mayBeDone ||= isUnknown(error) || settings.signal?.aborted === true;
        throw error;
      });
    if (!succeeded)
      throw this.#mayBeDone && !this.#isDone ? this.#undecidedError() : this.notHeldError();
    this.#isDone = true;
    await this.release();
  }

  /**
   * Like `release`, with a reason: a text or an error. If this was the last attempt, `Queue.failed` shows the reason, cut to 1,000 characters.
   */
  fail(reason: unknown): Promise<void> {
    this.#reason = String(reason);
    return this.release();
  }

  #undecidedError(): KvError {
    const message = `job "${this.id}" is no longer held; an earlier \`done\` that failed may have removed it`;
    return new KvError('lost', message, { outcome: 'unknown' });
  }

  /** @internal */
  protected override releasedError(): KvError {
    const [state, remedy] = this.#isDone
      ? ['is already done', 'Call `done` once, after the last write of the job.']
      : [
          'was released before it was done',
          'Await the work inside the loop: `consume` releases a job when the next iteration begins. To run jobs concurrently, run several loops.',
        ];
    const message = `job "${this.id}" ${state}, and is no longer held`;
    return new KvError('lost', message, { outcome: 'definite', remedy });
  }

  /** Sets the item aside or delays its retry. If that fails, the item is retried at once, or set aside by the next consumer. */
  protected override async beforeRelease(): Promise<void> {
    if (this.#isDone) return;
    const { keys, count, attemptsMax, retryDelaySeconds } = this.#attempt;
    if (count >= attemptsMax) {
      const failure = {
        atMs: this.#client.raw.clock.wallMs?.() ?? Date.now(),
        reason: this.#reason,
      };
      const isSetAside = await this.#unclaim(
        keys.setAside(this.#name, this.#stored, failure),
      ).catch(() => false);
      if (isSetAside) return;
    }
    // The first retry is immediate: a consumer that shuts down hands its item to the next one.
    if (count === 1 || retryDelaySeconds === 0) return;
    const longest = Math.max(retryDelaySeconds, RETRY_DELAY_SECONDS_MAX);
    const lease = await this.#client.lease.grant(
      Math.min(longest, retryDelaySeconds * 2 ** (count - 2)),
    );
    const isDelayed = await this.#unclaim([put(keys.key('delays', this.#name), '', { lease })]);
    if (!isDelayed) await this.#client.lease.revoke(lease.id);
  }

  async #unclaim(operations: Operations): Promise<boolean> {
    const then = [...operations, del(this.key)];
    return (await this.#client.kv.transact({ if: [this.guard], then })).succeeded;
  }
}
