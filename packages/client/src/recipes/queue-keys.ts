/**
 * The keys of a work queue. `<job>` is `<priority>/<id>`, with a priority of five digits.
 *
 * - `<name>/items/<job>` holds the item until it is done or set aside.
 * - `<name>/claims/<job>` exists, under the consumer's lease, while a consumer works on it.
 * - `<name>/attempts/<job>` counts the claims.
 * - `<name>/delays/<job>` exists while a retry backs off. Its lease is never renewed, so the store measures the delay and clocks need not agree.
 * - `<name>/failed/<job>` holds an item that was set aside.
 * - `<name>/failures/<job>` says when and why it was set aside, as JSON. It counts only if it has the mod revision of that item.
 * - `<name>/scheduled/<time>/<job>` holds a delayed item until a consumer moves it to `items`. The time is in milliseconds since 1970, in 16 digits.
 * - `<name>/due-times/<job>` holds that time, so that a delayed item can be found by its id.
 *
 * Consumers of version 0.2 know only the first two, and share a queue with ours.
 */
import type { KeyValue } from '../data/key-value.js';
import { del, put, type Operations } from '../operations/operation.js';

type Part =
  'items' | 'claims' | 'attempts' | 'delays' | 'failed' | 'failures' | 'scheduled' | 'due-times';

const REASON_LENGTH_MAX = 1_000;

/** When and why an item was set aside. `atMs` is the consumer's wall clock, in milliseconds since 1970. */
export interface Failure {
  readonly atMs: number;
  readonly reason: string;
}

/** Returns undefined for a value that this client has not written. */
export function parseFailure(kv: KeyValue): Failure | undefined {
  try {
    const { atMs, reason } = JSON.parse(kv.text()) as Partial<Record<keyof Failure, unknown>>;
    return typeof atMs === 'number' && typeof reason === 'string' ? { atMs, reason } : undefined;
  } catch {
    return undefined;
  }
}

export class QueueKeys {
  readonly #name: string;

  constructor(name: string) {
    this.#name = name;
  }

  key(part: Part, job: string): string {
    return `${this.#name}/${part}/${job}`;
  }

  /** The keys whose next character is a digit, which leaves out a queue that is named `<name>/items`. */
  range(part: Part): { readonly from: string; readonly end: string } {
    return { from: this.key(part, '0'), end: this.key(part, ':') };
  }

  jobOf(part: Part, kv: KeyValue): string {
    return kv.keyText().slice(this.key(part, '').length);
  }

  /** The operations that move an item out of the way of the others. */
  setAside(job: string, value: Uint8Array, { atMs, reason }: Failure): Operations {
    return [
      put(
        this.key('failures', job),
        JSON.stringify({ atMs, reason: reason.slice(0, REASON_LENGTH_MAX) }),
      ),
      put(this.key('failed', job), value),
      del(this.key('items', job)),
      del(this.key('attempts', job)),
    ];
  }
}

const PRIORITY_DIGITS = 5;

export function jobName(priority: number, id: string): string {
  return `${String(priority).padStart(PRIORITY_DIGITS, '0')}/${id}`;
}

export function parseJobName(job: string): { readonly priority: number; readonly id: string } {
  return { priority: Number(job.slice(0, PRIORITY_DIGITS)), id: job.slice(PRIORITY_DIGITS + 1) };
}
