/** Lists the keys of a namespace like a directory, at one revision. */
import { fromByteString, toByteString } from '@kv/wire';
import { listTree, type KeySource, type TreeEntry } from '@kv/base/key-tree';
import { ALL_KEYS } from '@kv/wire/spans';
import { callSettings } from '../calls/call-options.js';
import type { CallSettings } from '../calls/raw.js';
import { fromKey, range } from '../data/data.js';
import { withJson } from '../data/to-json.js';
import type { ReadOptions } from '../operations/operation.js';
import type { KvClient } from './kv.js';

/** Options of `list`. `timeoutMs` applies to each request, not to the whole listing. */
export interface ListOptions extends Pick<ReadOptions, 'revision' | 'serializable'>, CallSettings {
  /** The number of levels to list. Default 1; Infinity for all. */
  readonly depth?: number;
}

/** A key or a folder that `list` has found. */
export interface ListEntry {
  readonly type: 'key' | 'folder';
  /** The whole key, or the prefix of a folder's keys, which ends with a slash. */
  readonly key: Uint8Array;
  /** The level below the listed prefix, from 1. */
  readonly depth: number;
  /** The revision at which the whole listing is read. */
  readonly revision: number;
  /** Returns `key` as UTF-8 text, with U+FFFD in place of invalid bytes. */
  keyText(): string;
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

function entryOf({ type, path, depth }: TreeEntry, revision: number): ListEntry {
  const key = fromByteString(path);
  return withJson({ type, key, depth, revision, keyText: () => utf8.decode(key) });
}

/** See `KeySpace.list`. */
export async function* list<Value, Input>(
  kv: KvClient<Value, Input>,
  prefix: Uint8Array,
  options: ListOptions,
): AsyncGenerator<ListEntry, void, undefined> {
  const read = {
    ...callSettings(options),
    serializable: options.serializable ?? false,
    keysOnly: true,
  };
  let revision = options.revision ?? 0;
  const source: KeySource = {
    readable: [ALL_KEYS],
    async keys({ start, end }, limit) {
      // No key is empty, so the first possible one is the zero byte.
      const from = fromByteString(start || '\0');
      const keys = end === undefined ? fromKey(from) : range(from, fromByteString(end));
      const page = await kv.get(keys, { ...read, revision, limit });
      if (revision === 0) revision = page.revision;
      return { keys: page.kvs.map(({ key }) => toByteString(key)), more: page.more };
    },
  };
  for await (const entry of listTree(source, toByteString(prefix), { depth: options.depth ?? 1 }))
    yield entryOf(entry, revision);
}
