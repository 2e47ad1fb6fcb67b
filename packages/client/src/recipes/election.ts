/** Elections: candidates join a wait queue, the first is the leader, and any client can observe who that is. */
import { checkName } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { bytes, checkCodec, type Codec } from '../data/codec.js';
import { bytesOf, type Bytes } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import type { CallSettings } from '../calls/raw.js';
import { untilClosed } from '../calls/until-closed.js';
import { patiently, type WaitLimits } from '../calls/wait.js';
import { Held } from './held.js';
import { namingHolder } from './holder.js';
import { underLease, type LeaseOptions } from './lease-scope.js';
import type { QueuePosition } from './owner-key.js';
import { encodePayload, withPayload } from './payload.js';
import { readWaiters, untilChanged, waitInLine } from './queue-position.js';
import type { RecipeClient } from './recipe-client.js';

/** Options of `Election.campaign`. `timeoutMs` limits the wait to be elected, and defaults to Infinity. */
export interface CampaignOptions extends LeaseOptions, WaitLimits {}

/** The current leader of an election. `JSON.stringify` writes a value of bytes as text. */
export interface Leader<Value = Uint8Array> {
  readonly key: string;
  /** The leader's fencing token. */
  readonly token: number;
  /** The value that the leader has proclaimed. If the election's codec refuses it, reading this throws `KvError` with the code `codec`. */
  readonly value: Value;
  /** The revision at which it proclaimed that value. */
  readonly revision: number;
}

/** The leadership of an election. `resign`, `release` or `await using` gives it up. */
export class Leadership<Input = Bytes> extends Held {
  readonly #lease: QueuePosition['lease'];
  readonly #encode: (value: unknown) => Uint8Array;

  /** @internal */
  constructor(
    client: RecipeClient,
    position: QueuePosition,
    ownsLease: boolean,
    encode: (value: Input) => Uint8Array = (value) => bytesOf('value', value),
  ) {
    super(client, position, ownsLease);
    this.#encode = encode as (value: unknown) => Uint8Array;
    this.#lease = position.lease;
  }

  /** Publishes a new value to all observers. Rejects with `lost` if another candidate may be the leader by now. */
  async proclaim(value: Input, settings: CallSettings = {}): Promise<void> {
    await this.put(this.key, this.#encode(value), {
      ...checked(settings, 'write'),
      lease: this.#lease,
    });
  }

  /** Gives up the leadership. It is the same as `release`. */
  resign(): Promise<void> {
    return this.release();
  }
}

/**
 * An election, in which the candidates become the leader one after another, in order of arrival. Create it with
 * `client.election`.
 *
 * @example
 * ```ts
 * await using leadership = await client.election('scheduler').campaign('host-1');
 * await work(leadership.signal);
 * ```
 */
export class Election<Value = Uint8Array, Input = Bytes> {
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
    this.name = checkName('the name of an election', name);
  }

  /** The same election with values of another type: `client.election('primary').withCodec(json<Address>())`. */
  withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): Election<NewValue, NewInput> {
    return new Election(this.#client, this.name, checkCodec(codec));
  }

  /**
   * Waits until this candidate is the leader, and publishes `value` to the observers. There is no time limit by
   * default.
   *
   * @throws `KvError` with the code `deadline` after `timeoutMs`, or the signal's reason. With the option `lease`, it
   * also rejects if that lease is lost.
   */
  async campaign(value: Input, options: CampaignOptions = {}): Promise<Leadership<Input>> {
    return this.#campaign(this.#encode(value), checked(options, 'acquire'));
  }

  async #campaign(encoded: Uint8Array, options: CampaignOptions): Promise<Leadership<Input>> {
    const what = `election "${this.name}" was not won`;
    const waiting = underLease(this.#client, options, what, async (attempt) => {
      const position = await waitInLine(attempt, this.name, encoded);
      return new Leadership<Input>(this.#client, position, attempt.ownsLease, (next) =>
        this.#encode(next),
      );
    });
    return namingHolder(this.#client, { name: this.name, folders: [''] }, options, waiting);
  }

  #encode(value: Input): Uint8Array {
    return encodePayload(this.#codec, value, `a candidate of election "${this.name}"`);
  }

  /**
   * Campaigns, yields the leadership, and campaigns again when the body of the loop has finished. The body should work until the `signal` of
   * its term aborts. Leaving the loop resigns, and closing the client ends the loop.
   */
  terms(
    value: Input,
    options: CampaignOptions = {},
  ): AsyncGenerator<Leadership<Input>, void, undefined> {
    const encoded = this.#encode(value);
    checked(options, 'acquire');
    return untilClosed(this.#client.raw, options.signal, (signal) =>
      this.#terms(encoded, { ...options, signal }),
    );
  }

  async *#terms(
    encoded: Uint8Array,
    options: CampaignOptions,
  ): AsyncGenerator<Leadership<Input>, void, undefined> {
    for (;;) {
      await using term = await this.#campaign(encoded, options);
      yield term;
    }
  }

  /** The current leader, or undefined if there is none. */
  async leader(settings: CallSettings = {}): Promise<Leader<Value> | undefined> {
    const { leader } = await this.#look(checked(settings, 'read'));
    return leader && leaderOf(leader, this.#codec);
  }

  /**
   * Yields the leader, and yields again whenever the leader or its value changes; undefined while there is no leader. It runs until the signal
   * aborts or the loop is left.
   */
  observe(
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Leader<Value> | undefined, void, undefined> {
    checked(options, 'stream');
    return untilClosed(this.#client.raw, options.signal, (signal) => this.#observe(signal));
  }

  async *#observe(signal: AbortSignal): AsyncGenerator<Leader<Value> | undefined, void, undefined> {
    let told: KeyValue | undefined | null = null;
    for (;;) {
      const { leader, revision } = await patiently(
        () => this.#look({ signal }),
        signal,
        this.#client.raw,
      );
      if (told === null || !isSameLeader(told, leader))
        yield leader && leaderOf(leader, this.#codec);
      told = leader;
      await patiently(() => this.#untilChange(leader, revision, signal), signal, this.#client.raw);
    }
  }

  async #look(settings: CallSettings): Promise<{ leader: KeyValue | undefined; revision: number }> {
    const { waiters, revision } = await readWaiters(this.#client, this.name, 1, settings);
    return { leader: waiters[0], revision };
  }

  /** Waits until the leader's key changes or, without a leader, until a candidate joins. */
  async #untilChange(
    leader: KeyValue | undefined,
    afterRevision: number,
    signal: AbortSignal,
  ): Promise<void> {
    const keys = leader?.key ?? { prefix: `${this.name}/` };
    await untilChanged(this.#client, keys, { afterRevision, signal });
  }
}

/**
 * The revision alone does not identify the leader's value, because a restored store gives that revision to another
 * write.
 */
function isSameLeader(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const isSameWrite = a.keyText() === b.keyText() && a.modRevision === b.modRevision;
  return isSameWrite && Buffer.compare(a.bytes, b.bytes) === 0;
}

function leaderOf<Value>(kv: KeyValue, codec: Codec<Value, never>): Leader<Value> {
  const fields = { key: kv.keyText(), token: kv.createRevision, revision: kv.modRevision };
  return withPayload(fields, codec, kv.bytes, `leader "${fields.key}"`);
}
