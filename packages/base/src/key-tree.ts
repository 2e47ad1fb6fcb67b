/**
 * Lists keys as a tree, for the client, kvctl and the console. The store has no folders, so the listing reads keys in order and jumps over
 * each folder that it does not open. Keys are strings with one character per byte.
 */
import { keyAfter, spanOfPrefix, within, type Span } from '@kv/wire/spans';

export interface KeySource {
  /** The keys that may be requested. A member refuses a whole range if the user may not read one key of it. */
  readonly readable: readonly Span[];
  /** Reads the first keys of a span. The source chooses the revision. */
  keys(
    span: Span,
    limit: number,
  ): Promise<{ readonly keys: readonly string[]; readonly more: boolean }>;
}

export interface TreeOptions {
  /** The number of levels to list. Default 1. */
  readonly depth?: number;
  /** The key at which the listing starts. Default: the prefix. */
  readonly from?: string;
  /** The number of keys in the first page. Later pages have between a quarter and four times as many. Default 1,024. */
  readonly pageKeys?: number;
}

export interface TreeEntry {
  readonly type: 'key' | 'folder';
  /** A whole key, or the prefix of a folder's keys, which ends with a slash. */
  readonly path: string;
  /** The level below the prefix, from 1. */
  readonly depth: number;
  /** The number of keys in a folder of the last level, unless the listing has jumped over some of them. */
  count?: number;
}

/** Yields the entries in byte order, each folder before its contents. The number of requests depends on the entries, not on the keys below them. */
export async function* listTree(
  source: KeySource,
  prefix: string,
  { depth = 1, from = prefix, pageKeys = 1024 }: TreeOptions = {},
): AsyncGenerator<TreeEntry, void, undefined> {
  const { end } = spanOfPrefix(prefix);
  const isClosedFolder = (entry: TreeEntry): boolean =>
    entry.type === 'folder' && entry.depth === depth;
  // The newest entry is held back, because further keys may add to its count.
  let last: TreeEntry | undefined;
  let start: string | undefined = from;
  let limit = pageKeys;
  while (start !== undefined) {
    const [span]: Span[] = within(source.readable, { start, end });
    if (span === undefined) break;
    const { keys, more } = await source.keys(span, limit);
    let entryCount = 0;
    for (const key of keys) {
      for (const entry of entriesOf(key, prefix, depth, last?.path ?? '')) {
        if (last !== undefined) yield last;
        last = entry;
        entryCount++;
      }
      if (last !== undefined && isClosedFolder(last)) last.count = (last.count ?? 0) + 1;
    }
    if (!more || last === undefined) start = span.end;
    else if (last.type === 'key') start = keyAfter(last.path);
    else {
      delete last.count;
      start = spanOfPrefix(last.path).end;
    }
    // Large pages save requests among keys and small folders, but are wasted on large folders.
    limit = entryCount > 1 ? Math.min(4 * pageKeys, 2 * limit) : Math.ceil(pageKeys / 4);
  }
  if (last !== undefined) yield last;
}

/** Yields what a key adds to the listing: the folders that it does not share with the previous path, and itself unless it lies too deep. */
function* entriesOf(
  key: string,
  prefix: string,
  depthMax: number,
  previous: string,
): Generator<TreeEntry> {
  let path = prefix;
  for (let depth = 1; depth <= depthMax; depth++) {
    const slash = key.indexOf('/', path.length);
    if (slash < 0) {
      yield { type: 'key', path: key, depth };
      return;
    }
    path = key.slice(0, slash + 1);
    if (!previous.startsWith(path)) yield { type: 'folder', path, depth };
  }
}
