/**
 * Caches header blocks that differ from an earlier one only in their timeout or idempotency key. A client with
 * deadlines, such as Kubernetes, sends the remaining time, so no two of its blocks are equal. Checking every field
 * again would cost more than the rest of a small read.
 */
import type { HeaderField } from '../../hpack/tables.js';
import { HeaderMetadata } from './metadata.js';
import { isForbiddenValue, type RequestHead } from './request-head.js';
import { parseTimeoutMs } from './timeout.js';

type CallHead = RequestHead & { type: 'call' };

const TIMEOUT_NAME = 'grpc-timeout';
const KEY_NAME = 'idempotency-key';
/** The cache size per connection, which exceeds the number of methods that a client calls often. */
const KNOWN_MAX = 8;

interface Known {
  readonly fields: readonly HeaderField[];
  /** The positions of the timeout and of the idempotency key among them, or -1. */
  readonly at: number;
  readonly keyAt: number;
  readonly head: CallHead;
}

export class TimedHeads {
  /** The newest first. */
  readonly #known: Known[] = [];

  /** What `parseRequestHead` would make of these fields; undefined if that is not known. */
  find(fields: readonly HeaderField[]): CallHead | undefined {
    const known = this.#known.find((one) => isAlike(fields, one));
    if (known === undefined) return undefined;
    const { at, keyAt } = known;
    const timeoutMs = at < 0 ? undefined : parseTimeoutMs(fields[at]?.value ?? '');
    if (at >= 0 && timeoutMs === undefined) return undefined;
    if (keyAt >= 0 && isForbiddenValue(fields[keyAt]?.value ?? '')) return undefined;
    const { route, encoding, contentBytes } = known.head;
    const metadata = new HeaderMetadata(fields, known.head.metadata);
    return { type: 'call', route, metadata, timeoutMs, encoding, contentBytes };
  }

  /** These fields were parsed. Only calls with a timeout or an idempotency key are remembered. */
  add(fields: readonly HeaderField[], head: RequestHead): void {
    if (head.type !== 'call') return;
    if (head.timeoutMs === undefined && head.metadata.get(KEY_NAME) === undefined) return;
    const at = fields.findIndex(({ name }) => name === TIMEOUT_NAME);
    const keyAt = fields.findIndex(({ name }) => name === KEY_NAME);
    if (this.#known.unshift({ fields, at, keyAt, head }) > KNOWN_MAX) this.#known.pop();
  }
}

function isAlike(fields: readonly HeaderField[], known: Known): boolean {
  if (fields.length !== known.fields.length) return false;
  for (let i = 0; i < fields.length; i++) {
    const field = fields[i];
    const before = known.fields[i];
    // Most come out of the tables of HPACK, as the same object.
    if (field === before) continue;
    if (field?.name !== before?.name) return false;
    if (i !== known.at && i !== known.keyAt && field?.value !== before?.value) return false;
  }
  return true;
}
