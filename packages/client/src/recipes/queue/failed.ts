/** The jobs that were set aside. */
import type { CallSettings } from '../../calls/raw.js';
import type { KeyValue } from '../../data/key-value.js';
import { withSubject } from '../../operations/amended.js';
import { del, when, type NestedOperation } from '../../operations/operation.js';
import { notQueued } from './adding.js';
import { BATCH_JOBS, sendAll, type QueueContext, type StepResult } from './context.js';
import { Lane } from './keys.js';
import { dateOf, enqueuing, fieldsOf, NO_PROGRESS } from './records.js';

export interface StoredFailure {
  /** The name of the job, without a suffix. */
  readonly job: string;
  readonly kv: KeyValue;
  /** Without its record, a job has only the revision. */
  readonly details: {
    readonly revision: number;
    readonly reason?: string;
    readonly failedAt?: Date;
  };
}

/** The failed jobs whose keys lie in `[from, end)`, which are relative to `failed/`, in the order of those keys. */
export async function listFailed(
  { client, keys }: QueueContext,
  options: CallSettings & { readonly limit?: number },
  [from, end]: readonly [string, string] = ['0', ':'],
): Promise<readonly StoredFailure[]> {
  const { limit: _limit, ...settings } = options;
  const failed = { from: keys.key('failed', from), end: keys.key('failed', end) };
  const kvs = await client.kv.range(failed, options).toArray();
  const last = kvs.at(-1);
  if (last === undefined) return [];
  const failures = {
    from: keys.key('failures', from),
    end: keys.key('failures', `${keys.restOf('failed', last)}\0`),
  };
  const records = await client.kv.range(failures, settings).toArray();
  const recordOf = new Map(records.map((kv) => [keys.restOf('failures', kv), kv]));
  return kvs.map((kv) => {
    const name = keys.restOf('failed', kv);
    const stored = recordOf.get(name);
    const { atMs, reason, suffix } = fieldsOf(
      stored?.modRevision === kv.modRevision ? stored.text() : '',
    );
    const failedAt = dateOf(atMs);
    const record = failedAt !== undefined && typeof reason === 'string' && { reason, failedAt };
    // The record decides if there is one, because an id may look as if it had a suffix.
    const job = record && suffix === undefined ? name : name.replace(/\/~\d{16}$/, '');
    return { job, kv, details: { revision: kv.modRevision, ...record } };
  });
}

/** The failed jobs of this name, the earliest first. */
export async function findFailed(
  context: QueueContext,
  job: string,
  settings: CallSettings,
): Promise<readonly StoredFailure[]> {
  const plain = await listFailed(context, settings, [job, `${job}\0`]);
  const suffixed = await listFailed(context, settings, [`${job}/~0`, `${job}/~:`]);
  return [...plain, ...suffixed]
    .filter((each) => each.job === job)
    .sort((a, b) => a.kv.modRevision - b.kv.modRevision);
}

type OnResult = (failure: StoredFailure, isChanged: boolean) => void;

/**
 * Deletes failed jobs, or returns them to the queue unless their id is in use there. Resolves with how many it has changed. `onResult` gets each job
 * for which the store has responded, also if a later request fails.
 */
export async function settleFailed(
  context: QueueContext,
  failures: readonly StoredFailure[],
  action: 'retry' | 'discard',
  settings: CallSettings,
  onResult?: OnResult,
): Promise<number> {
  const { keys } = context;
  const steps = failures.map(({ job, kv }): NestedOperation => {
    const conditions = [when.modRevision(kv.key, '=', kv.modRevision)];
    const then = [del(kv.key), del(keys.key('failures', keys.restOf('failed', kv)))];
    if (action === 'discard') return { type: 'txn', if: conditions, then };
    const waiting = enqueuing(keys, job, kv.bytes, Lane.back, NO_PROGRESS);
    return withSubject(
      { type: 'txn', if: [...conditions, ...notQueued(keys, job)], then: [...then, ...waiting] },
      job,
    );
  });
  const results: StepResult[] = [];
  try {
    await sendAll(context, steps, settings, results);
  } finally {
    for (const [at, failure] of failures.slice(0, results.length).entries())
      onResult?.(failure, results[at]?.succeeded === true);
  }
  return results.filter(({ succeeded }) => succeeded).length;
}

/** Does that for all jobs that pass `filter`, page by page. It leaves those that fail after it has begun, so that it ends. */
export async function settleAllFailed(
  context: QueueContext,
  filter: (failure: StoredFailure) => boolean,
  action: 'retry' | 'discard',
  settings: CallSettings,
  onResult: OnResult,
): Promise<number> {
  const { client, keys } = context;
  const { revision } = await client.kv.get(keys.key('failed', '0'), settings);
  let count = 0;
  for (let from = '0'; ;) {
    const page = await listFailed(context, { ...settings, limit: 3 * BATCH_JOBS }, [from, ':']);
    const last = page.at(-1);
    if (last === undefined) return count;
    const chosen = page.filter((each) => each.kv.modRevision <= revision && filter(each));
    count += await settleFailed(context, chosen, action, settings, onResult);
    from = `${keys.restOf('failed', last.kv)}\0`;
  }
}
