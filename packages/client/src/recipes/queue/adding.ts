/** The transactions that add jobs. */
import { KvError } from '../../calls/errors.js';
import type { CallSettings } from '../../calls/raw.js';
import { dispensable } from '../../operations/dispensable.js';
import { put, when, type Transaction } from '../../operations/operation.js';
import { wallMs, type QueueContext } from './context.js';
import { delaying, dueTimeOf, scheduledKey, type Timing } from './delayed.js';
import { nextId } from './ids.js';
import { checkedJobName, PRIORITY_DEFAULT } from './keys.js';
import { sweepNotes, type Note } from './notes.js';

/** One request of `addMany` stays well within the server's default limits, and is split if the server's are lower. */
const BATCH_JOBS_MAX = 100;
const BATCH_BYTES_MAX = 512 * 1024;

export interface Addition {
  readonly job: string;
  /** An estimate of the transaction's size. */
  readonly byteCount: number;
  readonly transaction: Transaction;
  /** A weaker form of the transaction that touches only `<name>/items/`, if there is one. */
  readonly itemOnly?: Transaction;
}

interface NoteWishes {
  /** Whether the transaction may add other jobs too, so that a job with an id of the caller's choice needs a position. */
  readonly isOrdered: boolean;
  readonly isTraced: boolean;
}

export function additionOf(
  context: QueueContext,
  value: Uint8Array,
  options: Timing & { readonly id?: string; readonly priority?: number },
  { isOrdered, isTraced }: NoteWishes,
): Addition {
  const { client, keys } = context;
  const nowMs = wallMs(context);
  const generated = nextId(nowMs);
  const { priority = PRIORITY_DEFAULT, id = generated } = options;
  const job = checkedJobName({ priority, id });
  const dueMs = dueTimeOf(options, nowMs) ?? nowMs;
  const trace = isTraced ? client.raw.hooks.jobAdded(keys.name) : undefined;
  const note: Note = {
    ...(isOrdered && id !== generated && { order: generated }),
    ...(trace && { trace }),
  };
  const hasNote = Object.keys(note).length > 0;
  const noting = hasNote ? [dispensable(put(keys.key('notes', job), JSON.stringify(note)))] : [];
  const item = keys.key('items', job);
  const byteCount = value.length + 6 * item.length;
  const [notQueued, notDelayed] = [when.missing(item), when.missing(keys.key('due-times', job))];
  if (hasNote) sweepNotes(context);
  if (dueMs > nowMs) {
    // The third condition makes this request larger than the one that moves the job, so a job that was accepted can always be moved.
    const conditions = [notQueued, notDelayed, when.missing(scheduledKey(keys, job, dueMs))];
    const then = [...delaying(keys, job, value, dueMs), ...noting];
    return { job, byteCount, transaction: { if: conditions, then } };
  }
  const itemOnly = { if: [notQueued], then: [put(item, value)] };
  if (id === generated && !hasNote) return { job, byteCount, transaction: itemOnly };
  const transaction = { if: [notQueued, notDelayed], then: [...itemOnly.then, ...noting] };
  return { job, byteCount, transaction, itemOnly };
}

function isRefusal(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof KvError && error.outcome === 'definite' && codes.includes(error.code);
}

/** Whether the server or the client has refused a transaction that might be accepted in parts. */
export function isTooLarge(error: unknown): boolean {
  return isRefusal(error, 'tooManyOps', 'requestTooLarge');
}

export async function addOne(
  { client }: QueueContext,
  { transaction, itemOnly }: Addition,
  settings: CallSettings,
): Promise<boolean> {
  try {
    return (await client.kv.transact(transaction, settings)).succeeded;
  } catch (error) {
    // A producer that was set up for version 0.2 may have permission for `<name>/items/` only.
    if (itemOnly === undefined || !isRefusal(error, 'permissionDenied')) throw error;
    return (await client.kv.transact(itemOnly, settings)).succeeded;
  }
}

/** Adds the jobs in order, in as few transactions as fit. Resolves with whether each was added. */
export async function addAll(
  context: QueueContext,
  additions: readonly Addition[],
  settings: CallSettings,
): Promise<boolean[]> {
  const added: boolean[] = [];
  for (let jobsMax = BATCH_JOBS_MAX; added.length < additions.length;) {
    const batch = firstBatch(additions.slice(added.length, added.length + jobsMax));
    try {
      added.push(...(await addBatch(context, batch, settings)));
    } catch (error) {
      if (batch.length === 1 || !isTooLarge(error)) throw error;
      jobsMax = Math.ceil(batch.length / 2);
    }
  }
  return added;
}

/** A batch ends before a repeated id, because a transaction cannot put a key twice. */
function firstBatch(additions: readonly Addition[]): readonly Addition[] {
  const jobs = new Set<string>();
  let byteCount = 0;
  for (const addition of additions) {
    byteCount += addition.byteCount;
    if (jobs.has(addition.job) || (jobs.size > 0 && byteCount > BATCH_BYTES_MAX)) break;
    jobs.add(addition.job);
  }
  return additions.slice(0, jobs.size);
}

async function addBatch(
  context: QueueContext,
  batch: readonly Addition[],
  settings: CallSettings,
): Promise<readonly boolean[]> {
  const [only] = batch;
  if (only !== undefined && batch.length === 1) return [await addOne(context, only, settings)];
  const send = async (transactions: readonly Transaction[]): Promise<readonly boolean[]> => {
    const then = transactions.map((transaction) => ({ type: 'txn' as const, ...transaction }));
    const { results } = await context.client.kv.transact({ then }, settings);
    return results.map(({ succeeded }) => succeeded);
  };
  try {
    return await send(batch.map(({ transaction }) => transaction));
  } catch (error) {
    // As in `addOne`.
    if (!isRefusal(error, 'permissionDenied')) throw error;
    return send(batch.map(({ transaction, itemOnly }) => itemOnly ?? transaction));
  }
}
