/** Finds the work queues of `@kv/client`. The store has no list of them, so they are recognized by the shape of their keys. */
import { keyAfter, spanOfPrefix, type Bytes, type Span } from '@kv/ctl/browser';

const QUEUES_MAX = 30;
const PAGE_KEYS = 500;
const PAGES_MAX = 60;
/** After this many pages without a queue, the search leaves out the rest of the folder that they share. */
const FRUITLESS_PAGES_MAX = 4;

/** Every failed job has a key below `failures/` too, and a folder `failed/` alone is more likely an application's own. */
const QUEUE_KEY =
  /^([^]+?)\/(?:(?:values|items|failures)\/\d{5}\/|ready\/\d{6}\/|(?:scheduled|retry)\/\d{16}\/\d{5}\/|schedules\/[^/]+$|idle\/[\da-f]+(?:-\d+)?$)/;
/** The further keys of these folders would only name the same queue. */
const QUEUE_FOLDER = /^[^]+?\/(?:failed|due-times|notes)\/(?=\d{5}\/)/;

export type KeyPager = (
  span: Span,
  limit: number,
) => Promise<{ readonly pairs: readonly { readonly key: Bytes }[]; readonly more: boolean }>;

export interface QueueNames {
  readonly names: readonly Bytes[];
  /** False if some keys were not looked at. */
  readonly isWhole: boolean;
}

/** Reads a bounded number of keys, however many the spans have. */
export async function findQueueNames(page: KeyPager, spans: readonly Span[]): Promise<QueueNames> {
  const names = new Set<Bytes>();
  let [pageCount, isWhole] = [0, true];
  for (const span of spans) {
    let fruitless: Bytes[] = [];
    for (
      let start: Bytes | undefined = span.start;
      start !== undefined && (span.end === undefined || start < span.end);
    ) {
      if (pageCount++ === PAGES_MAX || names.size > QUEUES_MAX) return result(names, false);
      const { pairs, more } = await page({ ...span, start }, PAGE_KEYS);
      const found = pairs.flatMap(({ key }) => QUEUE_KEY.exec(key)?.[1] ?? []);
      for (const name of found) names.add(name);
      const [first, last] = [pairs[0]?.key, pairs.at(-1)?.key];
      if (!more || first === undefined || last === undefined) break;
      fruitless = found.length > 0 ? [] : [...fruitless, first].slice(-FRUITLESS_PAGES_MAX);
      const shared =
        fruitless.length === FRUITLESS_PAGES_MAX ? sharedFolder(fruitless[0] ?? '', last) : '';
      isWhole &&= shared === '';
      const skipped = shared || partOfQueue(last);
      start = skipped === '' ? keyAfter(last) : spanOfPrefix(skipped).end;
    }
  }
  return result(names, isWhole);
}

function result(names: ReadonlySet<Bytes>, isWhole: boolean): QueueNames {
  return {
    names: [...names].sort().slice(0, QUEUES_MAX),
    isWhole: isWhole && names.size <= QUEUES_MAX,
  };
}

/** The folder, such as `<queue>/items/`, whose further keys would only name the same queue. Empty for any other key. */
function partOfQueue(key: Bytes): Bytes {
  const name = QUEUE_KEY.exec(key)?.[1];
  if (name === undefined) return QUEUE_FOLDER.exec(key)?.[0] ?? '';
  return key.slice(0, key.indexOf('/', name.length + 1) + 1);
}

function sharedFolder(a: Bytes, b: Bytes): Bytes {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  const folder = a.slice(0, a.slice(0, length).lastIndexOf('/') + 1);
  return folder === '/' ? '' : folder;
}
