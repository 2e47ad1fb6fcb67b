/** Barriers, which hold callers back until they are released, and double barriers, whose participants begin and end a phase together. */
import { checkName } from '../calls/arguments.js';
import { checked, checkHeldLease } from '../calls/call-options.js';
import { bytesOf, type Bytes } from '../data/data.js';
import { KvError, withOutcome } from '../calls/errors.js';
import { del, find, get, put, when } from '../operations/operation.js';
import type { CallSettings } from '../calls/raw.js';
import { patiently, WaitScope, type WaitLimits } from '../calls/wait.js';
import type { HeldLease, RecipeClient } from './recipe-client.js';
import type { QueuePosition } from './owner-key.js';
import {
  abandonQueue,
  leaveQueue,
  joinQueue,
  lost,
  stillThere,
  untilChanged,
} from './queue-position.js';

/** A barrier is held while its key exists. The layout is that of etcd's Go client (client/v3/experimental/recipes/barrier.go). */
export class Barrier {
  readonly #client: RecipeClient;
  readonly key: Bytes;

  constructor(client: RecipeClient, key: Bytes) {
    this.#client = client;
    if (bytesOf('key', key).length === 0)
      throw new TypeError('the key of a barrier must not be empty');
    this.key = key;
  }

  /**
   * Holds the barrier, and resolves with false if it was already held. With a `lease`, the barrier is released when
   * that lease ends.
   */
  async hold(settings: CallSettings & { readonly lease?: HeldLease } = {}): Promise<boolean> {
    const { lease, ...call } = checked(settings, 'barrier.hold');
    const operation = put(this.key, '', lease === undefined ? {} : { lease });
    const { succeeded } = await this.#client.kv.transact(
      { if: [when.missing(this.key)], then: [operation] },
      call,
    );
    return succeeded;
  }

  /** Releases the barrier for all waiting callers. */
  async release(settings: CallSettings = {}): Promise<void> {
    await this.#client.kv.delete(this.key, checked(settings, 'write'));
  }

  /** Waits until the barrier is not held. There is no time limit by default. */
  async wait(limits: WaitLimits = {}): Promise<void> {
    const { timeoutMs = Infinity } = checked(limits, 'wait');
    const { clock } = this.#client.raw;
    const what = (): string => 'the barrier was not opened';
    using scope = new WaitScope(clock, timeoutMs, what, limits.signal);
    const { signal } = scope;
    const isOpen = async (): Promise<boolean> => {
      const { kvs, revision } = await this.#client.kv.get(this.key, { signal, keysOnly: true });
      if (kvs.length === 0) return true;
      const options = { afterRevision: revision, only: 'delete', signal } as const;
      await untilChanged(this.#client, this.key, options);
      return false;
    };
    while (!(await patiently(isOpen, signal, this.#client.raw)));
  }
}

/**
 * A barrier for a fixed number of participants: `enter` waits until all have entered, and `leave` until all have left. A participant that
 * dies leaves when its lease expires. The layout is that of etcd's Go client (client/v3/experimental/recipes/double_barrier.go), so Go
 * programs can take part.
 */
export class DoubleBarrier {
  readonly #client: RecipeClient;
  readonly name: string;
  readonly count: number;
  readonly #lease: HeldLease;
  #position: QueuePosition | undefined;

  /** Each barrier object is one participant, who leaves when `lease` ends. */
  constructor(client: RecipeClient, name: string, count: number, lease: HeldLease) {
    if (!Number.isSafeInteger(count) || count < 1) {
      throw new TypeError(`count must be a whole number above 0, is ${count}`);
    }
    this.#client = client;
    checkHeldLease('lease', lease);
    this.name = checkName('the name of a barrier', name);
    this.count = count;
    this.#lease = lease;
  }

  /** Waits until `count` participants have entered, by default without a time limit. Rejects with `limit` if that many were there already. */
  async enter(limits: WaitLimits = {}): Promise<void> {
    using scope = this.#scope(limits, 'has not begun');
    const { signal } = scope;
    const waiters = `${this.name}/waiters`;
    const attempt = { client: this.#client, lease: this.#lease, ownsLease: false, signal };
    const position = this.#position ?? (await joinQueue(attempt, waiters, ''));
    this.#position = position;
    const start = { isSent: false };
    try {
      while (
        !(await patiently(() => this.#await(position, start, signal), signal, this.#client.raw))
      );
    } catch (error) {
      this.#position = undefined;
      await abandonQueue(this.#client, position);
      throw start.isSent ? withOutcome(error, 'unknown') : error;
    }
  }

  /**
   * True when all have entered; false when events may have been missed and it has to be called again. Sets `start.isSent` before it sends the
   * write that lets all participants begin.
   */
  async #await(
    position: QueuePosition,
    start: { isSent: boolean },
    signal: AbortSignal,
  ): Promise<boolean> {
    const newest = {
      keysOnly: true,
      limit: 1,
      sortBy: 'createRevision',
      order: 'descending',
    } as const;
    const state = await this.#client.kv.transact(
      { if: [stillThere(position)], then: [get(this.#waiters, newest), find(this.#readyKey)] },
      { signal },
    );
    if (!state.succeeded) throw lost(`the place ${position.key}`);
    const [{ kvs, count }, ready] = state.results;
    let last = count === this.count ? kvs[0] : undefined;
    // Only if too many have entered does it take all their keys to find the last participant.
    if (count > this.count) {
      const first = {
        ...newest,
        limit: this.count,
        order: 'ascending',
        revision: state.revision,
        signal,
      } as const;
      last = (await this.#client.kv.get(this.#waiters, first)).kvs.at(-1);
    }
    if (last !== undefined && last.createRevision < position.createRevision) {
      const message = `barrier "${this.name}" has its ${this.count} participants already`;
      throw new KvError('limit', message, { outcome: 'definite' });
    }
    if (last?.createRevision === position.createRevision) {
      // Without the condition, a put that is applied late would start the next round before its participants have entered.
      const transaction = { if: [stillThere(position)], then: [put(this.#readyKey, '')] };
      start.isSent = true;
      if ((await this.#client.kv.transact(transaction, { signal })).succeeded) return true;
      throw lost(`the place ${position.key}`);
    }
    // The last participant puts the key after we have entered.
    if (ready !== undefined && ready.modRevision > position.createRevision) return true;
    const options = { afterRevision: state.revision, only: 'put', signal } as const;
    return untilChanged(this.#client, this.#readyKey, options);
  }

  /** Waits until all have left; no limit by default. After an error, this participant may have left all the same. */
  async leave(limits: WaitLimits = {}): Promise<void> {
    const position = this.#position;
    if (position === undefined) return;
    using scope = this.#scope(limits, 'has not ended');
    await this.#leave(position, scope.signal).catch((error: unknown) => {
      throw withOutcome(error, 'unknown');
    });
  }

  async #leave(position: QueuePosition, signal: AbortSignal): Promise<void> {
    await leaveQueue(this.#client, position, signal);
    this.#position = undefined;
    let round = 0;
    // The barrier is not empty before any one participant has left, so it is enough to watch one. That is the newest and the oldest in turn,
    // because participants tend to leave in the order of their arrival, or in reverse.
    const isEmpty = async (): Promise<boolean> => {
      const order = round++ % 2 === 0 ? 'descending' : 'ascending';
      const state = await this.#client.kv.transact(
        {
          if: [when.createRevision(this.#waiters, '=', 0)],
          then: [del(this.#readyKey)],
          else: [get(this.#waiters, { keysOnly: true, limit: 1, sortBy: 'createRevision', order })],
        },
        { signal },
      );
      if (state.succeeded) return true;
      const options = { afterRevision: state.revision, only: 'delete', signal } as const;
      await untilChanged(this.#client, state.results[0].kvs[0]?.key ?? this.#waiters, options);
      return false;
    };
    while (!(await patiently(isEmpty, signal, this.#client.raw)));
  }

  get #waiters(): { readonly prefix: string } {
    return { prefix: `${this.name}/waiters/` };
  }

  get #readyKey(): string {
    return `${this.name}/ready`;
  }

  #scope(limits: WaitLimits, what: string): WaitScope {
    const { timeoutMs = Infinity, signal } = checked(limits, 'write');
    const { clock } = this.#client.raw;
    const text = (): string => `barrier "${this.name}" ${what}`;
    return new WaitScope(clock, timeoutMs, text, signal, this.#lease.signal);
  }
}
