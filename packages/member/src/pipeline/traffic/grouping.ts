/** Decides which row of `kvctl top` a key or a range of keys belongs to. */
import { keyFromBytes, type Key, type KeyRange } from '@kv/mvcc';
import type { KeyGrouping } from '@kv/proto/top';
import { RpcCode, RpcError } from '@kv/rpc';

const PREFIX_BYTES_MAX = 256;
/** Longer names are cut, so that a table's memory does not depend on the size of keys. */
const NAME_BYTES_MAX = 512;
const DEFAULT_DEPTH = 2;
const SLASH = 0x2f;

export interface Grouping {
  readonly prefix: Key;
  readonly depth: number;
  /** The separator's byte. */
  readonly separator: number;
  readonly byKey: boolean;
}

export const DEFAULT_GROUPING: Grouping = {
  prefix: '' as Key,
  depth: DEFAULT_DEPTH,
  separator: SLASH,
  byKey: false,
};

export function invalidArgument(problem: string): RpcError {
  return new RpcError(RpcCode.invalidArgument, `etcdserver: ${problem}`);
}

export function groupingOf(given: KeyGrouping | undefined): Grouping | RpcError {
  if (given === undefined) return DEFAULT_GROUPING;
  if (given.prefix.length > PREFIX_BYTES_MAX) {
    return invalidArgument(`the prefix must not be longer than ${PREFIX_BYTES_MAX} bytes`);
  }
  if (given.depth < 0n) return invalidArgument('the depth must not be negative');
  if (given.separator.length > 1) return invalidArgument('the separator must be one byte');
  return {
    prefix: keyFromBytes(given.prefix),
    depth: Number(given.depth) || DEFAULT_DEPTH,
    separator: given.separator[0] ?? SLASH,
    byKey: given.byKey,
  };
}

/** Returns the first key of the range. The name of the range's row is a prefix of it. */
export function startOf(range: KeyRange): string {
  if (range.type === 'single') return range.key;
  return range.type === 'all' ? '' : range.start;
}

/** Returns the length of the prefix that all keys of the range share. */
export function sharedLength(range: KeyRange): number {
  if (range.type === 'single') return range.key.length;
  if (range.type !== 'range') return 0;
  const { start, end } = range;
  const lengthMax = Math.min(start.length, end.length, NAME_BYTES_MAX);
  let length = 0;
  while (length < lengthMax && start.charCodeAt(length) === end.charCodeAt(length)) length++;
  // A range that ends at `/a0` and starts at `/a/` or later holds only keys with the prefix `/a/`.
  const endsPrefix =
    end.length === length + 1 && end.charCodeAt(length) === start.charCodeAt(length) + 1;
  return endsPrefix ? length + 1 : length;
}

/**
 * Takes the keys that share the first `shared` bytes of `key`, and returns how many bytes of `key` name their row. Returns -1 if not all
 * of them have the grouping's prefix.
 */
export function rowLength(grouping: Grouping, key: string, shared: number): number {
  const { prefix, separator } = grouping;
  if (shared < prefix.length || !key.startsWith(prefix)) return -1;
  const end = Math.min(shared, NAME_BYTES_MAX);
  if (grouping.byKey) return end;
  let length = prefix.length;
  for (let at = length, left = grouping.depth; at < end && left > 0; at++) {
    if (key.charCodeAt(at) !== separator) continue;
    length = at + 1;
    if (at > prefix.length) left--;
  }
  return length;
}
