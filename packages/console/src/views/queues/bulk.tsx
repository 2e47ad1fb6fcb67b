/** Retries or discards all failed jobs of a queue, and shows how far that has come. */
import type { Bytes } from '@kv/ctl/browser';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Cell } from '../../data/cell.js';
import { counted, countText } from '../../data/format.js';
import { settleAll, type Progress, type Verb } from '../../member/failed-jobs.js';
import { reasonText } from '../../member/problems.js';
import type { Session } from '../../member/session.js';
import { Key, keyText } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useCell, useSession } from '../../ui/hooks.js';
import { Notice } from '../../ui/notices.js';
import { toast, type Tone } from '../../ui/toast.js';
import { holdingPage } from '../../ui/unfinished.js';

const WORDS = {
  retry: { verb: 'Retry', doing: 'Retrying', done: 'Retried' },
  discard: { verb: 'Discard', doing: 'Discarding', done: 'Discarded' },
} as const;

interface Order {
  readonly verb: Verb;
  /** The number of failed jobs when the user was asked. */
  readonly count: number;
}

interface Bulk {
  readonly buttons: (count: number) => ComponentChildren;
  /** The question, the progress or the result. */
  readonly status: ComponentChildren;
  /** The number of runs that have ended. */
  readonly runs: number;
}

interface Run {
  readonly running?: Order & Progress & { readonly stop: AbortController };
  readonly result?: { readonly tone: Tone; readonly text: string };
  /** The number of runs that have ended. */
  readonly runs: number;
}

/** A run goes on while the user looks at other views, so its state is kept outside of the view: by user, cluster and queue. */
const states = new Map<string, Cell<Run>>();
/** Those whose view is on the screen. */
const shown = new Set<Cell<Run>>();

function stateOf({ identity }: Session, name: Bytes): Cell<Run> {
  const state = states.get(identity + name) ?? new Cell<Run>({ runs: 0 });
  states.set(identity + name, state);
  return state;
}

async function run(session: Session, name: Bytes, order: Order): Promise<void> {
  const state = stateOf(session, name);
  const { verb } = order;
  const { runs } = state.value;
  const stop = new AbortController();
  const report = (progress: Progress): void => {
    state.set({ running: { ...order, ...progress, stop }, runs });
  };
  const end = (tone: Tone, text: string): void => {
    state.set({ result: { tone, text }, runs: runs + 1 });
    if (!shown.has(state) && !session.closed.aborted) toast(text, tone);
    session.refresh();
  };
  report({ reached: 0, isWaiting: false });
  try {
    const { done, left } = await holdingPage(settleAll(session, name, verb, report, stop.signal));
    const rest =
      left === 0
        ? ''
        : ` ${counted(left, 'job')} could not be retried, because a job with the same ID is in the queue.`;
    end(
      left === 0 ? 'ok' : 'warning',
      `${WORDS[verb].done} ${counted(done, 'failed job')} of ${keyText(name)}.${rest}`,
    );
  } catch (error) {
    const reason = stop.signal.aborted
      ? 'You have stopped it.'
      : session.closed.aborted
        ? 'Your session has ended.'
        : reasonText(error);
    end(
      'critical',
      `${WORDS[verb].doing} the failed jobs of ${keyText(name)} did not finish. ${reason} Those that are left are still listed.`,
    );
  }
}

export function useBulk(name: Bytes): Bulk {
  const session = useSession();
  const [asked, setAsked] = useState<Order>();
  const state = stateOf(session, name);
  const { running, result, runs } = useCell(state);
  useLayoutEffect(() => {
    shown.add(state);
    return () => {
      shown.delete(state);
      // The user has seen this result.
      if (state.value.running === undefined) state.set({ runs: state.value.runs });
    };
  }, [state]);

  return {
    runs,
    buttons: (count) => (
      <div class="actions">
        {(['retry', 'discard'] as const).map((verb) => (
          <Button
            key={verb}
            isDisabled={running !== undefined}
            onClick={() => {
              setAsked({ verb, count });
            }}
          >
            {WORDS[verb].verb} all
          </Button>
        ))}
      </div>
    ),
    status: (
      <>
        {running && (
          <Notice key="running" tone={running.isWaiting ? 'warning' : 'info'} isResult>
            <div class="actions">
              {WORDS[running.verb].doing} job {countText(running.reached)} of{' '}
              {countText(Math.max(running.count, running.reached))}.
              {running.isWaiting && ' The cluster does not respond. This goes on when it is back.'}
              <Button
                onClick={() => {
                  running.stop.abort();
                }}
              >
                Stop
              </Button>
            </div>
          </Notice>
        )}
        {!running && result && (
          <Notice key="result" tone={result.tone} isResult>
            <bdi>{result.text}</bdi>
          </Notice>
        )}
        {asked && (
          <Confirm
            title={`${WORDS[asked.verb].verb} all failed jobs?`}
            verb={`${WORDS[asked.verb].verb} jobs`}
            action={() => void run(session, name, asked)}
            onClose={() => {
              setAsked(undefined);
            }}
          >
            <p>
              This applies to the <strong>{counted(asked.count, 'failed job')}</strong> of{' '}
              <Key bytes={name} />, and to any that fail before you confirm.
              {asked.verb === 'discard' && ' Their work will not be done.'}
            </p>
          </Confirm>
        )}
      </>
    ),
  };
}
