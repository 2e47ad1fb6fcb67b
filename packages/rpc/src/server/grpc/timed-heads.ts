/**
 * Header blocks that differ from an earlier one by their timeout alone. A client with deadlines, Kubernetes for one, sends the time that is
 * left, so no two of its blocks are equal; to check each field anew would cost more than the rest of a small read.
 */
import type { HeaderField } from '../../hpack/tables.js';
import { HeaderMetadata } from './metadata.js';
import type { RequestHead } from './request-head.js';
import { parseTimeoutMs } from './timeout.js';

type CallHead = RequestHead & { type: 'call' };

const timeoutName = 'grpc-timeout';
/** Of one connection: more than the methods that a client calls often. */
const knownMax = 8;

interface Known {
  readonly fields: readonly HeaderField[];
  /** Where the timeout is among them. */
  readonly at: number;
  readonly head: CallHead;
}

export class TimedHeads {
  /** The newest first. */
  readonly #known: Known[] = [];

  /** What `parseRequestHead` would make of these fields; undefined if that is not known. */
  find(fields: readonly HeaderField[]): CallHead | undefined {
    const known = this.#known.find((one) => differsByTimeoutAlone(fields, one));
    if (known === undefined) return undefined;
    const timeoutMs = parseTimeoutMs(fields[known.at]?.value ?? '');
    if (timeoutMs === undefined) return undefined;
    const { route, encoding, contentBytes } = known.head;
    const metadata = new HeaderMetadata(fields);
    return { type: 'call', route, metadata, timeoutMs, encoding, contentBytes };
  }

  /** These fields were parsed. Only calls with a timeout are remembered. */
  add(fields: readonly HeaderField[], head: RequestHead): void {
    if (head.type !== 'call' || head.timeoutMs === undefined) return;
    const at = fields.findIndex(({ name }) => name === timeoutName);
    if (this.#known.unshift({ fields, at, head }) > knownMax) this.#known.pop();
  }
}

function differsByTimeoutAlone(fields: readonly HeaderField[], known: Known): boolean {
  if (fields.length !== known.fields.length) return false;
  for (let i = 0; i < fields.length; i++) {
    const field = fields[i];
    const before = known.fields[i];
    // Most come out of the tables of HPACK, as the same object.
    if (field === before) continue;
    if (field?.name !== before?.name) return false;
    if (i !== known.at && field?.value !== before?.value) return false;
  }
  return true;
}
