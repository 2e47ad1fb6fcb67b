/** The keys of the browser client. Like a `Namespace` in Node, they can be cached below any prefix and with any codec. */
import type { RawClient } from '../calls/raw.js';
import { checkCodec, type Codec } from '../data/codec.js';
import { bytesOf, type Bytes, type KeySelector } from '../data/data.js';
import type { Scope } from '../data/scope.js';
import { KvClient } from '../kv/kv.js';
import type { Cache, CacheOptions } from './cache.js';
import { cacheOf } from './open.js';

/** A `KvClient` that also has `cache`. */
export class CacheableKeys<Value = Uint8Array, Input = Bytes> extends KvClient<Value, Input> {
  readonly #raw: RawClient;
  readonly #scope: Scope<Value, Input>;

  /** @internal */
  constructor(raw: RawClient, scope: Scope<Value, Input>) {
    super(raw, scope);
    this.#raw = raw;
    this.#scope = scope;
  }

  /** Returns a view of the keys that begin with `prefix`. See `KvClient.namespace`. */
  override namespace(prefix: Bytes): CacheableKeys<Value, Input> {
    return new CacheableKeys(this.#raw, this.#scope.below(bytesOf('prefix', prefix)));
  }

  /** Returns a view of the same keys whose values pass through `codec`. See `KvClient.withCodec`. */
  override withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): CacheableKeys<NewValue, NewInput> {
    return new CacheableKeys(this.#raw, this.#scope.with(checkCodec(codec)));
  }

  /** Creates an in-memory copy of the selected keys, which a watch keeps up to date. See `Client.cache`. */
  cache(keys: KeySelector, options: CacheOptions = {}): Cache<Value> {
    return cacheOf<Value, Input>({ kv: this }, keys, options);
  }
}
