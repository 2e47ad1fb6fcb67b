/** Finds the work queues of `@kv/client`. The store has no list of them, so the client recognizes their keys among all others. */
import { queueNameOf } from '@kv/client/browser-admin';
import { keyAfter, spanOfPrefix, within, type Bytes, type Span } from '@kv/ctl/browser';
import { gapIf, type Listed } from './listed.js';

const QUEUES_MAX = 30;
const PAGE_KEYS = 500;
const REQUESTS_MAX = 60;
/** After this many pages without a queue, the search puts off the rest of the folder that they share. */
const FRUITLESS_PAGES_MAX = 4;

export interface QueueSource {
  page(
    span: Span,
    limit: number,
  ): Promise<{ readonly pairs: readonly { readonly key: Bytes }[]; readonly more: boolean }>;
  /** Whether the keys below a name are those of a queue, and do not merely look so. */
  isQueue(name: Bytes): Promise<boolean>;
}

/** Makes a number of requests that is bounded by `effort`, however many keys the spans have. */
export async function findQueueNames(
  source: QueueSource,
  spans: readonly Span[],
  effort: number,
): Promise<Listed<Bytes>> {
  const verdicts = new Map<Bytes, boolean>();
  const names: Bytes[] = [];
  let requests = 0;
  const isSpent = (): boolean =>
    requests++ >= effort * REQUESTS_MAX || names.length >= effort * QUEUES_MAX;
  const result = (isCutOff: boolean): Listed<Bytes> => ({
    items: names.sort(),
    gaps: gapIf(
      isCutOff,
      'cutOff',
      'Not all keys were searched. The beginning of a name narrows the search.',
    ),
  });
  const open = spans.map((span) => ({ span, mayWait: true }));
  // The loop also visits the spans that it appends.
  for (const { span, mayWait } of open) {
    let fruitless: Bytes[] = [];
    for (
      let start: Bytes | undefined = span.start;
      start !== undefined && (span.end === undefined || start < span.end);
    ) {
      if (isSpent()) return result(true);
      const { pairs, more } = await source.page({ ...span, start }, PAGE_KEYS);
      const known = names.length;
      for (const name of pairs.map(({ key }) => queueNameOf(key))) {
        if (name === undefined || verdicts.has(name)) continue;
        if (isSpent()) return result(true);
        verdicts.set(name, await source.isQueue(name));
        if (verdicts.get(name) === true) names.push(name);
      }
      const [first, last] = [pairs[0]?.key, pairs.at(-1)?.key];
      if (!more || first === undefined || last === undefined) break;
      fruitless = names.length > known ? [] : [...fruitless, first].slice(-FRUITLESS_PAGES_MAX);
      const name = queueNameOf(last);
      if (name !== undefined && verdicts.get(name) === true) {
        // The further keys of this folder of a queue would only name the same queue.
        start = spanOfPrefix(last.slice(0, last.indexOf('/', name.length + 1) + 1)).end;
        continue;
      }
      start = keyAfter(last);
      const shared =
        mayWait && fruitless.length === FRUITLESS_PAGES_MAX
          ? sharedFolder(fruitless[0] ?? '', last)
          : '';
      if (shared === '') continue;
      const rest: Span = { start, end: spanOfPrefix(shared).end };
      open.push(...within([rest], span).map((each) => ({ span: each, mayWait: false })));
      start = rest.end;
    }
  }
  return result(false);
}

function sharedFolder(a: Bytes, b: Bytes): Bytes {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  const folder = a.slice(0, a.slice(0, length).lastIndexOf('/') + 1);
  return folder === '/' ? '' : folder;
}
