/** Gives tickets to the jobs that are due, and to those of the inbox. Each job moves in one transaction, so any consumer may do it at any time. */
import type { KvError } from '../../calls/errors.js';
import type { KeyValue } from '../../data/key-value.js';
import { del, put, when, type NestedOperation } from '../../operations/operation.js';
import { notQueued } from './adding.js';
import {
  BATCH_JOBS,
  doesNotFit,
  findAll,
  sendAll,
  unchanged,
  type Found,
  type QueueContext,
  type StepResult,
} from './context.js';
import { Lane, type TimedJob } from './keys.js';
import { enqueuing, parseNotes, parseRetry, parseTicket, ticketing } from './records.js';

/** A ticket or an item of the inbox. */
export interface Waiting {
  readonly part: 'ready' | 'items';
  readonly job: string;
  /** The priority and the lane. */
  readonly rank: string;
  readonly kv: KeyValue;
}

/** The keys to read for a move, of which the first is the one that moves, and the transaction that follows from them. */
interface Move {
  readonly reads: readonly string[];
  step(stored: KeyValue, others: Found): NestedOperation;
}

export interface Moved {
  /** For the first jobs, whether each has left its place, through this call or another. */
  readonly hasLeft: readonly boolean[];
  /** Why the next job was refused. */
  readonly refusal?: KvError;
}

async function moveAll(context: QueueContext, moves: readonly Move[]): Promise<Moved> {
  const hasLeft: boolean[] = [];
  while (hasLeft.length < moves.length) {
    const some = moves.slice(hasLeft.length, hasLeft.length + BATCH_JOBS);
    const found = await findAll(
      context,
      some.map(({ reads }) => reads),
      {},
    );
    const steps: NestedOperation[] = [];
    for (const [at, move] of some.entries()) {
      const [stored, ...others] = found[at] ?? [];
      if (stored === undefined) break;
      steps.push(move.step(stored, others));
    }
    const results: StepResult[] = [];
    const refusal = await sendAll(context, steps, {}, results).then(
      () => undefined,
      (error: unknown) => {
        if (!doesNotFit(error)) throw error;
        return error;
      },
    );
    hasLeft.push(...results.map(({ succeeded }) => succeeded));
    if (refusal !== undefined) return { hasLeft, refusal };
    // Another consumer is moving the same jobs, and following it would double the requests.
    if (steps.length < some.length) return { hasLeft: [...hasLeft, true] };
  }
  return { hasLeft };
}

/** A delayed job whose id is in use stays until that job has left the queue. */
export function promote(context: QueueContext, due: readonly TimedJob[]): Promise<Moved> {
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
    return { reads: [key, recordKey], step };
  });
  return moveAll(context, moves);
}

/**
 * Moves the oldest jobs into the front lane, in this order. The list has the tickets that lie between the items too, or those would be overtaken.
 * Every claim by a consumer of version 0.7 writes `attempts/<job>`, so the condition on that key keeps the job with one consumer.
 */
export function adopt(context: QueueContext, oldest: readonly Waiting[]): Promise<Moved> {
  const { keys } = context;
  const moves = oldest.map(({ part, job, kv }): Move => {
    const key = kv.keyText();
    if (part === 'ready') {
      const step: Move['step'] = (stored) => {
        const { order: _order, ...ticket } = parseTicket(stored);
        return {
          type: 'txn',
          if: [unchanged(key, stored)],
          then: [del(key), ticketing(keys, job, Lane.front, ticket)],
        };
      };
      return { reads: [key], step };
    }
    const [noteKey, counterKey] = [keys.key('notes', job), keys.key('attempts', job)];
    const blockers = [keys.key('claims', job), keys.key('delays', job)];
    const step: Move['step'] = (stored, [note, counter, claim, delay, ...twins]) => {
      // The job stays, because this step fails.
      if ((claim ?? delay) !== undefined) return { type: 'txn', if: [when.missing(key)] };
      const isDuplicate = twins.some((twin) => twin !== undefined);
      const progress = parseNotes(stored, note, counter);
      return {
        type: 'txn',
        if: [unchanged(key, stored), unchanged(counterKey, counter)],
        then: [
          ...[kv, note, counter].flatMap((each) => (each === undefined ? [] : [del(each.key)])),
          ...(isDuplicate ? [] : enqueuing(keys, job, stored.bytes, Lane.front, progress)),
        ],
      };
    };
    const twins = [keys.key('values', job), keys.key('held', job)];
    return { reads: [key, noteKey, counterKey, ...blockers, ...twins], step };
  });
  return moveAll(context, moves);
}

/**
 * Takes an item out of the reach of older consumers, without adding a key or a byte. Its claim then enlarges that key, which the margin of a quota
 * allows.
 */
export async function adoptAsSingleKey(context: QueueContext, job: string): Promise<void> {
  const { client, keys } = context;
  const [key, counterKey] = [keys.key('items', job), keys.key('attempts', job)];
  const [[item, counter] = []] = await findAll(context, [[key, counterKey]], {});
  if (item === undefined) return;
  const others = (['claims', 'values', 'held'] as const).map((part) => keys.key(part, job));
  await client.kv.transact({
    if: [
      unchanged(key, item),
      unchanged(counterKey, counter),
      ...others.map((each) => when.missing(each)),
    ],
    then: [del(key), put(keys.key('held', job), item.bytes)],
  });
}
