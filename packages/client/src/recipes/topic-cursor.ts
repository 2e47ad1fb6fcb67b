/** One run of a durable subscription: it stores the position, and reads from the backlog what a compaction has removed from the history. */
import { mayPass } from '../calls/troubles.js';
import { patiently } from '../calls/wait.js';
import type { KeyValue } from '../data/key-value.js';
import { find, put, when, type Condition } from '../operations/operation.js';
import { restoredError } from '../watch/restored.js';
import type { RecipeClient } from './recipe-client.js';
import {
  fixedWidth,
  isDenied,
  KEYS_PER_TRANSACTION,
  nextOf,
  TopicBacklog,
  versionIn,
  type Copy,
} from './topic-backlog.js';

/** The copies of the messages between a position and a compaction. */
export interface Missed {
  /** `version` is that of the topic's key after the message, if it is known. */
  readonly copies: readonly (Copy & { readonly version: number | undefined })[];
  /** Whether every message has its copy. */
  readonly isComplete: boolean;
}

/** A subscriber deletes handled copies this long after a message, so that a burst of messages shares the requests. */
const TRIM_DELAY_MS = 1_000;
const BYTES_PER_READ = 1024 * 1024;

export class TopicCursor {
  readonly #client: RecipeClient;
  readonly #backlog: TopicBacklog;
  readonly #subscriber: string;
  readonly #key: string;
  readonly #signal: AbortSignal;
  /** The stored position. */
  #next = 0;
  #mayCount = true;
  #isTrimDue = false;
  #trimmedTo: number | undefined;

  constructor(client: RecipeClient, topic: string, subscriber: string, signal: AbortSignal) {
    this.#client = client;
    this.#backlog = new TopicBacklog(client.kv, topic);
    this.#subscriber = subscriber;
    this.#key = this.#backlog.positionKey(subscriber);
    this.#signal = signal;
  }

