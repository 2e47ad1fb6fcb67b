/** A page of revisions, each with its time, its first keys and a button that takes it back. */
import { contains, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { nowMs } from '../../data/clock.js';
import { counted, countText, secondText } from '../../data/format.js';
import type { Listed } from '../../member/listed.js';
import { isAbsent } from '../../member/problems.js';
import type { KeyChange, Revision } from '../../member/revisions.js';
import { readTimes } from '../../member/times.js';
import type { Undo } from '../../member/undo.js';
import { Key } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { useCell, useGrants, useQuery, useSession, type Query } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { Badge } from '../../ui/notices.js';
import type { Tone } from '../../ui/toast.js';
import { historyHref, hrefOf, navigate, route } from '../../ui/route.js';
import { UndoDialog } from './undo-dialog.js';

const TIMES_MS = 3000;
/** The console and kvctl take a time of day for the nearest such time, so within this age it needs no date. */
const DATELESS_MS = 12 * 3_600_000;

const CHANGE_TONES: Readonly<Record<KeyChange['type'], Tone>> = {
  created: 'ok',
  changed: 'info',
  deleted: 'critical',
};

function useTimes(rows: readonly Revision[] | undefined): Query<ReadonlyMap<number, number>> {
  const session = useSession();
  // A restored store gives the same revisions to other writes. Its epoch differs, because the member was gone.
  const state = useMemo(
    () => ({ rows, times: new Map<number, number>(), hasNone: false }),
    [useCell(session.epoch)],
  );
  state.rows = rows;
  return useQuery(
    async (signal) => {
      const { rows: wanted = [], times } = state;
      const shown = new Set(wanted.map(({ revision }) => revision));
      for (const revision of times.keys()) if (!shown.has(revision)) times.delete(revision);
      try {
        if (!state.hasNone) await readTimes(session, wanted, times, signal);
      } catch (error) {
        if (!isAbsent(error)) throw error;
        state.hasNone = true;
      }
      return new Map(times);
    },
    [rows === undefined],
    { everyMs: TIMES_MS },
  );
}

function Time({
  seenMs,
  recordedMs,
}: {
  readonly seenMs: number | undefined;
  readonly recordedMs: number | undefined;
}): JSX.Element {
  const ms = seenMs ?? recordedMs;
  if (ms === undefined) return <span class="time" />;
  // A recorded time is an upper bound, so it is rounded up.
  const text = secondText(seenMs ?? ms + 999);
  return (
    <time class="time" dateTime={text} title={text}>
      {seenMs === undefined ? 'by' : 'seen'}{' '}
      {nowMs() - ms >= DATELESS_MS && `${text.slice(0, 10)} `}
      {text.slice(11, 19)}
    </time>
  );
}

export function RevisionList(props: {
  readonly query: Query<Listed<Revision>>;
  readonly prefix: Bytes;
  readonly onUndoing?: (isUndoing: boolean) => void;
}): JSX.Element {
  const { query, prefix } = props;
  const { writable } = useGrants();
  const [undo, setUndo] = useState<Undo>();
  const choose = (chosen: Undo | undefined): void => {
    setUndo(chosen);
    props.onUndoing?.(chosen !== undefined);
  };
  const revisions = query.result?.value.items;
  const { result: recorded, error: timesError } = useTimes(revisions);
  const times = recorded?.value;
  const rows = useMemo(
    () =>
      revisions?.map(({ revision, count, changes, repeats, seenMs }) => (
        <li key={revision}>
          <div class="when">
            <span class="revision mono">
              <span class="unseen">Revision </span>
              {revision}
            </span>
            <Time seenMs={seenMs} recordedMs={times?.get(revision)} />
          </div>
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
          {(count > changes.length
            ? writable.length > 0
            : changes.some(({ key }) => contains(writable, key))) && (
            <Button
              kind="quiet"
              icon="undo"
              label={`Undo revision ${revision}`}
              onClick={() => {
                choose({ type: 'revert', span: spanOfPrefix(prefix), revision: BigInt(revision) });
              }}
            />
          )}
        </li>
      )),
    [revisions, times, writable, useCell(route)],
  );
  const lacksTimes =
    (times !== undefined || timesError !== undefined) &&
    revisions?.every(({ revision }) => times?.has(revision) !== true) === true &&
    revisions.some(({ seenMs }) => seenMs === undefined);
  return (
    <div class="scroll">
      <List
        query={query}
        empty={{ icon: 'changes', title: 'No changes' }}
        more={{
          label: 'Show older',
          onClick: ({ next = 0 }) => {
            navigate(hrefOf('changes', { ...(prefix !== '' && { prefix }), until: String(next) }));
          },
        }}
      >
        {() => (
          <>
            <ol class="feed" aria-label="Changes, newest first">
              {rows}
            </ol>
            {lacksTimes && (
              <p class="footnote">
                {timesError === undefined ? (
                  <>
                    Earlier revisions have a time only if the members record it, with{' '}
                    <code>--revision-times</code>. etcd does not.
                  </>
                ) : (
                  'The times of earlier revisions could not be read.'
                )}
              </p>
            )}
          </>
        )}
      </List>
      {undo && (
        <UndoDialog
          undo={undo}
          title={`Undo revision ${undo.revision}`}
          onClose={() => {
            choose(undefined);
          }}
        />
      )}
    </div>
  );
}
