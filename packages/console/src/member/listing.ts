/** Lists one page of a folder in the key tree, with the sizes of the folders in it. */
import {
  listTree,
  spanOfPrefix,
  type Bytes,
  type KeySource,
  type Span,
  type TreeEntry,
} from '@kv/ctl/browser';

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

export interface CountingSource extends KeySource {
  count(span: Span): Promise<number>;
}

const PAGE_KEYS = 128;

/** Lists the first `wanted` children of a prefix, starting at the key `from`. The work depends on `wanted`, and not on the number of keys. */
export async function listChildren(
  source: CountingSource,
  prefix: Bytes,
  wanted: number,
  from: Bytes = prefix,
): Promise<Listing> {
  const entries: TreeEntry[] = [];
  for await (const entry of listTree(source, prefix, { from, pageKeys: PAGE_KEYS })) {
    if (entries.push(entry) > wanted) break;
  }
  const children = await Promise.all(
    entries.slice(0, wanted).map(async ({ type, path, count }) => ({
      path,
      count: type === 'key' ? undefined : (count ?? (await source.count(spanOfPrefix(path)))),
    })),
  );
  return { children, more: entries.length > wanted };
}
