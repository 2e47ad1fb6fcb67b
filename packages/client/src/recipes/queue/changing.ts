/** Finds a job by its name, and removes or replaces one that no consumer holds. */
import type { CallSettings } from '../../calls/raw.js';
import type { KeyValue } from '../../data/key-value.js';
import { del, put, when, type Condition, type Operations } from '../../operations/operation.js';
import { ballast } from './adding.js';
import { findAll, wallMs, type QueueContext } from './context.js';
import { readAbandoned, readClaims, recover } from './holders.js';
import { Lane } from './keys.js';
import {
  delaying,
  enqueuing,
  NO_PROGRESS,
  parseNotes,
  parseRetry,
  parseTicket,
} from './records.js';
import type { Progress } from './records.js';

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
  readonly unchanged: readonly Condition[];
}

const PARTS = [
  'values',
  'held',
  'items',
  'due-times',
  'claims',
  'delays',
  'attempts',
  'notes',
] as const;

/** An id can be both in the queue and delayed. The job in the queue comes first, unless `isDelayed` is set. */
export async function locate(
  context: QueueContext,
  job: string,
  settings: CallSettings,
  isDelayed = false,
): Promise<Located | undefined> {
  const { client, keys } = context;
  const names = [
    ...PARTS.map((part) => keys.key(part, job)),
    keys.ticket(job, Lane.front),
    keys.ticket(job, Lane.back),
  ];
  for (;;) {
    const [found = []] = await findAll(context, [names], settings);
    const [value, held, item, index, claim, delay, counter, note, front, back] = isDelayed
      ? found.map((kv, at) => (PARTS[at] === 'due-times' || PARTS[at] === 'notes' ? kv : undefined))
      : found;
    const unchanged = names.map((key, at) =>
      when.modRevision(key, '=', found[at]?.modRevision ?? 0),
    );
    const ticket = front ?? back;
    if (value !== undefined && ticket !== undefined) {
      const [place, progress] = [front ? Lane.front : Lane.back, parseTicket(ticket)];
      return {
        state: 'waiting',
        stored: value,
        progress,
        place,
        others: [ticket, item, note],
        unchanged,
      };
    }
    const single =
      value === undefined ? (held?.version === 1 ? held : held ? undefined : item) : undefined;
    if (single !== undefined) {
      const state = claim ? 'active' : delay ? 'retrying' : 'waiting';
      const { order: _order, ...progress } = parseNotes(
        held ? { createRevision: 0 } : single,
        note,
        counter,
      );
      const others = [item, delay, counter, note];
      return {
        state,
        stored: single,
        progress,
        ...(!held && { place: 'inbox' }),
        others,
        unchanged,
      };
    }
    const origin = value ?? held ?? index;
    if (origin === undefined) return undefined;
    const retry = parseRetry(value);
    const dueMs = origin === index ? Number(index.text()) : retry.dueMs;
    const stored = await client.kv.find(
      keys.timed(origin === index ? 'scheduled' : 'retry', job, dueMs),
      settings,
    );
    if (stored?.modRevision === origin.modRevision) {
      if (origin !== index)
        return {
          state: 'retrying',
          stored,
          dueMs,
          progress: retry,
          others: [value, item, note],
          unchanged,
        };
      const progress = { ...NO_PROGRESS, trace: parseNotes(stored, note).trace };
      return { state: 'delayed', stored, dueMs, progress, others: [index, note], unchanged };
    }
    // Otherwise the job has moved between the two reads, or it is active.
    if (!(await client.kv.transact({ if: unchanged }, settings)).succeeded) continue;
    if (origin === index) return undefined;
    return { state: 'active', stored: origin, progress: NO_PROGRESS, others: [], unchanged };
  }
}

/** Deletes the keys of a job, except those that `puts` writes. False if the job is held or does not exist. */
async function rewrite(
  context: QueueContext,
  job: string,
  settings: CallSettings,
  change: {
    puts(found: Located): Operations;
    readonly if?: readonly Condition[];
    readonly isDelayed?: boolean;
  },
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
    const puts = change.puts(found);
    const written = new Set(puts.map((each) => (each.type === 'put' ? each.key : '')));
    const obsolete = [found.stored, ...found.others].flatMap((kv) =>
      kv === undefined || written.has(kv.keyText()) ? [] : [del(kv.key)],
    );
    const transaction = {
      if: [...found.unchanged, ...(change.if ?? [])],
      then: [...obsolete, ...puts],
    };
    if ((await context.client.kv.transact(transaction, settings)).succeeded) return true;
  }
}

/** With `isDelayed`, it removes only a job that has not entered the queue yet. */
export function removeJob(
  context: QueueContext,
  job: string,
  settings: CallSettings,
  isDelayed = false,
): Promise<boolean> {
  return rewrite(context, job, settings, { puts: () => [], isDelayed });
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
    const laterMs =
      newDueMs === undefined
        ? state === 'delayed'
          ? dueMs
          : undefined
        : newDueMs > wallMs(context)
          ? newDueMs
          : undefined;
    const noteKey = keys.key('notes', job);
    if (laterMs !== undefined) {
      const noting = trace === undefined ? [] : [put(noteKey, JSON.stringify({ trace }))];
      return [...delaying(keys, job, value, laterMs), ...noting];
    }
    if (place === 'inbox') {
      const note = others.find((kv) => kv?.keyText() === noteKey);
      // A counter that is missing would make the conditions of an older consumer's claim true again.
      const resetting = progress.attempts === 0 ? [] : [put(keys.key('attempts', job), '0')];
      return [
        put(keys.key('items', job), value),
        ...resetting,
        ...(note ? [put(noteKey, note.bytes)] : []),
      ];
    }
    return enqueuing(keys, job, value, place ?? (state === 'delayed' ? Lane.back : Lane.front), {
      ...progress,
      attempts: 0,
      crashes: 0,
      isAnonymous: false,
    });
  };
  return rewrite(context, job, settings, { puts, if: ballast(context, job, value) });
}
