/** Retries and discards failed jobs. Each write is guarded by the revision at which its job failed, so repeating it does no harm. */
import { QueueSurvey, type SurveyedJob } from '@kv/client/browser-admin';
import { spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { pause } from '../data/clock.js';
import { isOutage } from './problems.js';
import { inspectorOf } from './queues.js';
import type { Session } from './session.js';

const RETRY_MS = 1000;

export type Verb = 'retry' | 'discard';

/** `gone` means that the job had left the failed ones already. `blocked` means that its ID is in use in the queue. */
export type Settled = 'done' | 'gone' | 'blocked';

type Identified = Pick<SurveyedJob, 'id' | 'priority' | 'revision'>;

/** Tells apart the failures of one ID, and sorts as the list of failed jobs does. */
export const identityOf = ({ id, priority, revision = 0 }: Identified): string =>
  `${String(priority).padStart(5, '0')}/${id}\0${String(revision).padStart(16, '0')}`;

export async function settleJob(
  session: Session,
  name: Bytes,
  job: SurveyedJob,
  verb: Verb,
): Promise<Settled> {
  const queue = inspectorOf(session, name);
  if (await queue[verb](job)) return 'done';
  const { jobs } = await new QueueSurvey(session.client, queue.name).find(job.id, {
    limit: Infinity,
  });
  return jobs.some((each) => identityOf(each) === identityOf(job)) ? 'blocked' : 'gone';
}

export interface Progress {
  /** The number of jobs that the run has come to. */
  readonly reached: number;
  /** Set while the run waits for the member to come back. */
  readonly isWaiting: boolean;
}

/**
 * Settles the jobs that have failed so far, and goes on after an outage. A job that fails again meanwhile has a later revision, and is left alone.
 * Resolves with how many of them have left the failed jobs, and how many are still there.
 */
export async function settleAll(
  session: Session,
  name: Bytes,
  verb: Verb,
  report: (progress: Progress) => void,
  signal: AbortSignal,
): Promise<{ readonly done: number; readonly left: number }> {
  const queue = inspectorOf(session, name);
  const reached = new Set<string>();
  const throughOutages = async <Result>(work: () => Promise<Result>): Promise<Result> => {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (signal.aborted || session.closed.aborted || !isOutage(error)) throw error;
        report({ reached: reached.size, isWaiting: true });
        await pause(RETRY_MS, signal);
      }
    }
  };
  const { revision: last } = await throughOutages(() =>
    session.storeUntil(signal).head(spanOfPrefix(`${name}/`)),
  );
  const isMeant = ({
    reason,
    revision = Infinity,
  }: Pick<SurveyedJob, 'reason' | 'revision'>): boolean => reason !== undefined && revision <= last;
  const choose = (job: Identified & Pick<SurveyedJob, 'reason'>): boolean => {
    if (!isMeant(job)) return false;
    reached.add(identityOf(job));
    report({ reached: reached.size, isWaiting: false });
    return true;
  };
  const count = await throughOutages(() => queue[`${verb}All`]({ filter: choose, signal }));
  if (count === reached.size) return { done: count, left: 0 };
  // A response may have been lost, so the store is asked which jobs are still there. This pass chooses none, and so writes nothing.
  const left = new Set<string>();
  const note = (job: Identified): boolean => {
    if (reached.has(identityOf(job))) left.add(identityOf(job));
    return false;
  };
  await throughOutages(() => queue.retryAll({ filter: note, signal }));
  return { done: reached.size - left.size, left: left.size };
}
