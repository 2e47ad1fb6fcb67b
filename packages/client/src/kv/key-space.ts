/** Keys and values, with the helpers that are built on their basic operations. The browser client omits them, to stay small. */
import { wrongArgument } from '../calls/arguments.js';
import { checked, warnOfOptions } from '../calls/call-options.js';
import type { RawClient } from '../calls/raw.js';
import { checkCodec, type Codec } from '../data/codec.js';
import { bytesOf, type Bytes } from '../data/data.js';
import type { Scope } from '../data/scope.js';
import { Counter } from './counter.js';
import { getMany, type GetManyOptions, type GetManyResult } from './get-many.js';
import { KvClient } from './kv.js';
import { list, type ListEntry, type ListOptions } from './list.js';

/** A `KvClient` that also reads several keys at one revision, lists folders and has atomic counters. */
export class KeySpace<Value = Uint8Array, Input = Bytes> extends KvClient<Value, Input> {
  readonly #raw: RawClient;
  readonly #scope: Scope<Value, Input>;

  /** @internal */
  constructor(raw: RawClient, scope: Scope<Value, Input>) {
    super(raw, scope);
    this.#raw = raw;
    this.#scope = scope;
  }

  /**
   * Returns a view of the keys that begin with `prefix`. The prefix is added to the keys that you pass, and removed
   * from the keys that you get.
   */
  override namespace(prefix: Bytes): KeySpace<Value, Input> {
    return new KeySpace(this.#raw, this.#scope.below(bytesOf('prefix', prefix)));
  }

  /**
   * Returns a view of the same keys whose values pass through `codec`, as in `withCodec(text)` or
   * `withCodec(json<Config>())`.
   */
  override withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): KeySpace<NewValue, NewInput> {
    return new KeySpace(this.#raw, this.#scope.with(checkCodec(codec)));
  }

  /**
   * Reads any number of keys at one revision: `const { kvs: [from, to] } = await kv.getMany(['a', 'b'])`. Up to 128 keys take one request. Like every
   * read, it is retried until its deadline.
   */
  getMany(keys: readonly Bytes[], options: GetManyOptions = {}): Promise<GetManyResult<Value>> {
    return getMany(this, this.#raw, keys, options);
  }

  /**
   * Lists the keys that begin with `prefix` like a directory: those that are equal up to the next slash become one folder. Entries come
   * in byte order, each folder before its contents. The listing reads at one revision, transfers no values, and jumps over the keys
   * below `depth`. The user must be allowed to read the whole prefix.
   *
   * @throws `KvError` with the code `compacted`, from the loop, if the revision is compacted before the end.
   * @example
   * ```ts
   * for await (const entry of client.kv.list('/app/')) console.log(entry.type, entry.keyText());
   * ```
   */
  list(prefix: Bytes = '', options: ListOptions = {}): AsyncGenerator<ListEntry, void, undefined> {
    const depth = checked(options, 'list').depth ?? 1;
    if (depth !== Infinity && !(Number.isInteger(depth) && depth > 0))
      throw wrongArgument('depth', 'a whole number above 0, or Infinity', depth);
    return list(this, bytesOf('prefix', prefix), options);
  }

  /** An atomic counter that is stored under `key` as decimal text, whatever the codec. */
  counter(key: Bytes): Counter;
  counter(key: Bytes, surplus?: unknown): Counter {
    warnOfOptions('counter', surplus);
    return new Counter(this.#raw, this.#scope, key);
  }
}
