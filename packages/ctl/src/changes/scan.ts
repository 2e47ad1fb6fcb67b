/** Reads a span of keys at fixed revisions, one page at a time. */
import { keyAfter, type Bytes, type Pair, type Span, type Store } from './store.js';

const PAGE_KEYS_FIRST = 32;
const PAGE_KEYS_MAX = 4096;
const PAGE_BYTES = 4 * 1024 * 1024;

/** Yields the pairs in key order. Range limits only the number of keys, so each page is sized by the bytes of the one before. */
export async function* scan(
  store: Pick<Store, 'page'>,
  span: Span,
  revision: bigint,
  keysOnly = false,
): AsyncGenerator<Pair, undefined> {
  let { start } = span;
  let limit = PAGE_KEYS_FIRST;
  for (;;) {
    const { pairs, more } = await store.page({ start, end: span.end }, revision, limit, keysOnly);
    yield* pairs;
    const last = pairs.at(-1);
    if (!more || last === undefined) return;
    start = keyAfter(last.key);
    const bytes = pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    const fitting = Math.ceil((pairs.length * PAGE_BYTES) / bytes);
    limit = Math.min(PAGE_KEYS_MAX, 2 * limit, fitting);
  }
}

/** Yields, in order, each key that exists at one of the revisions, with its pair at each of them. */
export async function* scanTogether(
  store: Store,
  span: Span,
  revisions: readonly bigint[],
  keysOnly = false,
): AsyncGenerator<readonly [key: Bytes, ...pairs: (Pair | undefined)[]], undefined> {
  const cursors = [];
  for (const revision of revisions) {
    const pairs = scan(store, span, revision, keysOnly);
    cursors.push({ pairs, head: (await pairs.next()).value });
  }
  for (;;) {
    let key: Bytes | undefined;
    for (const { head } of cursors) {
      if (head !== undefined && (key === undefined || head.key < key)) key = head.key;
    }
    if (key === undefined) return;
    const found: (Pair | undefined)[] = [];
    for (const cursor of cursors) {
      const hasKey = cursor.head?.key === key;
      found.push(hasKey ? cursor.head : undefined);
      if (hasKey) cursor.head = (await cursor.pairs.next()).value;
    }
    yield [key, ...found];
  }
}
