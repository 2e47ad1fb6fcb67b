/** Finds a job by its name, and removes or replaces one that no consumer holds. */
import type { CallSettings } from '../../calls/raw.js';
import type { KeyValue } from '../../data/key-value.js';
import { del, put, type Condition, type Operations } from '../../operations/operation.js';
import { ballast } from './adding.js';
import { findAll, sendAll, unchanged, wallMs, type Found, type QueueContext } from './context.js';
import { readAbandoned, readClaims, recover } from './holders.js';
import { Lane } from './keys.js';
import {
  delaying,
  enqueuing,
  NO_PROGRESS,
  parseNotes,
  parseRetry,
  parseTicket,
  type Progress,
} from './records.js';

export interface Located {
  readonly state: 'waiting' | 'active' | 'retrying' | 'delayed';
  /** The key that has the value. */
  readonly stored: KeyValue;
  /** The attempts of a job that is active in `active/` or `held/` are in its claim, and not here. */
  readonly progress: Progress & { readonly order?: number };
  readonly dueMs?: number;
  /** Where it waits: in a lane, or in the inbox. */
  readonly place?: Lane | 'inbox';
  /** The other keys that belong to it. */
  readonly others: readonly (KeyValue | undefined)[];
}

/** What the keys with a job's name say of a job in the queue. A job that waits for a retry looks active here. */
function placeOf([value, held, item, delay, counter, front, back, note]: Found):
  | Located
  | undefined {
  const ticket = front ?? back;
  if (value !== undefined && ticket !== undefined) {
    const place = front === undefined ? Lane.back : Lane.front;
    const others = [ticket, item, note];
    return { state: 'waiting', stored: value, progress: parseTicket(ticket), place, others };
  }
  const stored = value ?? held ?? item;
  if (stored === undefined) return undefined;
  if (stored === value || (stored === held && held.version > 1))
    return { state: 'active', stored, progress: NO_PROGRESS, others: [item, note] };
  const state = delay ? 'retrying' : 'waiting';
  const progress = parseNotes(held ? undefined : item, note, counter);
  const others = [item, delay, counter, note];
  return { state, stored, progress, others, ...(!held && { place: 'inbox' }) };
}

/**
 * An id can be both in the queue and delayed. The job in the queue comes first, unless `isDelayed` is set. The conditions hold while the job has not
 * changed.
 */
export async function locate(
  context: QueueContext,
  job: string,
  settings: CallSettings,
  isDelayed = false,
): Promise<(Located & { readonly conditions: readonly Condition[] }) | undefined> {
  const { client, keys } = context;
  const names = [
    ...(['values', 'held', 'items', 'delays', 'attempts'] as const).map((part) =>
      keys.key(part, job),
    ),
    keys.ticket(job, Lane.front),
    keys.ticket(job, Lane.back),
    keys.key('notes', job),
    keys.key('due-times', job),
  ];
  for (;;) {
    const [found = []] = await findAll(context, [names], settings);
    const conditions = names.map((key, at) => unchanged(key, found[at]));
    const [note, index] = found.slice(-2);
    const queued = isDelayed ? undefined : placeOf(found);
    if (queued === undefined) {
      if (index === undefined) return undefined;
      const dueMs = Number(index.text());
      const stored = await client.kv.find(keys.timed('scheduled', job, dueMs), settings);
      if (stored?.modRevision === index.modRevision) {
        const progress = parseNotes(stored, note);
        return { state: 'delayed', stored, dueMs, progress, others: [index, note], conditions };
      }
    } else if (queued.state === 'active' && queued.stored === found[0]) {
      // A value without a ticket may also be the record of a retry.
      const { dueMs, ...progress } = parseRetry(queued.stored);
      const stored = await client.kv.find(keys.timed('retry', job, dueMs), settings);
      const others = [queued.stored, ...queued.others];
      if (stored?.modRevision === queued.stored.modRevision)
        return { state: 'retrying', stored, dueMs, progress, others, conditions };
    } else return { ...queued, conditions };
    // The job may have moved between the two reads.
    if ((await client.kv.transact({ if: conditions }, settings)).succeeded)
      return queued && { ...queued, conditions };
  }
}

/**
 * Deletes the keys of a job, except those that `puts` writes. False if the job is held or does not exist. With `isDelayed`, it changes only a job that
 * has not entered the queue yet.
 */
export async function rewrite(
  context: QueueContext,
  job: string,
  settings: CallSettings,
  change: {
    readonly puts?: (found: Located) => Operations;
    readonly if?: readonly Condition[];
    readonly isDelayed?: boolean;
  } = {},
): Promise<boolean> {
  for (;;) {
    const found = await locate(context, job, settings, change.isDelayed);
    if (found === undefined) return false;
    if (found.state === 'active') {
      const claims = await readClaims(context, settings);
      const batches = await readAbandoned(context, claims, settings);
      const batch = batches.find(({ open }) => [...open].some((each) => each.job === job));
      if (batch === undefined) return false;
      await recover(context, batch.key, claims.revision, settings);
      continue;
    }
    const puts = change.puts?.(found) ?? [];
    const written = new Set(puts.map((each) => (each.type === 'put' ? each.key : '')));
    const obsolete = [found.stored, ...found.others].flatMap((kv) =>
      kv === undefined || written.has(kv.keyText()) ? [] : [del(kv.key)],
    );
    const conditions = [...found.conditions, ...(change.if ?? [])];
    const step = { type: 'txn', if: conditions, then: [...obsolete, ...puts] } as const;
    const [result] = await sendAll(context, [step], settings);
    if (result?.succeeded === true) return true;
  }
}

/** Without `newDueMs`, the job keeps its position, or its time if it is delayed. */
export function replaceJob(
  context: QueueContext,
  job: string,
  value: Uint8Array,
  newDueMs: number | undefined,
  settings: CallSettings,
): Promise<boolean> {
  const { keys } = context;
  const puts = ({ state, dueMs, place, others, progress }: Located): Operations => {
    const { trace } = progress;
    const isLater = newDueMs === undefined ? state === 'delayed' : newDueMs > wallMs(context);
    const laterMs = isLater ? (newDueMs ?? dueMs) : undefined;
    const noteKey = keys.key('notes', job);
    if (laterMs !== undefined) {
      const noting = trace === undefined ? [] : [put(noteKey, JSON.stringify({ trace }))];
      return [...delaying(keys, job, value, laterMs), ...noting];
    }
    if (place === 'inbox') {
      const note = others.find((kv) => kv?.keyText() === noteKey);
      return [put(keys.key('items', job), value), ...(note ? [put(noteKey, note.bytes)] : [])];
    }
    const lane = place ?? (state === 'delayed' ? Lane.back : Lane.front);
    return enqueuing(keys, job, value, lane, { ...progress, ...NO_PROGRESS, isAnonymous: false });
  };
  return rewrite(context, job, settings, { puts, if: ballast(context, job, value) });
}
