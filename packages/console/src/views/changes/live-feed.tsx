/** The newest revisions of a prefix, as they are written. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { nowMs, pause, repeat } from '../../data/clock.js';
import { Feed } from '../../member/feed.js';
import type { Listed } from '../../member/listed.js';
import type { Revision } from '../../member/revisions.js';
import { Button } from '../../ui/controls.js';
import { useCell, useGrants, useSession, useTask, type Query } from '../../ui/hooks.js';
import { RevisionList } from './revision-list.js';

const RENDER_MS = 250;
const RETRY_MS = 2000;

/** While `isHeld` is set, the feed goes on but the screen keeps what it shows. */
function useFeed(
  prefix: Bytes,
  isHeld: { readonly current: boolean },
): Query<Listed<Revision>> & { readonly isLive: boolean } {
  const session = useSession();
  const [result, setResult] = useState<{ readonly value: Listed<Revision> }>();
  const [error, setError] = useState<unknown>();
  const [isLive, setLive] = useState(false);
  const [staleSinceMs, setStaleSinceMs] = useState<number>();
  useTask(
    async (signal) => {
      setResult(undefined);
      let liveAtMs: number | undefined;
      while (!signal.aborted) {
        const feed = new Feed();
        const failed = new AbortController();
        const running = AbortSignal.any([signal, failed.signal]);
        let version = -1;
        const render = (): Promise<void> => {
          const isWanted = feed.version !== version && (version < 0 || !isHeld.current);
          const value = isWanted ? feed.listed : undefined;
          if (value !== undefined) {
            version = feed.version;
            setResult({ value });
          }
          // After a failure, the screen has the list of the feed before this one until this one is known.
          const isCurrent = feed.isLive && version >= 0;
          if (isCurrent) {
            liveAtMs = nowMs();
            setError(undefined);
          }
          setLive(isCurrent);
          setStaleSinceMs(isCurrent ? undefined : liveAtMs);
          return Promise.resolve();
        };
        void repeat(render, RENDER_MS, running);
        try {
          await feed.follow(session, prefix, running);
          return;
        } catch (failure) {
          if (running.aborted) return;
          failed.abort();
          setError(failure);
          setStaleSinceMs(liveAtMs);
          await pause(RETRY_MS, signal);
        }
      }
    },
    [prefix, useGrants()],
  );
  // A member without a leader accepts watches, but may not learn of the changes.
  const isCurrent = useCell(session.staleSinceMs) === undefined;
  return { result, error, staleSinceMs, isLive: isLive && isCurrent && error === undefined };
}

export function LiveFeed({ prefix }: { readonly prefix: Bytes }): JSX.Element {
  const [pausedAtMs, setPausedAtMs] = useState<number>();
  const [isUndoing, setUndoing] = useState(false);
  const isPaused = pausedAtMs !== undefined;
  const isHeld = useRef(false);
  isHeld.current = isPaused || isUndoing;
  const { isLive, ...query } = useFeed(prefix, isHeld);
  const isPartial = query.result?.value.gaps.some(({ type }) => type === 'forbidden') === true;
  return (
    <>
      <div class="toolbar">
        <p class="live">
          <span class={`dot ${isPaused || !isLive ? 'unknown' : isPartial ? 'warning' : 'ok'}`} />
          <strong>
            {isPaused
              ? 'Paused'
              : !isLive
                ? 'Not live'
                : isPartial
                  ? 'Live changes, in part'
                  : 'Live changes'}
          </strong>
        </p>
        <Button
          icon={isPaused ? 'play' : 'pause'}
          onClick={() => {
            setPausedAtMs(isPaused ? undefined : nowMs());
          }}
        >
          {isPaused ? 'Resume' : 'Pause'}
        </Button>
      </div>
      <RevisionList
        query={{ ...query, staleSinceMs: query.staleSinceMs ?? pausedAtMs }}
        prefix={prefix}
        onUndoing={setUndoing}
      />
    </>
  );
}
