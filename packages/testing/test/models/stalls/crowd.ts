/** A client with thousands of calls and hundreds of new watches, which take seconds to pass a slow link. */
import { KvError, type Client } from '@kv/client';

export const CALL_COUNT = 2_000;
export const WATCH_COUNT = 300;
/** A third of this limits each attempt, which is less than the last call spends behind the others. */
const TIMEOUT_MS = 6_000;

/** Resolves with the errors when every call has ended, and every watch has been created and closed. */
export async function crowd(client: Client): Promise<readonly string[]> {
  const watches = Array.from({ length: WATCH_COUNT }, (_, n) =>
    client.watch(`crowd/${n}`, { startRevision: 1 }),
  );
  const calls = Array.from({ length: CALL_COUNT }, (_, n) =>
    client.kv.get(`crowd/${n}`, { timeoutMs: TIMEOUT_MS }),
  );
  const results = await Promise.allSettled([...calls, ...watches.map((watch) => watch.created())]);
  await Promise.all(watches.map((watch) => watch.close()));
  return results.flatMap((result) => {
    if (result.status === 'fulfilled') return [];
    return result.reason instanceof KvError ? result.reason.code : String(result.reason);
  });
}
