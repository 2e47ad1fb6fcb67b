/** Reads work queues and their schedules through `@kv/client`, which alone knows their keys. */
import { QueueInspector, QueueSurvey, type SurveyedJob } from '@kv/client/browser-admin';
import { covers, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { fromText, textOf, toBytes } from '../data/bytes.js';
import { counted } from '../data/format.js';
import { FORBIDDEN, gapIf, hiddenIn, type Gap, type Listed } from './listed.js';
import { findQueueNames, type QueueSource } from './queue-search.js';
import { readPage } from './reads.js';
import type { Session } from './session.js';

const PAGE_SCHEDULES = 100;
const PAGE_PRIORITIES = 20;
const NAMES_MAX = 5;

export type JobState = SurveyedJob['state'];

export const JOB_STATES: readonly JobState[] = [
  'waiting',
  'active',
  'retrying',
  'delayed',
  'failed',
];

export interface Queue {
  readonly name: Bytes;
  readonly counts: Readonly<Record<JobState, number>>;
  /** The keys that lie among the failed jobs, but that no queue is known to have written. */
  readonly unrecorded: number;
  readonly schedules: Listed<Schedule>;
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

function nameText(name: Bytes): string {
  const text = textOf(name);
  if (text === undefined)
    throw new Error('The name of a queue or a job is text, and this one is not.');
  return text;
}

export const inspectorOf = ({ client }: Session, name: Bytes): QueueInspector =>
  new QueueInspector(client, nameText(name));

function surveyOf(session: Session, name: Bytes): QueueSurvey {
  session.requireLeader('Queues', 'The view Keys shows its copy of their keys.');
  return new QueueSurvey(session.client, nameText(name));
}

/** The counts of a queue that the user may read only in part would be wrong. */
const mayRead = ({ grants }: Session, name: Bytes): boolean =>
  covers(grants.value.readable, spanOfPrefix(`${name}/`));

/** Names the keys that are left out although a queue may have written them, as when a producer may write only the inbox. */
function ambiguous(names: readonly Bytes[]): Gap[] {
  const first = names.slice(0, NAMES_MAX).map((name) => `${nameText(name)}/`);
  const more =
    names.length > NAMES_MAX ? ` and ${counted(names.length - NAMES_MAX, 'other folder')}` : '';
  const text = `This leaves out keys below ${first.join(', ')}${more} that may be jobs or an application's own. The view Keys shows them.`;
  return gapIf(names.length > 0, 'ambiguous', text);
}

export async function findQueues(
  session: Session,
  prefix: Bytes,
  effort: number,
  signal: AbortSignal,
): Promise<Listed<Bytes>> {
  const unsure: Bytes[] = [];
  const source: QueueSource = {
    page: (span, limit) =>
      readPage(session, span, { limit: BigInt(limit), keysOnly: true }, signal),
    isQueue: async (name) => {
      if (textOf(name) === undefined || !mayRead(session, name)) return false;
      const verdict = await surveyOf(session, name).recognize({ signal });
      if (verdict === 'ambiguous') unsure.push(name);
      return verdict === 'queue';
    },
  };
  const span = spanOfPrefix(prefix);
  const { items, gaps } = await findQueueNames(source, session.readable(span), effort);
  const hidden = hiddenIn(
    session,
    span,
    'This covers only the queues whose keys you may all read.',
  );
  return { items, gaps: [...hidden, ...ambiguous(unsure), ...gaps] };
}

/** The list has the queue, or nothing if no queue is known to have written a key below that name. `isKnown` says that one was before. */
export async function findQueue(
  session: Session,
  name: Bytes,
  { pages, isKnown }: { readonly pages: number; readonly isKnown: boolean },
  signal: AbortSignal,
): Promise<Listed<Queue>> {
  if (!mayRead(session, name)) return { items: [], gaps: [FORBIDDEN] };
  const verdict = isKnown ? 'queue' : await surveyOf(session, name).recognize({ signal });
  if (verdict === 'queue')
    return { items: [await readQueue(session, name, pages, signal)], gaps: [] };
  return { items: [], gaps: ambiguous(verdict === 'ambiguous' ? [name] : []) };
}

export async function readQueue(
  session: Session,
  name: Bytes,
  pages: number,
  signal: AbortSignal,
): Promise<Queue> {
  const { jobs, unrecorded, schedules: count } = await surveyOf(session, name).counts({ signal });
  const limit = pages * PAGE_SCHEDULES;
  const stored = count === 0 ? [] : await inspectorOf(session, name).schedules({ limit, signal });
  const items = stored.map(({ timetable, ...schedule }) => ({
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
  }));
  const gaps = gapIf(
    count > limit,
    'cutOff',
    `These are the first ${counted(limit, 'schedule')} of a queue.`,
  );
  return { name, counts: jobs, unrecorded, schedules: { items, gaps } };
}

export async function listJobs(
  session: Session,
  name: Bytes,
  state: JobState,
  limit: number,
  signal: AbortSignal,
): Promise<Listed<SurveyedJob>> {
  const { jobs, more } = await surveyOf(session, name).list(state, { limit, signal });
  const order = state === 'delayed' || state === 'retrying' ? 'time' : 'priority and ID';
  return { items: jobs, gaps: gapIf(more, 'cutOff', `These are the first jobs by ${order}.`) };
}

/** A pasted ID often has spaces around it, but an ID may contain them too. So this finds the jobs of both. */
export async function findJobs(
  session: Session,
  name: Bytes,
  id: Bytes,
  pages: number,
  signal: AbortSignal,
): Promise<Listed<SurveyedJob>> {
  const limit = pages * PAGE_PRIORITIES;
  const survey = surveyOf(session, name);
  const ids = [...new Set([nameText(id), nameText(id).trim()])].filter((each) => each !== '');
  const found = await Promise.all(ids.map((each) => survey.find(each, { limit, signal })));
  return {
    items: found.flatMap(({ jobs }) => jobs),
    gaps: gapIf(
      found.some(({ more }) => more),
      'cutOff',
      `Only the first ${limit} priorities were searched.`,
    ),
  };
}

export async function deleteSchedule(session: Session, { key, revision }: Schedule): Promise<void> {
  try {
    const { succeeded } = await session.client.kv.remove(toBytes(key), revision);
    if (!succeeded) throw new Error('It has changed since it was shown, so nothing was deleted.');
  } finally {
    session.refresh();
  }
}
