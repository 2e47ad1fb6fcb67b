/**
 * The keys of a work queue, below `<name>/`. `<job>` is `<priority>/<id>`, with a priority of five digits, and `<time>` is in milliseconds since 1970,
 * in 16 digits. `records.ts` has the formats of the values.
 *
 * | State    | Keys                                                                                                          |
 * | -------- | ------------------------------------------------------------------------------------------------------------- |
 * | waiting  | `values/<job>`, and the ticket `ready/<priority><lane>/<id>`                                                  |
 * | active   | `values/<job>`, and an entry in `active/<lease><nonce>`, which lists the jobs of one claim                    |
 * | retrying | `retry/<time>/<job>` with the value, while `values/<job>` has the time and the attempts                       |
 * | delayed  | `scheduled/<time>/<job>` with the value, `due-times/<job>` with the time, and perhaps `notes/<job>`           |
 * | failed   | `failed/<job>` with the value, and `failures/<job>` with the reason. A second one with that id has a suffix.  |
 *
 * A consumer holds a job for as long as `values/<job>` has the mod revision that it had at the claim. Whatever ends an attempt writes or deletes that key.
 * The key of a claim has no lease, because it is all that is left of the tickets. `leases/<lease>` shows that the holder is alive.
 *
 * `items/<job>` is the inbox, for producers that may write nothing else. An item that version 0.7 has stored there may have its attempts in
 * `attempts/<job>`, and stays in the inbox for as long as it has a key with a lease, `claims/<job>` or `delays/<job>`. If a quota leaves no room for a
 * ticket, a job of the inbox runs as the single key `held/<job>`. `idle/` is the wait queue of `idle.ts`.
 */
import { checkName, checkRecord } from '../../calls/arguments.js';
import { isUtf8 } from '../../calls/bytes.js';
import type { KeyValue } from '../../data/key-value.js';

export type Part =
  | 'values'
  | 'ready'
  | 'active'
  | 'leases'
  | 'retry'
  | 'scheduled'
  | 'due-times'
  | 'notes'
  | 'failed'
  | 'failures'
  | 'items'
  | 'claims'
  | 'attempts'
  | 'delays'
  | 'held';

/** Within a priority, jobs that have had their turn already come before the others. */
export const Lane = { front: '0', back: '1' } as const;
export type Lane = (typeof Lane)[keyof typeof Lane];

export class QueueKeys {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  key(part: Part, rest: string): string {
    return `${this.name}/${part}/${rest}`;
  }

  /** The keys before `end` whose next character is a digit, which leaves out a queue that is named `<name>/items`. */
  range(part: Part, end = ':'): { readonly from: string; readonly end: string } {
    return { from: this.key(part, '0'), end: this.key(part, end) };
  }

  restOf(part: Part, kv: KeyValue): string {
    return kv.keyText().slice(this.name.length + part.length + 2);
  }

  ticket(job: string, lane: Lane): string {
    return this.key('ready', priorityText(job) + lane + job.slice(PRIORITY_DIGITS));
  }

  /** The job of a ticket or an item, and its priority and lane as one text. The job is undefined if no queue has written the key. */
  parseWaiting(part: 'ready' | 'items', kv: KeyValue): { job: string | undefined; rank: string } {
    const rest = this.restOf(part, kv);
    const lane = part === 'ready' ? rest.charAt(PRIORITY_DIGITS) : '';
    const job = priorityText(rest) + rest.slice(PRIORITY_DIGITS + lane.length);
    const isValid = /^\d{5}\/./s.test(job) && (!job.includes('\ufffd') || isUtf8(kv.key));
    return { job: isValid ? job : undefined, rank: priorityText(rest) + (lane || Lane.back) };
  }

  timed(part: TimedJob['part'], job: string, dueMs: number): string {
    return this.key(part, `${digits(dueMs)}/${job}`);
  }

  parseTimed(part: TimedJob['part'], kvs: readonly KeyValue[]): TimedJob[] {
    return kvs.flatMap((kv) => {
      const [, time, job] = /^(\d{16})\/(\d{5}\/.+)$/s.exec(this.restOf(part, kv)) ?? [];
      return job === undefined ? [] : [{ part, job, dueMs: Number(time), kv }];
    });
  }
}

/** A job that is delayed or waits for a retry. */
export interface TimedJob {
  readonly part: 'scheduled' | 'retry';
  readonly job: string;
  readonly dueMs: number;
  readonly kv: KeyValue;
}

/** Writes a time or a revision so that the texts sort as the numbers do. */
export function digits(number: number): string {
  return String(number).padStart(16, '0');
}

/** It begins with a digit, as `range` requires. */
export function leaseText(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(17, '0');
}

/** The lease with which `text` begins. */
export function parseLease(text: string): bigint | undefined {
  const [hex] = /^0[\da-f]{16}/.exec(text) ?? [];
  return hex === undefined ? undefined : BigInt.asIntN(64, BigInt(`0x${hex}`));
}

/** Items with smaller priority numbers are taken first. */
const PRIORITY_MAX = 99_999;
export const PRIORITY_DEFAULT = 50_000;
const PRIORITY_DIGITS = 5;

/** Takes the name of a job, or a rank. */
export function priorityText(job: string): string {
  return job.slice(0, PRIORITY_DIGITS);
}

export function parseJobName(job: string): { readonly priority: number; readonly id: string } {
  return { priority: Number(priorityText(job)), id: job.slice(PRIORITY_DIGITS + 1) };
}

export function jobName(job: { readonly id: string; readonly priority?: number }): string {
  checkRecord('job', job);
  const priority = job.priority ?? PRIORITY_DEFAULT;
  if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
    throw new TypeError(
      `priority must be a whole number from 0 to ${PRIORITY_MAX}, is ${priority}`,
    );
  }
  return `${String(priority).padStart(PRIORITY_DIGITS, '0')}/${checkName('id', job.id)}`;
}
