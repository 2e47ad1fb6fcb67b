/** A lock, permit, leadership or job while it is held, with what makes that safe: a fencing token, guarded writes, and a signal of its loss. */
import { callSettings, checked } from '../calls/call-options.js';
import type { KvError } from '../calls/errors.js';
import { inOwnContext } from '../calls/own-context.js';
import type { Codec } from '../data/codec.js';
import { bytesOf, type Bytes } from '../data/data.js';
import { KvClient, type PutOptions } from '../kv/kv.js';
import { bound } from '../operations/binding.js';
import { checkTransaction } from '../operations/kv-wire.js';
import {
  put,
  type Condition,
  type Operations,
  type PutResult,
  type Transaction,
  type TransactionResult,
} from '../operations/operation.js';
import type { CallSettings } from '../calls/raw.js';
import type { QueuePosition } from './owner-key.js';
import { abandonQueue, leaveQueue, lost, stillThere, watchForLoss } from './queue-position.js';
import type { RecipeClient } from './recipe-client.js';

/** The guarded writes of a lock, a permit, a leadership or a job, through a codec. See `Held.withCodec`. */
export interface GuardedWrites<Value, Input = Value> {
  /** Like `Held.put`. */
  put(key: Bytes, value: Input, options?: PutOptions): Promise<PutResult<Value>>;
  /** Like `Held.transact`. */
  transact<
    const Then extends Operations<Input> = readonly [],
    const Else extends Operations<Input> = readonly [],
  >(
    transaction: Transaction<Input, Then, Else>,
    settings?: CallSettings,
  ): Promise<TransactionResult<Then, Else, Value>>;
}

/**
 * Ownership of a lock, a permit, a leadership or a job. Ownership can be lost at any time, so use `signal` to stop
 * work, `put`, `transact` or `guard` to protect writes to the store, and `token` to protect other systems.
 */
export class Held implements AsyncDisposable {
  readonly #client: RecipeClient;
  readonly #position: QueuePosition;
  /** The first is `#position`. Only a set of locks has more, and they all have one lease. */
  readonly #positions: readonly QueuePosition[];
  /** Whether the lease belongs to this object alone, and is revoked when it is released. */
  readonly #ownsLease: boolean;
  /** The signal and its reason are made only for a caller that asks for them, because a worker runs thousands of jobs a second. */
  #loss: AbortController | undefined;
  #abortReason: (() => unknown) | undefined;
  /** Whether this was lost or released. */
  #isOver = false;
  #watching: AbortController | undefined;
  #released: Promise<void> | undefined;

  /** @internal Without `isWatched`, the caller reports a loss through `lose`. */
  constructor(
    client: RecipeClient,
    position: QueuePosition | readonly [QueuePosition, ...QueuePosition[]],
    ownsLease: boolean,
    isWatched = true,
  ) {
    this.#client = client;
    this.#position = 'key' in position ? position : position[0];
    this.#positions = 'key' in position ? [position] : position;
    this.#ownsLease = ownsLease;
    if (isWatched) this.watch();
  }

