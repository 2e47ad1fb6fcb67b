/** A page of revisions, each with its time, its first keys and a button that takes it back. */
import { contains, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { Fragment, type ComponentProps, type JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { nowMs } from '../../data/clock.js';
import { counted, countText, secondText } from '../../data/format.js';
import { gapIf, type Listed } from '../../member/listed.js';
import { isAbsent } from '../../member/problems.js';
import type { KeyChange, Revision } from '../../member/revisions.js';
import { readTimes } from '../../member/times.js';
import { Key } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { useCell, useGrants, useQuery, useSession, type Query } from '../../ui/hooks.js';
import { Gaps, List } from '../../ui/list.js';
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

type Chosen = Pick<ComponentProps<typeof UndoDialog>, 'undo' | 'series'>;

export function RevisionList(props: {
  readonly query: Query<Listed<Revision>>;
  readonly prefix: Bytes;
  readonly onUndoing?: (isUndoing: boolean) => void;
}): JSX.Element {
  const { query, prefix } = props;
  const { writable } = useGrants();
  const [undo, setUndo] = useState<Chosen>();
  const choose = (chosen: Chosen | undefined): void => {
    setUndo(chosen);
    props.onUndoing?.(chosen !== undefined);
  };
  const revisions = query.result?.value.items;
  const { result: recorded, error: timesError } = useTimes(revisions);
  const times = recorded?.value;
  const showUpTo = (last: number): void => {
    navigate(hrefOf('changes', { ...(prefix !== '' && { prefix }), until: String(last) }));
  };
  const holes = query.result?.value.gaps.flatMap((gap) =>
    gap.type === 'skipped' ? gap.places : [],
  );
  /** Marks the revisions that are missing between two rows. */
  const holeBetween = (newer: number, older: number): JSX.Element | undefined => {
    const last = holes?.find((each) => older <= each && each < newer);
    if (last === undefined) return undefined;
    return (
      <li class="hole">
        <Gaps
          gaps={gapIf(true, 'cutOff', `Revisions up to ${last} are left out here.`)}
          more={{
            label: 'Show them',
            onClick: () => {
              showUpTo(last);
            },
          }}
        />
      </li>
    );
  };
  const rows = useMemo(
    () =>
      revisions?.map(({ revision, count, changes, repeats, earliest, seenMs }, at) => (
        <Fragment key={revision}>
          {holeBetween(revisions[at - 1]?.revision ?? Infinity, revision)}
          <li>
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
                  const key = changes[0]?.key ?? '';
                  choose({
                    undo: {
                      type: 'revert',
                      span: spanOfPrefix(prefix),
                      revision: BigInt(revision),
                    },
                    series:
                      repeats > 0
                        ? { key, earliest: BigInt(earliest), count: repeats + 1 }
                        : undefined,
                  });
                }}
              />
            )}
          </li>
        </Fragment>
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
            showUpTo(next);
          },
        }}
      >
        {() => (
          <>
            <ol class="feed" aria-label="Changes, newest first">
              {rows}
              {holeBetween(revisions?.at(-1)?.revision ?? Infinity, 0)}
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
      {revisions?.length === 0 && holes?.length !== 0 && (
        <ol class="feed">{holeBetween(Infinity, 0)}</ol>
      )}
      {undo && (
        <UndoDialog
          {...undo}
          title={`Undo revision ${undo.undo.revision}`}
          onClose={() => {
            choose(undefined);
          }}
        />
      )}
    </div>
  );
}
