/** The transactions that end an attempt. Each is safe to repeat, because it makes its own conditions false for good. */
import type { CallSettings } from '../../calls/raw.js';
import {
  del,
  put,
  when,
  type Condition,
  type NestedOperation,
  type Operation,
  type Operations,
} from '../../operations/operation.js';
import type { Held } from '../held.js';
import { doesNotFit, wallMs, type QueueContext } from './context.js';
import { digits, Lane, type QueueKeys } from './keys.js';
import { enqueuing, retrying, type Entry, type Progress } from './records.js';

const REASON_LENGTH_MAX = 1_000;

/** The key that lists the jobs of one claim. It is never changed, and is deleted when none of them is held. */
export interface Batch {
  readonly key: string;
  readonly revision: number;
  readonly lease: bigint;
  /** The key below `leases/`, if it was written for this batch alone. */
  readonly leaseKey?: string | undefined;
  /** The jobs whose attempts are not known to have ended. */
  readonly open: Set<Claimed>;
}

export interface Claimed extends Entry {
  readonly batch: Batch;
  /** The key of the value, which has this mod revision for as long as the job is held. */
  readonly key: Uint8Array;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly value: Uint8Array;
  readonly isAnonymous: boolean;
  /** What the handler has, and is notified if the job loses its lease or its claim. */
  started?: Held;
}

export type Outcome =
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly reason: string }
  /** Without `dueMs`, the job is the next one of its priority. */
  | ({ readonly type: 'returned'; readonly dueMs?: number } & Progress);

export interface Ending {
  readonly claimed: Claimed;
  readonly outcome: Outcome;
}

/** For a job that has not run, or was not allowed to finish. */
export function givenBack({ attempts, crashes }: Claimed): Outcome {
  return { type: 'returned', attempts, crashes };
}

/** For a job whose consumer has stopped or lost its lease. */
export function abandoned({ attempts, crashes, isSpared = false }: Claimed): Outcome & Progress {
  return { type: 'returned', attempts: attempts + (isSpared ? 0 : 1), crashes: crashes + 1 };
}

export function stillHeld({ key, modRevision }: Claimed): Condition<never> {
  return when.modRevision(key, '=', modRevision);
}

/** An item with the id of a job in the queue is a duplicate, from a producer that could not see the job. */
export function leaving(keys: QueueKeys, { key, job, isAnonymous }: Claimed): Operation[] {
  if (isAnonymous) return [del(key)];
  return [del(key), del(keys.key('items', job)), del(keys.key('notes', job))];
}

/** One way to store the outcome of one attempt. */
interface Form {
  readonly if: readonly Condition[];
  readonly then: Operations;
}

/** Applies the forms if the conditions of all hold. If they are for the batch's last jobs, it deletes the batch too. */
export function endingStep(batch: Batch, forms: readonly Form[]): NestedOperation {
  // This condition fails if the store was restored to a time before the claim.
  const conditions: Condition[] = [when.modRevision(batch.key, '=', batch.revision)];
  const then: Operation[] = [];
  for (const form of forms) {
    conditions.push(...form.if);
    then.push(...form.then);
  }
  if (forms.length >= batch.open.size) {
    then.push(del(batch.key));
    if (batch.leaseKey !== undefined) then.push(del(batch.leaseKey));
  }
  return { type: 'txn', if: conditions, then };
}

/** With `isSuffixed`, a failed job is stored beside an earlier one with its id. */
export function formOf(
  context: QueueContext,
  { claimed, outcome }: Ending,
  { isSuffixed = false, hasReason = true }: { isSuffixed?: boolean; hasReason?: boolean } = {},
): Form {
  const { keys } = context;
  const { job, value, batch, trace } = claimed;
  const held = [stillHeld(claimed)];
  if (outcome.type === 'done') return { if: held, then: leaving(keys, claimed) };
  if (outcome.type === 'returned') {
    const [progress, { dueMs }] = [{ ...outcome, trace }, outcome];
    if (dueMs !== undefined) return { if: held, then: retrying(keys, job, value, dueMs, progress) };
    return { if: held, then: enqueuing(keys, job, value, Lane.front, progress) };
  }
  const suffix = isSuffixed ? `/~${digits(batch.revision)}` : undefined;
  const name = job + (suffix ?? '');
  const reason = outcome.reason.slice(0, REASON_LENGTH_MAX);
  const record = JSON.stringify({ atMs: wallMs(context), reason, suffix });
  const failed = keys.key('failed', name);
  const then = [...leaving(keys, claimed), put(failed, value)];
  if (hasReason) then.push(put(keys.key('failures', name), record));
  return { if: [...held, when.missing(failed)], then };
}

/**
 * Ends one attempt, and resolves with false if the job was no longer held. If a limit refuses the outcome, a failed job is stored without its reason.
 * With `isUrgent`, the last resort is the inbox, which always has room but forgets the attempts and the time.
 */
export async function endOne(
  context: QueueContext,
  ending: Ending,
  isUrgent: boolean,
  settings: CallSettings = {},
): Promise<boolean> {
  const { claimed, outcome } = ending;
  const send = async (form: Form): Promise<boolean> =>
    (await context.client.kv.transact(endingStep(claimed.batch, [form]), settings)).succeeded;
  const store = async (hasReason: boolean): Promise<boolean> =>
    (await send(formOf(context, ending, { hasReason }))) ||
    (outcome.type === 'failed' && send(formOf(context, ending, { hasReason, isSuffixed: true })));
  try {
    return await store(true).catch((error: unknown) => {
      if (outcome.type !== 'failed' || !doesNotFit(error)) throw error;
      return store(false);
    });
  } catch (error) {
    if (!isUrgent || outcome.type === 'done' || !doesNotFit(error)) throw error;
    const item = put(context.keys.key('items', claimed.job), claimed.value);
    return send({ if: [stillHeld(claimed)], then: [del(claimed.key), item] });
  }
}
