/** Parses the path and query string of a request below `/kv/` into the keys and options that it specifies. */
import { prefixEnd } from '@kv/wire';
import { RpcCode, RpcError } from '@kv/rpc';

const PREFIX = '/kv/';

export interface KeyTarget {
  readonly key: Uint8Array;
  /** The exclusive end of the key range. Empty if the request refers to `key` alone. */
  readonly rangeEnd: Uint8Array;
  readonly isPrefix: boolean;
  readonly isWatch: boolean;
  /**
   * For a read, the revision to read at. For a watch, the first revision whose events are sent. 0 means the current
   * revision.
   */
  readonly revision: bigint;
  readonly limit: bigint;
  /** The ID of the lease to attach the key to, or 0 for no lease. */
  readonly lease: bigint;
  readonly ttlSeconds: bigint;
}

const PARAMETERS = ['prefix', 'watch', 'revision', 'limit', 'lease', 'ttl'];
const INT64_MAX = 2n ** 63n - 1n;

export const badRequest = (text: string): RpcError => new RpcError(RpcCode.invalidArgument, text);

/** Parses a request's path and query string. Throws an `RpcError` that explains the problem if they are invalid. */
export function parseTarget(path: string, queryText: string): KeyTarget {
  const key = keyOf(path);
  const query = new URLSearchParams(queryText);
  for (const name of query.keys()) {
    if (PARAMETERS.includes(name)) continue;
    throw badRequest(
      `unknown parameter ${JSON.stringify(name)}: the valid ones are ${PARAMETERS.join(', ')}. A question mark in a key is written as %3F`,
    );
  }
  const isPrefix = switchIn(query, 'prefix');
  if (key.length === 0 && !isPrefix) {
    throw badRequest(
      'the key is missing: write it after /kv/, as in /kv/greeting. /kv/?prefix lists all keys',
    );
  }
  return {
    // etcd's API rejects the empty key, so a range over all keys starts at a single zero byte.
    key: key.length === 0 ? Uint8Array.of(0) : key,
    rangeEnd: isPrefix ? prefixEnd(key) : new Uint8Array(),
    isPrefix,
    isWatch: switchIn(query, 'watch'),
    revision: numberIn(query, 'revision'),
    limit: numberIn(query, 'limit'),
    lease: leaseIn(query),
    ttlSeconds: numberIn(query, 'ttl'),
  };
}

/**
 * Returns the key: everything after `/kv/`, percent-decoded but otherwise unchanged (`//` and `..` are part of the
 * key).
 */
function keyOf(path: string): Uint8Array {
  const text = path.slice(PREFIX.length);
  const broken = /%(?![0-9a-f]{2}).{0,2}/i.exec(text);
  if (broken !== null) {
    throw badRequest(`${JSON.stringify(broken[0])} in the key: a percent sign is written as %25`);
  }
  const decoded = text.replace(/%(..)/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return Buffer.from(decoded, 'latin1');
}

/**
 * Returns the value of a query parameter. Two different values are an error, because guessing which one was meant could
 * delete the wrong keys.
 */
function valueIn(query: URLSearchParams, name: string): string | null {
  if (new Set(query.getAll(name)).size > 1)
    throw badRequest(`${name} is given twice, with different values`);
  return query.get(name);
}

function switchIn(query: URLSearchParams, name: string): boolean {
  const text = valueIn(query, name);
  if (text === null || /^(false|f|0|no|off)$/i.test(text)) return false;
  if (/^(|true|t|1|yes|on)$/i.test(text)) return true;
  throw badRequest(`${name}=${text}: neither true nor false`);
}

function numberIn(query: URLSearchParams, name: string): bigint {
  const text = valueIn(query, name);
  if (text === null) return 0n;
  const value = /^\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  if (value > 0n && value <= INT64_MAX) return value;
  throw badRequest(`${name}=${text}: not a number above 0`);
}

function leaseIn(query: URLSearchParams): bigint {
  const text = valueIn(query, 'lease');
  if (text === null) return 0n;
  const id = /^[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text}`) : 0n;
  if (id > 0n && id <= INT64_MAX) return id;
  throw badRequest(`lease=${text}: not a lease ID in hexadecimal, as etcdctl shows it`);
}
