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
  /** The number of failed jobs when the user confirmed. */
  readonly count: number;
}

interface Bulk {
  readonly buttons: ComponentChildren;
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
  const tally = await holdingPage(settleAll(session, name, verb, report, stop.signal));
  const { done, gone, blocked, unconfirmed, failure } = tally;
  const isStopped = stop.signal.aborted && failure?.error === stop.signal.reason;
  const sentences = [`${WORDS[verb].done} ${counted(done, 'failed job')} of ${keyText(name)}.`];
  // `gone` is not the total: the run never sees the jobs that another client removes before their page is read.
  if (gone > 0) sentences.push('Other jobs had been retried or discarded already.');
  if (blocked > 0)
    sentences.push(
      `${counted(blocked, 'job')} could not be retried, because a job with the same ID is in the queue.`,
    );
  if (unconfirmed > 0)
    sentences.push(
      `Another ${counted(unconfirmed, 'job')} may have been ${WORDS[verb].done.toLowerCase()}, but the response was lost.`,
    );
  if (failure !== undefined) {
    const reason = session.closed.aborted ? 'Your session has ended.' : reasonText(failure.error);
    sentences.push(
      isStopped ? 'You have stopped the run.' : `The run did not finish. ${reason}`,
      'The jobs that are left are still listed.',
    );
  }
  const isPlain = failure === undefined && gone + blocked + unconfirmed === 0;
  end(
    isPlain ? 'ok' : failure === undefined || isStopped ? 'warning' : 'critical',
    sentences.join(' '),
  );
}

/** `count` is the present number of failed jobs. */
export function useBulk(name: Bytes, count: number): Bulk {
  const session = useSession();
  const [asked, setAsked] = useState<Verb>();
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
    buttons: (
      <div class="actions">
        {(['retry', 'discard'] as const).map((verb) => (
          <Button
            key={verb}
            isDisabled={running !== undefined}
            onClick={() => {
              setAsked(verb);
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
              {running.stop.signal.aborted
                ? ' Stopping after the jobs that were sent already.'
                : running.isWaiting &&
                  ' The cluster does not respond. This goes on when it is back.'}
              <Button
                isDisabled={running.stop.signal.aborted}
                onClick={() => {
                  running.stop.abort();
                  state.set({ ...state.value });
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
            title={`${WORDS[asked].verb} all failed jobs?`}
            verb={`${WORDS[asked].verb} jobs`}
            action={() => void run(session, name, { verb: asked, count })}
            onClose={() => {
              setAsked(undefined);
            }}
          >
            <p>
              This applies to the <strong>{counted(count, 'failed job')}</strong> of{' '}
              <Key bytes={name} />, and to any that fail before you confirm.
              {asked === 'discard' && ' Their work will not be done.'}
            </p>
          </Confirm>
        )}
      </>
    ),
  };
}
