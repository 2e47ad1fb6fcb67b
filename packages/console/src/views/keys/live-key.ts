/** Keeps one key up to date on the screen. */
import type { Bytes } from '@kv/ctl/browser';
import { useState } from 'preact/hooks';
import { toBytes } from '../../data/bytes.js';
import { pause } from '../../data/clock.js';
import { spanOfKey } from '../../data/spans.js';
import { readPage, type Stored } from '../../member/reads.js';
import { useCell, useGrants, useSession, useTask, type Query } from '../../ui/hooks.js';
import { isDenied } from '../../member/problems.js';

/** However often the key is written, it is read at most this often. */
const INTERVAL_MS = 300;
const RETRY_MS = 2000;

/** The watch only signals a change and is then closed, so that a key which is written all the time cannot flood the page. */
export function useLiveKey(key: Bytes): Query<Stored | undefined> {
  const session = useSession();
  const [query, setQuery] = useState<Query<Stored | undefined>>({
    result: undefined,
    error: undefined,
  });
  useTask(
    async (signal) => {
      const show: typeof setQuery = (next) => {
        if (!signal.aborted) setQuery(next);
      };
      while (!signal.aborted) {
        try {
          const { pairs, revision } = await readPage(session, spanOfKey(key), {}, signal);
          show({ result: { value: pairs[0] }, error: undefined });
          await pause(INTERVAL_MS, signal);
          const watch = session.client.watch(toBytes(key), {
            afterRevision: Number(revision),
            onCompacted: 'relist',
            signal,
          });
          await watch.next().finally(() => watch.close());
        } catch (error) {
          show(({ result }) => ({ result: isDenied(error) ? undefined : result, error }));
          // Only a change of the roles can lift a refusal, and that starts this task again.
          if (isDenied(error)) return;
          await pause(RETRY_MS, signal);
        }
      }
    },
    [key, useGrants(), useCell(session.epoch)],
  );
  return query;
}
