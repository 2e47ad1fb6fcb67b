/** Limits the number of requests that one view has in flight. */

/** The client has five connections for reads. Fewer requests at a time leave some for the rest of the page. */
const REQUESTS_AT_A_TIME = 3;

/** Like `Promise.all` over a `map`, with only a few requests at a time. */
export async function inTurns<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (let from = 0; from < items.length; from += REQUESTS_AT_A_TIME) {
    results.push(...(await Promise.all(items.slice(from, from + REQUESTS_AT_A_TIME).map(work))));
  }
  return results;
}
