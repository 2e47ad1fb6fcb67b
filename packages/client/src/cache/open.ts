/** Creates a cache for a client or a namespace. */
import { isBytes } from '@kv/wire';
import { checked } from '../calls/call-options.js';
import { rangeOf, type KeySelector } from '../data/data.js';
import type { KvClient } from '../kv/kv.js';
import { Cache, type CacheOptions } from './cache.js';
import { cacheSource } from './source.js';

/** The part of a client that a cache uses. `kv` may be a namespace, and may have a codec. */
export interface CacheClient<Value, Input> {
  readonly kv: KvClient<Value, Input>;
}

/**
 * Creates an in-memory copy of the selected keys, which a watch keeps up to date. `Client.cache` is the shorter form.
 */
export function cacheOf<Value, Input>(
  client: CacheClient<Value, Input>,
  keys: KeySelector,
  options: CacheOptions = {},
): Cache<Value> {
  rangeOf(keys);
  checked(options, 'cache', keys);
  return new Cache(cacheSource(client.kv, keys), nameOf(keys), options);
}

/** Describes the selected keys for error messages. */
function nameOf(keys: KeySelector): string {
  const text = (bytes: string | Uint8Array): string =>
    JSON.stringify(typeof bytes === 'string' ? bytes : new TextDecoder().decode(bytes));
  if (typeof keys === 'string' || isBytes(keys)) return `key ${text(keys)}`;
  if ('prefix' in keys) return `prefix ${text(keys.prefix)}`;
  return 'from' in keys ? `keys from ${text(keys.from)}` : 'all keys';
}
