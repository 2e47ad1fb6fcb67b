/** Keeps one key up to date on the screen. */
import { spanOfKey, type Bytes } from '@kv/ctl/browser';
import { useState } from 'preact/hooks';
import { pause } from '../../data/clock.js';
import { readPage, type Stored } from '../../member/reads.js';
import { useCell, useGrants, useSession, useTask, type Query } from '../../ui/hooks.js';
import { isDenied } from '../../member/problems.js';

const CHECK_MS = 300;
const RETRY_MS = 2000;

/**
 * The key is checked whenever the session's heartbeat reports a new revision. Unlike a watch, that cannot flood the page, needs no WebSocket,
 * and cannot fail without the page saying so.
 */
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
          let seen = session.status.value.revision;
          const [pair] = (await readPage(session, spanOfKey(key), {}, signal)).pairs;
          show({ result: { value: pair }, error: undefined });
          for (let latest = pair; latest?.modRevision === pair?.modRevision;) {
            await pause(CHECK_MS, signal);
            signal.throwIfAborted();
            if (session.status.value.revision === seen) continue;
            seen = session.status.value.revision;
            [latest] = (await readPage(session, spanOfKey(key), { keysOnly: true }, signal)).pairs;
          }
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
