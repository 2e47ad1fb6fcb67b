/**
 * What a queue stores about a job beside its value, and the operations that put a job into each state.
 *
 * A quota refuses only a request that adds keys or bytes. So the records are padded until a job that is waiting, retrying, or alone in a claim takes
 * exactly as much room as a delayed one, and consumers can go on when producers are refused.
 */
import type { KeyValue } from '../../data/key-value.js';
import { put, type Operation, type Operations } from '../../operations/operation.js';
import { digits, type Lane, type QueueKeys } from './keys.js';

/** A trace context, such as `{ traceparent: '00-…' }`. */
export type Trace = Readonly<Record<string, string>>;

export interface Progress {
  /** The attempts that have been counted. */
  readonly attempts: number;
  /** How many of the last attempts in a row have ended because their consumer was gone. */
  readonly crashes: number;
  readonly trace?: Trace | undefined;
}

export const NO_PROGRESS: Progress = { attempts: 0, crashes: 0 };

export interface Ticket extends Progress {
  /** Sorts the tickets of one transaction, which share their revision. */
  readonly order: number;
  /** The length of the job's value. */
  readonly size: number;
  /** Whether no caller knows the id, so that the inbox cannot have a duplicate. */
  readonly isAnonymous: boolean;
}

/** A job in the record of a claim. Its attempts do not include the one that is running. */
export interface Entry extends Progress {
  readonly job: string;
  /** Whether the attempt is not to be counted if the consumer disappears. */
  readonly isSpared?: boolean;
}

/** The lengths at which the keys and records of each state add up to the same size. */
const WIDTH = { ticket: 39, retry: 23, claim: 16 };

function padded(fields: readonly number[], trace: Trace | undefined, width: number): string {
  const text = fields.join();
  const padding = ' '.repeat(Math.max(0, width - text.length - 2));
  return `[${text}${trace === undefined ? '' : `,${JSON.stringify(trace)}`}${padding}]`;
}

/** Any program can write these keys, so a record that is not ours reads as empty. */
export function fieldsOf(text = ''): Readonly<Record<string, unknown>> {
  try {
    return objectOf(JSON.parse(text)) ?? {};
  } catch {
    return {};
  }
}

function objectOf(value: unknown): Trace | undefined {
  return typeof value === 'object' && value !== null ? (value as Trace) : undefined;
}

function countOf(value: unknown): number {
  return Number.isSafeInteger(value) ? (value as number) : 0;
}

/** Any program can write these keys, so a time may be no date. */
export function dateOf(ms: unknown): Date | undefined {
  return typeof ms === 'number' && !Number.isNaN(new Date(ms).getTime()) ? new Date(ms) : undefined;
}

function progressOf(fields: Readonly<Record<number, unknown>>, traceAt: number): Progress {
  const [attempts, crashes] = [countOf(fields[0]), countOf(fields[1])];
  return { attempts, crashes, trace: objectOf(fields[traceAt]) };
}

let lastOrder = 0;

/** By default the job comes after those whose operations were made earlier. */
export function ticketing(
  keys: QueueKeys,
  job: string,
  lane: Lane,
  {
    attempts,
    crashes,
    trace,
    size = 0,
    isAnonymous,
    order = ++lastOrder,
  }: Progress & Partial<Ticket>,
): Operation {
  const fields = [attempts, crashes, order, size, isAnonymous === true ? 1 : 0];
  return put(keys.ticket(job, lane), padded(fields, trace, WIDTH.ticket));
}

/** The operations that make a job wait. */
export function enqueuing(
  keys: QueueKeys,
  job: string,
  value: Uint8Array,
  lane: Lane,
  ticket: Progress & Partial<Ticket>,
): Operations {
  return [
    put(keys.key('values', job), value),
    ticketing(keys, job, lane, { ...ticket, size: value.length }),
  ];
}

export function parseTicket(kv: KeyValue): Ticket {
  const fields = fieldsOf(kv.text());
  const { attempts, crashes, trace } = progressOf(fields, 5);
  const [order, size] = [countOf(fields[2]), countOf(fields[3])];
  return { attempts, crashes, trace, order, size, isAnonymous: fields[4] === 1 };
}

export function retrying(
  keys: QueueKeys,
  job: string,
  value: Uint8Array,
  dueMs: number,
  { attempts, crashes, trace }: Progress,
): Operations {
  return [
    put(keys.timed('retry', job, dueMs), value),
    put(keys.key('values', job), padded([attempts, crashes, dueMs], trace, WIDTH.retry)),
  ];
}

/** Reads `values/<job>` of a job that is retrying. In other states, that key has the job's value, which may look the same. */
export function parseRetry(kv: KeyValue | undefined): Progress & { readonly dueMs: number } {
  const fields = fieldsOf(kv?.text());
  return { ...progressOf(fields, 3), dueMs: countOf(fields[2]) };
}

export function delaying(
  keys: QueueKeys,
  job: string,
  value: Uint8Array,
  dueMs: number,
): Operations {
  return [
    put(keys.timed('scheduled', job, dueMs), value),
    put(keys.key('due-times', job), digits(dueMs)),
  ];
}

/** The record of a claim: a line of JSON, and then the names of the jobs, which JSON could make longer than they were in their tickets. */
export function claimText(entries: readonly Entry[], holder: string | undefined): string {
  const width = entries.length === 1 ? WIDTH.claim - 2 : 0;
  const parts = entries.map(({ attempts, crashes, job, isSpared, trace }) =>
    padded([attempts, crashes, job.length, isSpared === true ? 1 : 0], trace, width),
  );
  if (holder !== undefined) parts.push(JSON.stringify(holder));
  return `[${parts.join()}]\n${entries.map(({ job }) => job).join('')}`;
}

/** `length` is that of the record, which other text may follow. */
export function parseClaim(text: string): {
  entries: Entry[];
  holder: string | undefined;
  length: number;
} {
  let length = text.indexOf('\n') + 1;
  const parts = Object.values(fieldsOf(text.slice(0, length)));
  const entries = parts.filter(Array.isArray).map((fields: unknown[]): Entry => {
    const job = text.slice(length, (length += countOf(fields[2])));
    return { ...progressOf(fields, 4), job, isSpared: fields[3] === 1 };
  });
  return { entries, holder: parts.find((part) => typeof part === 'string'), length };
}

/**
 * What `notes/<job>` and `attempts/<job>` say of a delayed job or an item of the inbox. Keys that are older than `job` belong to an earlier job with
 * that id. A key below `held/` is newer than its notes, so it is not passed.
 */
export function parseNotes(
  job: KeyValue | undefined,
  note: KeyValue | undefined,
  counter?: KeyValue,
): Progress & { readonly sortKey: unknown } {
  const textOf = (kv: KeyValue | undefined): string =>
    kv !== undefined && kv.modRevision >= (job?.createRevision ?? 0) ? kv.text() : '';
  const { order: sortKey, trace } = fieldsOf(textOf(note));
  return {
    attempts: countOf(Number(textOf(counter))),
    crashes: 0,
    trace: objectOf(trace),
    sortKey,
  };
}
