/**
 * Publish and subscribe, built on the history of one key: each message is a put, and a subscription is a watch.
 *
 * Each subscriber gets the messages in order and at least once. A plain one must not fall behind a compaction. For durable
 * ones, the publisher also stores a copy of each message (`topic-backlog.ts`), which they read only after a compaction.
 * The store is not a message broker: every message is replicated to a majority. Topics suit settings, signals and invalidations, but not streams of bulk data.
 */
import { checkName } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { refuseIdempotencyKey } from '../calls/metadata.js';
import { KvError, withOutcome } from '../calls/errors.js';
import type { CallSettings } from '../calls/raw.js';
import { untilClosed } from '../calls/until-closed.js';
import { patiently } from '../calls/wait.js';
import { bytes, checkCodec, type Codec } from '../data/codec.js';
import type { Bytes } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import { del, type GetResult } from '../operations/operation.js';
import { isRestored } from '../watch/restored.js';
import type { Watch, WatchBatch } from '../watch/watch.js';
import { encodePayload, withPayload } from './payload.js';
import type { RecipeClient } from './recipe-client.js';
import { TopicBacklog } from './topic-backlog.js';
import { TopicCursor } from './topic-cursor.js';
import { TopicPublisher, type PublishOptions } from './topic-publisher.js';

/** A message that was published. */
export interface TopicMessage<Value = Uint8Array> {
  /** The message, decoded by the codec of the topic. If the codec refuses it, reading this throws `KvError` of code `codec`. */
  readonly value: Value;
  /** The position of the message. Subscribe from `revision + 1` to continue after it. */
  readonly revision: number;
  /** Returns the message as UTF-8 text. */
  text(): string;
}

/** Options of `Topic.subscribe`. */
export interface SubscribeOptions {
  /**
   * The first revision to deliver. By default the subscription starts with the next message. It rejects with `compacted` if messages since
   * then are gone.
   */
  readonly fromRevision?: number;
  /**
   * The name of a durable subscription. Its position is stored under `<topic>/subscribers/<name>`, and it continues from there, so
   * `fromRevision` applies only the first time. A message counts as handled when the next one is requested. Only one process may use a name at
   * a time, so hold a lock. The topic keeps its messages for this subscriber until `Topic.unsubscribe` removes it.
   */
  readonly subscriber?: string;
  /**
   * What happens if a compaction or a restore has removed messages. `throw`, the default, rejects with `compacted`, and
   * `skip` continues with the newest message.
   */
  readonly onGap?: 'throw' | 'skip';
  readonly signal?: AbortSignal;
}

/** A durable subscriber, as `Topic.subscribers` lists it. */
export interface TopicSubscriber {
  readonly name: string;
  /** The first revision that it has not handled. */
  readonly nextRevision: number;
  /** The number of messages that are kept for it, and their size in bytes. */
  readonly backlog: number;
  readonly backlogBytes: number;
}

/** The watch behind a subscription, and the revision up to which it has nothing to deliver. */
interface Opened {
  readonly watch: Watch<WatchBatch>;
  readonly afterRevision: number;
}

/**
 * Delivers each published message to all subscribers, in order. Create it with `client.topic`. Publishers pass values
 * of type `Input`, and subscribers get values of type `Value`.
 * Messages are kept until the store is compacted, and until every durable subscriber has handled them.
 */
export class Topic<Value = Uint8Array, Input = Bytes> {
  readonly #client: RecipeClient;
  readonly #codec: Codec<Value, Input>;
  readonly name: string;

  constructor(
    client: RecipeClient,
    name: string,
    codec: Codec<Value, Input> = bytes as Codec<Value, Input>,
  ) {
    this.#client = client;
    this.#codec = checkCodec(codec);
    this.name = checkName('the name of a topic', name);
  }

