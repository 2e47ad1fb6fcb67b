/** Lists one level of the key tree. The store has no folders, so the listing reads keys in order and jumps over each folder that it finds. */
import { keyAfter, spanOfPrefix, type Bytes, type Span } from '@kv/ctl/browser';
import { within } from '../data/spans.js';

export interface Child {
  /** A whole key, or a prefix that ends with a slash. */
  readonly path: Bytes;
  /** The number of keys in a folder. Undefined for a key. */
  readonly count: number | undefined;
}

export interface Listing {
  readonly children: readonly Child[];
  readonly more: boolean;
}

export interface KeySource {
  readonly readable: readonly Span[];
  keys(
    span: Span,
    limit: number,
  ): Promise<{ readonly keys: readonly Bytes[]; readonly more: boolean }>;
  count(span: Span): Promise<number>;
}

const PAGE_KEYS_MIN = 32;
const PAGE_KEYS_MAX = 512;

/** Lists the first `wanted` children of a prefix, starting at the key `from`. The work depends on `wanted`, and not on the number of keys. */
export async function listChildren(
  source: KeySource,
  prefix: Bytes,
  wanted: number,
  from: Bytes = prefix,
): Promise<Listing> {
  const { end } = spanOfPrefix(prefix);
  const children: { path: Bytes; count: number | undefined }[] = [];
  /** The folders whose keys were not all read. */
  const skipped: typeof children = [];
  let start: Bytes | undefined = from;
  let limit = Math.min(PAGE_KEYS_MAX, wanted + 1);
  while (start !== undefined && children.length <= wanted) {
    const [span]: Span[] = within(source.readable, { start, end });
    if (span === undefined) break;
    const { keys, more } = await source.keys(span, limit);
    const countBefore = children.length;
    for (const key of keys) {
      const slash = key.indexOf('/', prefix.length);
      const last = children.at(-1);
      if (slash < 0) children.push({ path: key, count: undefined });
      else if (last?.count !== undefined && key.startsWith(last.path)) last.count++;
      else children.push({ path: key.slice(0, slash + 1), count: 1 });
    }
    const last = children.at(-1);
    if (!more) start = span.end;
    else if (last?.count === undefined) start = keyAfter(keys.at(-1) ?? '');
    else {
      skipped.push(last);
      start = spanOfPrefix(last.path).end;
    }
    limit = children.length - countBefore > 1 ? Math.min(PAGE_KEYS_MAX, 2 * limit) : PAGE_KEYS_MIN;
  }
  const shown = children.slice(0, wanted);
  await Promise.all(
    skipped
      .filter((folder) => shown.includes(folder))
      .map(async (folder) => (folder.count = await source.count(spanOfPrefix(folder.path)))),
  );
  return { children: shown, more: children.length > wanted };
}
