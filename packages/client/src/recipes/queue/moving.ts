/** Gives tickets to the jobs that are due, and to those of the inbox. Each job moves in one transaction, so any consumer may do it at any time. */
import type { KvError } from '../../calls/errors.js';
import type { KeyValue } from '../../data/key-value.js';
import {
  del,
  put,
  when,
  type NestedOperation,
  type Operation,
} from '../../operations/operation.js';
import { notQueued } from './adding.js';
import {
  BATCH_JOBS,
  doesNotFit,
  findAll,
  isFull,
  sendAll,
  unchanged,
  type Found,
  type QueueContext,
  type StepResult,
} from './context.js';
import { Lane, priorityText, type QueueKeys, type TimedJob } from './keys.js';
import { enqueuing, parseNotes, parseRetry, parseTicket, ticketing } from './records.js';

/** A ticket or an item of the inbox. */
export interface Waiting {
  readonly part: 'ready' | 'items';
  readonly job: string;
  /** The priority and the lane. */
  readonly rank: string;
  readonly kv: KeyValue;
}

export function byAge(a: Waiting, b: Waiting): number {
  if (a.rank !== b.rank) return a.rank < b.rank ? -1 : 1;
  return a.kv.createRevision - b.kv.createRevision;
}

/** The key that moves, the other keys to read with it, and the transaction that follows from them. */
interface Move {
  readonly kv: KeyValue;
  readonly reads: readonly string[];
  step(stored: KeyValue, others: Found): NestedOperation;
}

/** A job that has stayed in its place. After one that the server has refused, no other is tried. */
export interface Stuck {
  readonly kv: KeyValue;
  readonly refusal?: KvError;
}

async function moveAll(context: QueueContext, moves: readonly Move[]): Promise<Stuck[]> {
  const results: StepResult[] = [];
  const failed = (): Stuck[] => moves.filter((_move, at) => results[at]?.succeeded === false);
  for (let from = 0; from === results.length && from < moves.length; from += BATCH_JOBS) {
    const some = moves.slice(from, from + BATCH_JOBS);
    const lists = some.map(({ kv, reads }) => [kv.keyText(), ...reads]);
    const found = await findAll(context, lists, {});
    const steps: NestedOperation[] = [];
    for (const [at, move] of some.entries()) {
      const [stored, ...others] = found[at] ?? [];
      // Another consumer is moving the same jobs, and following it would double the requests.
      if (stored === undefined) break;
      steps.push(move.step(stored, others));
    }
    try {
      await sendAll(context, steps, {}, results);
    } catch (refusal) {
      if (!doesNotFit(refusal)) throw refusal;
      return [...failed(), { kv: (moves[results.length] as Move).kv, refusal }];
    }
  }
  return failed();
}

/** A delayed job whose id is in use stays until that job has left the queue. */
export function promote(context: QueueContext, due: readonly TimedJob[]): Promise<Stuck[]> {
  const { keys } = context;
  const moves = due.map(({ part, job, kv }): Move => {
    const [key, isRetry] = [kv.keyText(), part === 'retry'];
    const recordKey = keys.key(isRetry ? 'values' : 'notes', job);
    const obsolete = isRetry ? [key] : [key, recordKey, keys.key('due-times', job)];
    const step: Move['step'] = (stored, [record]) => {
      const progress = isRetry ? parseRetry(record) : parseNotes(stored, record);
      const waiting = enqueuing(keys, job, stored.bytes, Lane.back, progress);
      return {
        type: 'txn',
        if: [unchanged(key, stored), ...(isRetry ? [] : notQueued(keys, job))],
        then: [...obsolete.map((each) => del(each)), ...waiting],
      };
    };
    return { kv, reads: [recordKey], step };
  });
  return moveAll(context, moves);
}

/**
 * Moves the oldest jobs into the front lane. The list has the tickets that lie between the items too, or those would be overtaken. If a quota has no
 * room for the first job's ticket, that job becomes a single key.
 */
export async function adopt(context: QueueContext, jobs: readonly Waiting[]): Promise<Stuck[]> {
  const { keys } = context;
  const oldest = await sortedByNotes(context, jobs);
  const moves = oldest.map((each) => (each.part === 'ready' ? advancing : adopting)(keys, each));
  const stuck = await moveAll(context, moves);
  const [first, last] = [oldest[0], stuck.at(-1)];
  if (!isFull(last?.refusal)) return stuck;
  return first?.kv === last.kv ? moveAll(context, [adopting(keys, first, true)]) : [];
}

/** The items of one transaction are ordered by their notes, or else by their ids. */
async function sortedByNotes(
  { client, keys }: QueueContext,
  jobs: readonly Waiting[],
): Promise<readonly Waiting[]> {
  const revisions = jobs.map(({ kv }) => kv.createRevision).sort((a, b) => a - b);
  if (new Set(revisions).size === revisions.length) return jobs;
  const filter = { minModRevision: revisions[0] ?? 0, maxCreateRevision: revisions.at(-1) ?? 0 };
  const { kvs } = await client.kv.get(keys.range('notes'), filter);
  const notes = new Map(kvs.map((kv) => [keys.restOf('notes', kv), kv]));
  const orderOf = ({ job, kv }: Waiting): string => {
    const { sortKey } = parseNotes(kv, notes.get(job));
    return typeof sortKey === 'string' ? `${priorityText(job)}/${sortKey}` : job;
  };
  const byNote = (a: Waiting, b: Waiting): number => (orderOf(a) < orderOf(b) ? -1 : 1);
  return [...jobs].sort((a, b) => byAge(a, b) || (a.part === 'items' ? byNote(a, b) : 0));
}

function advancing(keys: QueueKeys, { job, kv }: Waiting): Move {
  const step: Move['step'] = (stored) => {
    const { order: _order, ...ticket } = parseTicket(stored);
    const then = [del(kv.key), ticketing(keys, job, Lane.front, ticket)];
    return { type: 'txn', if: [unchanged(kv.key, stored)], then };
  };
  return { kv, reads: [], step };
}

/**
 * Every claim by a consumer of version 0.7 writes `attempts/<job>`, so the condition on that key keeps the job with one consumer. As a single key, the
 * item leaves the reach of those consumers without adding a key or a byte. Its claim then enlarges that key, which the margin of a quota allows.
 */
function adopting(keys: QueueKeys, { job, kv }: Waiting, isSingleKey = false): Move {
  const step: Move['step'] = (stored, [note, counter, claim, delay, ...twins]) => {
    // The job stays, because this step fails.
    if ((claim ?? delay) !== undefined) return { type: 'txn', if: [when.missing(kv.key)] };
    const conditions = [unchanged(kv.key, stored), unchanged(keys.key('attempts', job), counter)];
    const txn = (...then: Operation[]): NestedOperation => ({ type: 'txn', if: conditions, then });
    const removal = [kv, note, counter].flatMap((each) => (each ? [del(each.key)] : []));
    if (twins.some((twin) => twin !== undefined)) return txn(...removal);
    if (isSingleKey) return txn(del(kv.key), put(keys.key('held', job), stored.bytes));
    const progress = parseNotes(stored, note, counter);
    return txn(...removal, ...enqueuing(keys, job, stored.bytes, Lane.front, progress));
  };
  const parts = ['notes', 'attempts', 'claims', 'delays', 'values', 'held'] as const;
  return { kv, reads: parts.map((part) => keys.key(part, job)), step };
}
