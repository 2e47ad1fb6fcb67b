/** Retries or discards all failed jobs of a queue, and shows how far that has come. */
import type { Bytes } from '@kv/ctl/browser';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { counted, countText } from '../../data/format.js';
import { settleAll, type Progress, type Verb } from '../../member/failed-jobs.js';
import { reasonText } from '../../member/problems.js';
import { Key, keyText } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useLeaveWarning, useSession } from '../../ui/hooks.js';
import { Notice, toast, type Tone } from '../../ui/notices.js';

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

export function useBulk(name: Bytes): Bulk {
  const session = useSession();
  const [asked, setAsked] = useState<Order>();
  const [running, setRunning] = useState<Order & Progress & { readonly stop: AbortController }>();
  const [result, setResult] = useState<{
    readonly tone: Tone;
    readonly text: string;
    readonly runs: number;
  }>();
  const isShown = useRef(true);
  useEffect(
    () => () => {
      isShown.current = false;
    },
    [],
  );
  useLeaveWarning(running !== undefined);

  const run = async (order: Order): Promise<void> => {
    const { verb } = order;
    const stop = new AbortController();
    const report = (progress: Progress): void => {
      setRunning({ ...order, ...progress, stop });
    };
    const end = (tone: Tone, text: string): void => {
      setRunning(undefined);
      setResult((old) => ({ tone, text, runs: (old?.runs ?? 0) + 1 }));
      // The run goes on if the user turns to another view.
      if (!isShown.current) toast(text, tone);
      session.refresh();
    };
    report({ reached: 0, isWaiting: false });
    try {
      const { done, left } = await settleAll(session, name, verb, report, stop.signal);
      const rest =
        left === 0
          ? ''
          : ` ${counted(left, 'job')} could not be retried, because a job with the same ID is in the queue.`;
      end(
        left === 0 ? 'ok' : 'warning',
        `${WORDS[verb].done} ${counted(done, 'failed job')} of ${keyText(name)}.${rest}`,
      );
    } catch (error) {
      const reason = stop.signal.aborted ? 'You have stopped it.' : reasonText(error);
      end(
        'critical',
        `${WORDS[verb].doing} the failed jobs of ${keyText(name)} did not finish. ${reason} Those that are left are still listed.`,
      );
    }
  };

  return {
    runs: result?.runs ?? 0,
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
            action={() => void run(asked)}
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
