/** Reads and changes work queues and their schedules through `@kv/client`, which alone knows their keys. */
import { QueueInspector } from '@kv/client/browser-admin';
import { covers, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { fromBytes, fromText, textOf, toBytes } from '../data/bytes.js';
import { findQueueNames, type QueueNames } from './queue-search.js';
import { readPage } from './reads.js';
import type { Session } from './session.js';

const SCHEDULES_MAX = 100;

export interface Queue {
  readonly name: Bytes;
  readonly counts: Readonly<
    Record<'waiting' | 'running' | 'retrying' | 'delayed' | 'failed', number>
  >;
  readonly schedules: readonly Schedule[];
}

export interface Schedule {
  readonly queue: Bytes;
  readonly name: Bytes;
  readonly key: Bytes;
  readonly revision: number;
  /** A cron expression with its time zone, or a number of seconds. */
  readonly timetable: { readonly cron: Bytes; readonly timeZone: Bytes } | number;
  readonly lastMs: number | undefined;
  readonly nextMs: number | undefined;
}

export interface RunningJob {
  readonly id: Bytes;
  readonly priority: number;
  /** Undefined for a consumer without the option `value`. */
  readonly holder: Bytes | undefined;
  readonly lease: bigint;
  readonly attempt: number;
}

type Listed = Awaited<ReturnType<QueueInspector['failed']>>[number];

export interface FailedJob {
  readonly id: Bytes;
  readonly value: Bytes;
  readonly listed: Listed;
  /** Only a queue records a reason together with the job. Without one, the key may be an application's own, and is offered no action. */
  readonly reason: Bytes | undefined;
  readonly failedMs: number | undefined;
}

function inspect({ client }: Session, name: Bytes): QueueInspector {
  const text = textOf(name);
  if (text === undefined) throw new Error('The name of a queue is text, and this one is not.');
  return new QueueInspector(client, text);
}

/** Leaves out the queues that the user may read only in part, because their counts would be wrong. */
export async function findQueues(
  session: Session,
  prefix: Bytes,
  signal: AbortSignal,
): Promise<QueueNames> {
  const { names, isWhole } = await findQueueNames(
    (span, limit) => readPage(session, span, { limit: BigInt(limit), keysOnly: true }, signal),
    session.readable(spanOfPrefix(prefix)),
  );
  const { readable } = session.grants.value;
  const isShown = (name: Bytes): boolean =>
    textOf(name) !== undefined && covers(readable, spanOfPrefix(`${name}/`));
  return { names: names.filter(isShown), isWhole };
}

export async function readQueue(
  session: Session,
  name: Bytes,
  signal: AbortSignal,
): Promise<Queue> {
  const queue = inspect(session, name);
  const { waiting, active, retrying, delayed, failed } = await queue.counts({ signal });
  const schedules = await queue.schedules({ limit: SCHEDULES_MAX, signal });
  return {
    name,
    counts: { waiting, running: active, retrying, delayed, failed },
    schedules: schedules.map(({ timetable, ...schedule }) => ({
      queue: name,
      name: fromText(schedule.name),
      key: fromText(schedule.key),
      revision: schedule.revision,
      timetable:
        'everySeconds' in timetable
          ? timetable.everySeconds
          : { cron: fromText(timetable.cron), timeZone: fromText(timetable.timeZone) },
      lastMs: schedule.lastRun?.getTime(),
      nextMs: schedule.nextRun?.getTime(),
    })),
  };
}

export async function readRunning(
  session: Session,
  name: Bytes,
  wanted: number,
  signal: AbortSignal,
): Promise<RunningJob[]> {
  const jobs = await inspect(session, name).active({ signal });
  return jobs.slice(0, wanted).map(({ id, priority, holder, lease, attempt }) => ({
    id: fromText(id),
    priority,
    holder: holder === lease.toString(16) ? undefined : fromText(holder),
    lease,
    attempt,
  }));
}

export async function readFailed(
  session: Session,
  name: Bytes,
  wanted: number,
  signal: AbortSignal,
): Promise<FailedJob[]> {
  const jobs = await inspect(session, name).failed({ limit: wanted, signal });
  return jobs.map((listed) => ({
    id: fromText(listed.id),
    value: fromBytes(listed.value),
    listed,
    reason: listed.reason === undefined ? undefined : fromText(listed.reason),
    failedMs: listed.failedAt?.getTime(),
  }));
}

const CHANGED = 'It has changed since it was shown, so nothing was written.';

async function refreshing<Result>(session: Session, write: Promise<Result>): Promise<Result> {
  try {
    return await write;
  } finally {
    session.refresh();
  }
}

export async function retryJob(
  session: Session,
  name: Bytes,
  { listed }: FailedJob,
): Promise<void> {
  const queue = inspect(session, name);
  if (await refreshing(session, queue.retry(listed))) return;
  const state = (await queue.find(listed))?.state ?? 'failed';
  throw new Error(
    state === 'failed'
      ? CHANGED
      : 'A job with this ID is in the queue. Retry this one when that job has finished.',
  );
}

export async function discardJob(
  session: Session,
  name: Bytes,
  { listed }: FailedJob,
): Promise<void> {
  if (!(await refreshing(session, inspect(session, name).discard(listed))))
    throw new Error(CHANGED);
}

/** Resolves with the number of jobs that it has retried or discarded. */
export function settleAll(
  session: Session,
  name: Bytes,
  action: 'retryAll' | 'discardAll',
): Promise<number> {
  const filter = ({ reason }: Listed): boolean => reason !== undefined;
  return refreshing(session, inspect(session, name)[action]({ filter }));
}

export async function deleteSchedule(session: Session, { key, revision }: Schedule): Promise<void> {
  const { succeeded } = await refreshing(session, session.client.kv.remove(toBytes(key), revision));
  if (!succeeded) throw new Error(CHANGED);
}