  /** @internal Makes the signal report the loss of the lease or the key. */
  watch(): void {
    const watching = (this.#watching = new AbortController());
    const { signal } = this.#position.lease;
    const onLeaseLost = (): void => {
      this.lose(signal.reason);
    };
    signal.addEventListener('abort', onLeaseLost, { once: true });
    watching.signal.addEventListener('abort', () => {
      signal.removeEventListener('abort', onLeaseLost);
    });
    if (signal.aborted) onLeaseLost();
    for (const position of this.#positions) void this.#watchKey(position, watching.signal);
  }

  /** @internal */
  get isReleased(): boolean {
    return this.#released !== undefined;
  }

  /** @internal Aborts the signal with this reason, before a release. */
  interrupt(reason: unknown): void {
    this.#abort(() => reason);
  }

  /** The key that represents this owner in the store, relative to the namespace. */
  get key(): string {
    return this.#position.key;
  }

  /**
   * The fencing token, which rises from owner to owner. Pass it to every system that must ignore a former owner, and let that system refuse a
   * token below the largest that it has seen.
   */
  get token(): number {
    return this.#position.createRevision;
  }

  /**
   * Aborts when ownership is lost, because the key was deleted or the lease could not be renewed, and when it is
   * released. The lease counts as lost by this machine's monotonic clock, before the server expires it. A process that
   * was paused learns of the loss when it reads `isHeld` or this property. It may be paused again between that check
   * and its next action, so only guarded writes and tokens are safe.
   */
  get signal(): AbortSignal {
    // Reading the lease's signal makes it check the clock, and report a loss synchronously.
    const { signal } = (this.#loss ??= new AbortController());
    if (this.#abortReason !== undefined && !signal.aborted) this.#loss.abort(this.#abortReason());
    if (!signal.aborted && this.#position.lease.signal.aborted) {
      this.lose(this.#position.lease.signal.reason);
      // A caller that reads the signal in order to add a listener would miss that abort event, so it is dispatched once
      // more in a microtask.
      void Promise.resolve().then(() => signal.dispatchEvent(new Event('abort')));
    }
    return signal;
  }

  /** False once this has been released or is known to be lost. See `signal` for what that guarantees. */
  get isHeld(): boolean {
    const { signal } = this.#position.lease;
    if (!this.#isOver && signal.aborted) this.lose(signal.reason);
    return !this.#isOver;
  }

  /** A condition for your own transactions, in any namespace. It is true exactly as long as this is held. */
  get guard(): Condition<never> {
    return bound(stillThere(this.#position), { prefix: KvClient.prefixOf(this.#client.kv) });
  }

  /** @internal `guard`, and the conditions for the further locks of a set. */
  get guards(): Condition<never>[] {
    const binding = { prefix: KvClient.prefixOf(this.#client.kv) };
    return [
      this.guard,
      ...this.#positions.slice(1).map((each) => bound(stillThere(each), binding)),
    ];
  }

  /**
   * A put that is applied only while this is held. Otherwise it rejects with `lost`, and nothing is written. Rejects with `TypeError` for a
   * key inside the recipe's own wait queue.
   */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<PutResult> {
    return this.#put(this.#client.kv, key, value, options);
  }

  async #put<Value, Input>(
    kv: KvClient<Value, Input>,
    key: Bytes,
    value: Input,
    options: PutOptions,
  ): Promise<PutResult<Value>> {
    const text = new TextDecoder().decode(bytesOf('key', key));
    for (const { key: own } of this.#positions) {
      const line = own.slice(0, own.lastIndexOf('/') + 1);
      if (!text.startsWith(line) || text === own) continue;
      throw new TypeError(
        `cannot put "${text}": keys below "${line}" are reserved for the recipe of that name. Use another key, or another name for the recipe, such as "locks/${line.slice(0, -1)}"`,
      );
    }
    return KvClient.withExpiry(kv, key, value, checked(options, 'put'), async (taken, own) => {
      const { results } = await this.#guarded(kv, [put(key, taken, own)], callSettings(own));
      return results[0];
    });
  }

  /**
   * A transaction that is applied only while this is held. Otherwise it rejects with `lost`, and nothing is written. The result says which
   * branch was taken.
   */
  transact<const Then extends Operations, const Else extends Operations>(
    transaction: Transaction<Bytes, Then, Else>,
    settings: CallSettings = {},
  ): Promise<TransactionResult<Then, Else>> {
    return this.#transact(this.#client.kv, transaction, settings);
  }

  /**
   * Returns `put` and `transact` for values of a codec. They are guarded in the same way.
   *
   * @example
   * ```ts
   * await lock.withCodec(json(Report)).put('report', { pages: 3 });
   * ```
   */
  withCodec<Value, Input = Value>(codec: Codec<Value, Input>): GuardedWrites<Value, Input> {
    const kv = this.#client.kv.withCodec(codec);
    return {
      put: (key, value, options = {}) => this.#put(kv, key, value, options),
      transact: (transaction, settings = {}) => this.#transact(kv, transaction, settings),
    };
  }

  async #transact<
    Value,
    Input,
    const Then extends Operations<Input>,
    const Else extends Operations<Input>,
  >(
    kv: KvClient<Value, Input>,
    transaction: Transaction<Input, Then, Else>,
    settings: CallSettings,
  ): Promise<TransactionResult<Then, Else, Value>> {
    checkTransaction(transaction);
    const { revision, results } = await this.#guarded(
      kv,
      [{ type: 'txn', ...transaction }],
      settings,
    );
    return { ...results[0], revision };
  }

  async #guarded<Value, Input, const Then extends Operations<Input>>(
    kv: KvClient<Value, Input>,
    then: Then,
    settings: CallSettings,
  ): Promise<TransactionResult<Then, readonly [], Value> & { readonly succeeded: true }> {
    const answer = await kv.transact({ if: this.guards, then }, settings);
    if (answer.succeeded) return answer;
    const error = this.notHeldError();
    this.lose(error);
    throw error;
  }

  /**
   * Passes ownership to the next waiting caller. If the store cannot be reached, an own lease is no longer renewed, and ownership ends when it
   * expires. With a shared lease, this waits until the store can be reached or the lease is lost. It is idempotent, and can be called again
   * after a failure.
   */
  release(): Promise<void> {
    this.#released ??= this.#giveUp().catch((error: unknown) => {
      this.#released = undefined;
      throw error;
    });
    return this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** @internal The error for a guarded write that was refused. */
  protected notHeldError(): KvError {
    return this.#released === undefined ? lost(this.#title()) : this.releasedError();
  }

  /** @internal */
  protected releasedError(): KvError {
    return lost(`${this.#title()}, which was released,`);
  }

  #title(): string {
    const keys = this.#positions.map(({ key }) => key);
    return keys.length === 1 ? this.key : `the set of ${keys.join(', ')}`;
  }

  /** Stops watching the key. Call it before deleting the key on purpose. */
  protected stopWatching(): void {
    this.#watching?.abort();
  }

  /** Is called by `release`, before the signal aborts. */
  protected beforeRelease?(): Promise<void>;

  async #giveUp(): Promise<void> {
    const preparing = this.beforeRelease?.();
    this.#end(() => this.releasedError());
    if (preparing !== undefined) await preparing;
    await this.leave();
  }

  /** @internal Removes this owner from the store. */
  protected async leave(): Promise<void> {
    const { lease } = this.#position;
    if (this.#ownsLease) await lease.close();
    else await Promise.all(this.#positions.map((position) => this.#deleteKey(position)));
  }

  /** Keeps trying to delete the key for as long as the lease lives, because other callers are waiting for it. */
  async #deleteKey(position: QueuePosition): Promise<void> {
    const { signal } = position.lease;
    try {
      // If the lease is lost, the key is gone or soon will be.
      if (signal.aborted) await abandonQueue(this.#client, position);
      else await leaveQueue(this.#client, position, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  #watchKey({ key, createRevision }: QueuePosition, signal: AbortSignal): Promise<void> {
    return watchForLoss(this.#client, key, createRevision, signal, async () => {
      const { kvs, revision } = await this.#client.kv.get(key, { signal, keysOnly: true });
      if (kvs[0]?.createRevision !== createRevision) this.lose(undefined);
      return revision;
    });
  }

  /** @internal */
  lose(cause: unknown): void {
    this.#end(() => lost(this.#title(), cause));
    // The other keys of a set may still exist, so they stay reserved until the release.
    if (this.#positions.length === 1) this.#position.unreserve?.();
  }

  #end(reason: () => unknown): void {
    this.#isOver = true;
    this.stopWatching();
    this.#abort(reason);
  }

  #abort(reason: () => unknown): void {
    if (this.#abortReason !== undefined) return;
    this.#abortReason = reason;
    // One lost lease aborts the signals of many jobs, whose listeners must not share a context.
    if (this.#loss !== undefined) inOwnContext(() => this.#loss?.abort(reason()));
  }
}
