/** Retries and discards failed jobs. Each write is guarded by the revision at which its job failed, so repeating it does no harm. */
import { QueueSurvey, type SurveyedJob } from '@kv/client/browser-admin';
import { spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { pause } from '../data/clock.js';
import { isInDoubt, isOutage } from './problems.js';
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

/** What became of the jobs that a run has come to. */
export interface Tally {
  /** The store has confirmed that this run changed them. */
  readonly done: number;
  /** They had left the failed jobs when the run's request arrived. */
  readonly gone: number;
  /** Their ID is in use in the queue. */
  readonly blocked: number;
  /** The response to their request was lost. */
  readonly unconfirmed: number;
  /** Set if the run has ended early. */
  readonly failure?: { readonly error: unknown };
}

/**
 * Settles the jobs that have failed so far, and goes on after an outage. A job that fails again meanwhile has a later revision, and is left alone.
 * `stop` prevents further pages of jobs. It aborts no write, because the outcome of that write would then be unknown. Never rejects.
 */
export async function settleAll(
  session: Session,
  name: Bytes,
  verb: Verb,
  report: (progress: Progress) => void,
  stop: AbortSignal,
): Promise<Tally> {
  const jobs = new Map<string, 'sent' | 'done' | 'refused' | 'blocked'>();
  const inDoubt = new Set<string>();
  let failure: Tally['failure'];
  const throughOutages = async <Result>(work: () => Promise<Result>): Promise<Result> => {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        if (isInDoubt(error))
          for (const [job, state] of jobs) if (state === 'sent') inDoubt.add(job);
        if (session.closed.aborted || !isOutage(error)) throw error;
        report({ reached: jobs.size, isWaiting: true });
        await pause(RETRY_MS, stop);
        stop.throwIfAborted();
      }
    }
  };
  const queue = inspectorOf(session, name);
  try {
    const { revision: last } = await throughOutages(() =>
      session.storeUntil(stop).head(spanOfPrefix(`${name}/`)),
    );
    const filter = (job: Identified & Pick<SurveyedJob, 'reason'>): boolean => {
      if (job.reason === undefined || (job.revision ?? Infinity) > last) return false;
      stop.throwIfAborted();
      jobs.set(identityOf(job), 'sent');
      report({ reached: jobs.size, isWaiting: false });
      return true;
    };
    const onResult = (job: Identified, isChanged: boolean): void => {
      jobs.set(identityOf(job), isChanged ? 'done' : 'refused');
    };
    await throughOutages(() => queue[`${verb}All`]({ filter, onResult }));
  } catch (error) {
    failure = { error };
  }
  const count = (wanted: string): number =>
    [...jobs].filter(([job, state]) => state === wanted && !inDoubt.has(job)).length;
  try {
    // A refusal does not say why. A job that is still there is blocked, and this pass writes nothing because it chooses no job.
    const note = (job: Identified): boolean => {
      if (jobs.get(identityOf(job)) === 'refused') jobs.set(identityOf(job), 'blocked');
      return false;
    };
    if (verb === 'retry' && [...jobs.values()].includes('refused'))
      await throughOutages(() => queue.retryAll({ filter: note }));
  } catch (error) {
    failure ??= { error };
    for (const [job, state] of jobs) if (state === 'refused') jobs.set(job, 'sent');
  }
  for (const [job, state] of jobs) if (state === 'done' || state === 'blocked') inDoubt.delete(job);
  return {
    done: count('done'),
    gone: count('refused'),
    blocked: count('blocked'),
    unconfirmed: inDoubt.size,
    ...(failure && { failure }),
  };
}
