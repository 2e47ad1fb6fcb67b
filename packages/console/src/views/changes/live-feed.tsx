/** The newest revisions of a prefix, as they are written. */
import { contains, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { pause, repeat } from '../../data/clock.js';
import { counted, countText } from '../../data/format.js';
import { Feed, FIRST_REVISIONS, type KeyChange, type Revision } from '../../member/feed.js';
import type { Undo } from '../../member/undo.js';
import { Key } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { useCell, useGrants, useSession, useTask } from '../../ui/hooks.js';
import { Badge, Empty, Loading, Problem, type Tone } from '../../ui/notices.js';
import { historyHref } from '../../ui/route.js';
import { UndoDialog } from './undo-dialog.js';

const RENDER_MS = 250;
const RETRY_MS = 2000;

const CHANGE_TONES: Readonly<Record<KeyChange['type'], Tone>> = {
  created: 'ok',
  changed: 'info',
  deleted: 'critical',
};

interface Shown {
  readonly revisions: readonly Revision[];
  readonly hasSkipped: boolean;
}

/** While `isHeld` is set, the feed goes on but the screen keeps what it shows. */
function useFeed(
  prefix: Bytes,
  isHeld: { readonly current: boolean },
): { shown: Shown | undefined; error: unknown; isLive: boolean } {
  const session = useSession();
  const [shown, setShown] = useState<Shown>();
  const [error, setError] = useState<unknown>();
  const [isLive, setLive] = useState(false);
  useTask(
    async (signal) => {
      setShown(undefined);
      while (!signal.aborted) {
        const feed = new Feed();
        const failed = new AbortController();
        const running = AbortSignal.any([signal, failed.signal]);
        let version = -1;
        const render = (): Promise<void> => {
          setLive(feed.isLive);
          if (feed.isLive) setError(undefined);
          if (feed.isKnown && feed.version !== version && (version < 0 || !isHeld.current)) {
            version = feed.version;
            setShown({ revisions: feed.revisions, hasSkipped: feed.hasSkipped });
          }
          return Promise.resolve();
        };
        void repeat(render, RENDER_MS, running);
        try {
          await feed.follow(session, prefix, running);
          return;
        } catch (failure) {
          if (!running.aborted) setError(failure);
          failed.abort();
          await pause(RETRY_MS, signal);
        }
      }
    },
    [prefix, useGrants()],
  );
  // A member without a leader accepts watches, but may not learn of the changes.
  const { hasLeader } = useCell(session.status);
  return { shown, error, isLive: isLive && hasLeader && error === undefined };
}

export function LiveFeed({ prefix }: { readonly prefix: Bytes }): JSX.Element {
  const { writable } = useGrants();
  const [isPaused, setPaused] = useState(false);
  const [undo, setUndo] = useState<Undo>();
  const isHeld = useRef(false);
  isHeld.current = isPaused || undo !== undefined;
  const { shown, error, isLive } = useFeed(prefix, isHeld);
  const rows = useMemo(
    () =>
      shown?.revisions.map(({ revision, count, changes, repeats }) => (
        <li key={revision}>
          <span class="revision mono">
            <span class="unseen">Revision </span>
            {revision}
          </span>
          <ul>
            {changes.map(({ type, key, preview }) => (
              <li>
                <Badge tone={CHANGE_TONES[type]}>{type}</Badge>
                <Key bytes={key} href={historyHref(key)} />
                {repeats > 0 && <Badge>{countText(repeats + 1)} times</Badge>}
                <bdi class="preview">{preview}</bdi>
              </li>
            ))}
            {count > changes.length && (
              <li class="muted">and {counted(count - changes.length, 'more key')}</li>
            )}
          </ul>
          {changes.some(({ key }) => contains(writable, key)) && (
            <Button
              kind="quiet"
              icon="undo"
              label={`Undo revision ${revision}`}
              onClick={() => {
                setUndo({ type: 'revert', span: spanOfPrefix(prefix), revision: BigInt(revision) });
              }}
            />
          )}
        </li>
      )),
    [shown, writable],
  );
  return (
    <>
      <div class="toolbar">
        <p class="live">
          <span class={`dot ${isPaused || !isLive ? 'unknown' : 'ok'}`} />
          <strong>{isPaused ? 'Paused' : isLive ? 'Live changes' : 'Not live'}</strong>
          {shown?.hasSkipped === true && (
            <span class="muted">Some revisions are left out, because there are too many.</span>
          )}
        </p>
        <Button
          icon={isPaused ? 'play' : 'pause'}
          onClick={() => {
            setPaused(!isPaused);
          }}
        >
          {isPaused ? 'Resume' : 'Pause'}
        </Button>
      </div>
      <Problem error={error} />
      <div class="scroll">
        {rows === undefined && error === undefined && <Loading />}
        {rows?.length === 0 && isLive && (
          <Empty icon="changes" title="No recent changes">
            This list starts {FIRST_REVISIONS} revisions back, and adds writes as they happen. Older
            changes are in the history of each key.
          </Empty>
        )}
        <ol class="feed" aria-label="Changes, newest first">
          {rows}
        </ol>
      </div>
      {undo && (
        <UndoDialog
          undo={undo}
          title={`Undo revision ${undo.revision}`}
          onClose={() => {
            setUndo(undefined);
          }}
        />
      )}
    </>
  );
}
