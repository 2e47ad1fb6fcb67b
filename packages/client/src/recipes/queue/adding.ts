/** The transactions that add jobs. */
import type { CallSettings } from '../../calls/raw.js';
import { withLesser, withProbes, withSubject } from '../../operations/amended.js';
import {
  put,
  when,
  type Condition,
  type NestedOperation,
  type Operation,
  type Operations,
} from '../../operations/operation.js';
import { BATCH_BYTES, fullName, sendAll, wallMs, type QueueContext } from './context.js';
import { nextId } from './ids.js';
import { jobName, Lane, type Part, type QueueKeys } from './keys.js';
import { delaying, enqueuing } from './records.js';
import { dueTimeOf, type Timing } from './timing.js';

const ADDITIONS_MAX = 100;
const LARGE_BYTES = 16 * 1024;

/** One of these exists while the job is in the queue. Delayed and failed jobs are not. */
export function queuedKeys(keys: QueueKeys, job: string): string[] {
  return (['items', 'values', 'held'] as const).map((part) => keys.key(part, job));
}

export function notQueued(keys: QueueKeys, job: string): Condition<never>[] {
  return queuedKeys(keys, job).map((key) => when.missing(key));
}

/**
 * A condition that always holds, and makes the request for a large value larger than those that will move the job or set it aside. So the limit on
 * requests refuses a job at once or never.
 */
export function ballast(context: QueueContext, job: string, value: Uint8Array): Condition<never>[] {
  if (value.length < LARGE_BYTES) return [];
  const length = LARGE_BYTES / 4 + 8 * (fullName(context).length + 3 * job.length);
  return [when.missing(context.keys.key('items', job + '\0'.repeat(length)))];
}

export interface Addition {
  readonly operation: NestedOperation;
  readonly byteCount: number;
}

/** Is applied to each form of an operation. */
export type Bind = (form: NestedOperation) => NestedOperation;

export function additionOf(
  context: QueueContext,
  value: Uint8Array,
  options: Timing & { readonly id?: string; readonly priority?: number; readonly trace: boolean },
  bind: Bind = (form) => form,
): Addition {
  const { client, keys } = context;
  const nowMs = wallMs(context);
  const generated = nextId(nowMs);
  const job = jobName({ ...options, id: options.id ?? generated });
  const isAnonymous = (options.id ?? generated) === generated;
  const dueMs = dueTimeOf(options, nowMs) ?? nowMs;
  const trace = options.trace ? client.raw.hookRunner.jobAdded(keys.name) : undefined;
  const name = fullName(context);
  const item = keys.key('items', job);
  /** `parts` are those outside the inbox that it writes to. */
  const form = (
    conditions: readonly Condition[],
    then: Operations,
    parts: readonly Part[] = [],
  ): NestedOperation => {
    const all = [...conditions, ...ballast(context, job, value)];
    const operation = withSubject(bind({ type: 'txn', if: all, then }), `${name}/${job}`);
    const probes = parts.map((part) => `${name}/${part}/`);
    return withProbes(operation, probes);
  };
  const byteCount = value.length + 8 * item.length;
  const isNew = (): Condition[] => [
    ...notQueued(keys, job),
    when.missing(keys.key('due-times', job)),
  ];
  const noting = (note: object): Operation => put(keys.key('notes', job), JSON.stringify(note));
  // Where permissions are missing, a job goes without its note, then to the inbox, and at last without the check of its id.
  if (dueMs > nowMs) {
    const then = delaying(keys, job, value, dueMs);
    const plain = (): NestedOperation => form(isNew(), then, ['scheduled']);
    if (trace === undefined) return { byteCount, operation: plain() };
    const noted = form(isNew(), [...then, noting({ trace })], ['scheduled', 'notes']);
    return { byteCount, operation: withLesser(noted, plain) };
  }
  const toInbox = (): NestedOperation => {
    const then = [put(item, value)];
    const itemOnly = (): NestedOperation => form([when.missing(item)], then);
    const plain = isAnonymous ? itemOnly : () => withLesser(form(isNew(), then), itemOnly);
    if (isAnonymous && trace === undefined) return plain();
    const note = noting({ ...(!isAnonymous && { order: generated }), trace });
    return withLesser(form(isNew(), [...then, note], ['notes']), plain);
  };
  const ticket = { attempts: 0, crashes: 0, trace, isAnonymous };
  // A caller can send an operation twice, so even a generated id needs a condition.
  const conditions = isAnonymous ? [when.missing(keys.key('values', job))] : isNew();
  const operation = form(conditions, enqueuing(keys, job, value, Lane.back, ticket), ['values']);
  return { byteCount, operation: withLesser(operation, toInbox) };
}

/** Adds the jobs in order. Resolves with whether each was added. */
export async function addAll(
  context: QueueContext,
  additions: readonly Addition[],
  settings: CallSettings,
): Promise<boolean[]> {
  const added: boolean[] = [];
  while (added.length < additions.length) {
    let byteCount = 0;
    const batch = additions
      .slice(added.length, added.length + ADDITIONS_MAX)
      .filter((each, at) => (byteCount += each.byteCount) <= BATCH_BYTES || at === 0)
      .map(({ operation }) => operation);
    const results = await sendAll(context, batch, settings);
    added.push(...results.map(({ succeeded }) => succeeded));
  }
  return added;
}