  /** The first revision to deliver. A new subscription is stored before its first message, starting at `fromRevision` or, with 0, now. */
  async open(fromRevision: number): Promise<number> {
    const { kv, raw } = this.#client;
    const [key, signal] = [this.#key, this.#signal];
    const attempt = async (): Promise<number> => {
      const { succeeded, revision, results } = await kv.transact(
        { if: [when.missing(key)], then: [put(key, fixedWidth(fromRevision))], else: [find(key)] },
        { signal },
      );
      const stored = succeeded ? undefined : results[0];
      if (stored !== undefined) this.#next = nextOf(stored);
      else this.#next = fromRevision > 0 ? fromRevision : revision + 1;
      return this.#next;
    };
    const first = attempt();
    // Later writes of this client, such as a `publish`, wait for the first attempt. A retry is a later write too, and must not wait for itself.
    raw.beginning(first);
    try {
      return await first;
    } catch (error) {
      if (!mayPass(error, raw)) throw error;
      return patiently(attempt, signal, raw);
    }
  }

  /**
   * Records that the message of this revision was handled. Rejects with `compacted` if a restore has removed the message: storing its revision would
   * skip the messages that the restored store publishes up to that revision.
   */
  async handled(messageRevision: number, version: number | undefined): Promise<void> {
    const { topic } = this.#backlog;
    const isPublished = when.modRevision(topic, '>', messageRevision - 1);
    const { succeeded, revision, newest } = await this.#store(messageRevision + 1, version, [
      isPublished,
    ]);
    if (succeeded) return;
    const wasTopicDeleted = newest === undefined && revision > messageRevision;
    if (!wasTopicDeleted) throw restoredError(messageRevision, revision);
    await this.moveBehind(messageRevision, version);
  }

  /** Stores the position after `revision`, regardless of the current one. `version` is that of the topic's key at that revision. */
  async moveBehind(revision: number, version: number | undefined): Promise<void> {
    await this.#store(revision + 1, version, []);
  }

  async #store(
    next: number,
    version: number | undefined,
    conditions: readonly Condition<never>[],
  ): Promise<{
    readonly succeeded: boolean;
    readonly revision: number;
    readonly newest: KeyValue | undefined;
  }> {
    const backlog = this.#backlog;
    const count =
      this.#mayCount && version !== undefined
        ? [backlog.putCount(this.#subscriber, next, version)]
        : [];
    const transaction = {
      if: conditions,
      then: [put(this.#key, fixedWidth(next)), ...count],
      else: [find(backlog.topic, { keysOnly: true })],
    } as const;
    try {
      const { succeeded, revision, results } = await this.#patiently((signal) =>
        this.#client.kv.transact(transaction, { signal }),
      );
      if (!succeeded) return { succeeded, revision, newest: results[0] };
      this.#next = next;
      if (this.#mayCount) void this.#trimSoon();
      return { succeeded, revision, newest: undefined };
    } catch (error) {
      if (count.length === 0 || !isDenied(error)) throw error;
      this.#mayCount = false;
      return this.#store(next, version, conditions);
    }
  }

  /** It never rejects: publishers delete handled copies too, so a failure only leaves them in the store for longer. */
  async #trimSoon(): Promise<void> {
    if (this.#isTrimDue) return;
    this.#isTrimDue = true;
    const signal = this.#signal;
    try {
      let next;
      do {
        await this.#client.raw.pause(TRIM_DELAY_MS, signal);
        next = this.#next;
        this.#trimmedTo = await this.#backlog.trim({ signal }, this.#trimmedTo);
      } while (next !== this.#next);
    } catch {
      // The subscription has ended, or the store cannot be reached.
    }
    this.#isTrimDue = false;
  }

  /** Lists the messages after `afterRevision` up to a compaction. `last` is the topic's key at `compactRevision`. */
  async missed(
    afterRevision: number,
    compactRevision: number,
    last: KeyValue | undefined,
  ): Promise<Missed> {
    const backlog = this.#backlog;
    let listed: readonly Copy[];
    let count: KeyValue | undefined;
    try {
      const { copies } = await this.#patiently((signal) =>
        backlog.list(afterRevision + 1, compactRevision, { signal }),
      );
      listed = copies.filter(({ isPending }) => !isPending);
      count = await this.#patiently((signal) =>
        this.#client.kv.find(backlog.countKey(this.#subscriber), { signal }),
      );
    } catch (error) {
      if (!isDenied(error)) throw error;
      listed = [];
    }
    // Deleting the topic's key restarts its version, so only the messages since its creation can be counted.
    const createRevision = last?.createRevision ?? Infinity;
    const before = createRevision > afterRevision ? 0 : versionIn(count, this.#next);
    const uncounted = listed.filter(({ revision }) => revision < createRevision).length;
    const isComplete =
      before !== undefined && before + listed.length - uncounted === (last?.version ?? 0);
    const copies = listed.map((copy, at) => ({
      ...copy,
      version: isComplete && at >= uncounted ? before + at - uncounted + 1 : undefined,
    }));
    return { copies, isComplete };
  }

  /** Yields each copy with its pair. The pair is undefined if the copy was deleted in the meantime, as after `unsubscribe`. */
  async *read<Each extends Copy>(
    copies: readonly Each[],
  ): AsyncGenerator<readonly [Each, KeyValue | undefined], void, undefined> {
    for (let at = 0; at < copies.length;) {
      let bytes = 0;
      const batch = copies
        .slice(at, at + KEYS_PER_TRANSACTION)
        .filter((copy, index) => (bytes += copy.bytes) <= BYTES_PER_READ || index === 0);
      const reads = batch.map(({ key }) => find(key));
      const { results } = await this.#patiently((signal) =>
        this.#client.kv.transact({ then: reads }, { signal }),
      );
      for (const [index, copy] of batch.entries()) {
        this.#signal.throwIfAborted();
        const kv = results[index];
        yield [copy, kv?.modRevision === copy.revision ? kv : undefined];
      }
      at += batch.length;
    }
  }

  #patiently<T>(act: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return patiently(() => act(this.#signal), this.#signal, this.#client.raw);
  }
}