  /** The same topic with messages of another type: `client.topic('prices').withCodec(json<Price>())`. */
  withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): Topic<NewValue, NewInput> {
    return new Topic(this.#client, this.name, checkCodec(codec));
  }

  /**
   * Resolves with the revision of the message when it is stored. Rejects with `limit`, and names the subscriber, if too many
   * messages wait for a durable subscriber.
   */
  async publish(value: Input, options: PublishOptions = {}): Promise<number> {
    const encoded = encodePayload(this.#codec, value, `a message of topic "${this.name}"`);
    return new TopicPublisher(this.#client, this.name).publish(
      encoded,
      checked(options, 'publish'),
    );
  }

  /** Lists the durable subscribers in order of their names, whether they are running or not. */
  async subscribers(settings: CallSettings = {}): Promise<readonly TopicSubscriber[]> {
    const backlog = new TopicBacklog(this.#client.kv, this.name);
    const { kvs, revision } = await this.#client.kv.get(
      backlog.positions,
      checked(settings, 'read'),
    );
    const { copies } = await backlog.list(0, revision, settings);
    return backlog.positionsIn(kvs).map(({ name, next }) => {
      const waiting = copies.filter((copy) => copy.revision >= next && !copy.isPending);
      const backlogBytes = waiting.reduce((sum, { bytes }) => sum + bytes, 0);
      return { name, nextRevision: next, backlog: waiting.length, backlogBytes };
    });
  }

  /**
   * Removes a durable subscriber, and the messages that were kept only for it. Resolves with whether it existed. Stop the
   * subscriber first, because a running one stores its position again.
   */
  async unsubscribe(subscriber: string, settings: CallSettings = {}): Promise<boolean> {
    const name = checkName('subscriber', subscriber);
    refuseIdempotencyKey(checked(settings, 'write').metadata, 'this call', 'leave the key out');
    const backlog = new TopicBacklog(this.#client.kv, this.name);
    const removal = [del(backlog.positionKey(name)), del(backlog.countKey(name))];
    const { results } = await this.#client.kv.transact({ then: removal }, settings);
    await backlog.trim(settings).catch((error: unknown) => {
      throw withOutcome(error, 'unknown');
    });
    return results[0]?.deleted === 1;
  }

  /**
   * Yields the messages in order, by default those that are published from this call on. It runs until the signal
   * aborts, the loop is left or the client is closed.
   */
  subscribe(options: SubscribeOptions = {}): AsyncGenerator<TopicMessage<Value>, void, undefined> {
    const { subscriber, fromRevision = 0, onGap } = checked(options, 'subscribe');
    return untilClosed(this.#client.raw, options.signal, (signal) => {
      const cursor =
        subscriber === undefined
          ? undefined
          : new TopicCursor(this.#client, this.name, subscriber, signal);
      const opening = this.#open(cursor, fromRevision, signal);
      opening.catch(() => undefined); // The first `next` reports it.
      return this.#messages(opening, cursor, onGap === 'skip', signal);
    });
  }

  async #open(
    cursor: TopicCursor | undefined,
    fromRevision: number,
    signal: AbortSignal,
  ): Promise<Opened> {
    const next = cursor === undefined ? fromRevision : await cursor.open(fromRevision);
    if (next > 0) return this.#watchAfter(next - 1, signal);
    const watch = this.#client.kv.watch(this.name, { only: 'put', signal });
    return { watch, afterRevision: await watch.created({ timeoutMs: Infinity }) };
  }

  #watchAfter(afterRevision: number, signal: AbortSignal): Opened {
    return {
      watch: this.#client.kv.watch(this.name, { afterRevision, only: 'put', signal }),
      afterRevision,
    };
  }

  async *#messages(
    opening: Promise<Opened>,
    cursor: TopicCursor | undefined,
    skipsGaps: boolean,
    signal: AbortSignal,
  ): AsyncGenerator<TopicMessage<Value>, void, undefined> {
    let { watch, afterRevision } = await opening;
    let gap: KvError | undefined;
    for (;;) {
      try {
        if (gap !== undefined) {
          const revision = yield* this.#bridge(gap, afterRevision, cursor, skipsGaps, signal);
          if (revision === undefined) break;
          ({ watch, afterRevision } = this.#watchAfter(revision, signal));
        }
        for await (const { events } of watch) {
          for (const { kv } of events) {
            yield this.#messageOf(kv);
            afterRevision = kv.modRevision;
            await cursor?.handled(afterRevision, kv.version);
          }
        }
        return;
      } catch (error) {
        if (!(error instanceof KvError) || error.code !== 'compacted') throw error;
        gap = error;
      }
    }
    throw gapError(gap);
  }

  /**
   * Yields what is left of the messages that a compaction or a restore has removed from the history. Returns the revision after which the
   * subscription goes on, or undefined if messages may be lost and it must end.
   */
  async *#bridge(
    gap: KvError,
    afterRevision: number,
    cursor: TopicCursor | undefined,
    skipsGaps: boolean,
    signal: AbortSignal,
  ): AsyncGenerator<TopicMessage<Value>, number | undefined, undefined> {
    const { compactRevision } = gap;
    if (compactRevision !== undefined) {
      const last = await this.#lastAt(compactRevision, signal);
      // Another compaction or a restore came in between. The next watch reports it.
      if (last === 'gone') return afterRevision;
      // On a quiet topic the position of a subscriber is old, but it has missed nothing.
      if (last !== undefined && last.modRevision <= afterRevision) return compactRevision;
      if (cursor === undefined && last === undefined) return compactRevision;
      const missed = await cursor?.missed(afterRevision, compactRevision, last);
      if (cursor && missed && (missed.isComplete || (skipsGaps && missed.copies.length > 0))) {
        let delivered = afterRevision;
        for await (const [{ revision, version }, kv] of cursor.read(missed.copies)) {
          if (kv === undefined && !skipsGaps) return undefined;
          if (kv === undefined) continue;
          yield this.#messageOf(kv);
          delivered = revision;
          await cursor.handled(revision, version);
        }
        if (last !== undefined && last.modRevision > delivered) yield this.#messageOf(last);
        if (!missed.isComplete) await cursor.moveBehind(compactRevision, last?.version);
        return compactRevision;
      }
    }
    if (!skipsGaps) return undefined;
    const { kvs, revision } = await this.#read(signal);
    const [kv] = kvs;
    if (kv !== undefined && (kv.modRevision > afterRevision || isRestored(gap)))
      yield this.#messageOf(kv);
    await cursor?.moveBehind(revision, kv?.version);
    return revision;
  }

  /** The topic's key at a revision. */
  #lastAt(revision: number, signal: AbortSignal): Promise<KeyValue | undefined | 'gone'> {
    const { kv, raw } = this.#client;
    // `patiently` would repeat the read after these errors too, but this revision never becomes readable again.
    const unlessGone = (error: unknown): 'gone' => {
      if (error instanceof KvError && ['compacted', 'futureRevision'].includes(error.code))
        return 'gone';
      throw error;
    };
    return patiently(() => kv.find(this.name, { signal, revision }).catch(unlessGone), signal, raw);
  }

  #read(signal: AbortSignal): Promise<GetResult> {
    const { kv, raw } = this.#client;
    return patiently(() => kv.get(this.name, { signal }), signal, raw);
  }

  #messageOf(kv: KeyValue): TopicMessage<Value> {
    const message = { revision: kv.modRevision, text: () => kv.text() };
    const where = `topic "${this.name}" at revision ${kv.modRevision}`;
    return withPayload(message, this.#codec, kv.bytes, where);
  }
}

/** The error of the watch, with a remedy that applies to a subscription. */
function gapError(cause: KvError): KvError {
  const { grpcCode, details, methodPath, reason, compactRevision } = cause;
  return new KvError('compacted', cause.message, {
    outcome: 'definite',
    details,
    cause,
    remedy:
      'Messages may have been lost. Subscribe with `onGap: "skip"` to continue with the newest message.',
    ...(grpcCode !== undefined && { grpcCode }),
    ...(methodPath !== undefined && { methodPath }),
    ...(reason !== undefined && { reason }),
    ...(compactRevision !== undefined && { compactRevision }),
  });
}
