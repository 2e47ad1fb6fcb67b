/** Reports the operations that a request of the KV service has executed to `kvctl top`, each under its own keys. */
import type { TxnOp } from '../../requests/command.js';
import type { DeferredRead, TxnOpOutcome } from '../../requests/outcome.js';
import type { Identifiable } from '../../pipeline/caller.js';
import { startOf } from '../../pipeline/traffic/grouping.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';

/** Knows the size of the pairs that a response reads from the store. */
export interface MeasuredResponse {
  bytesOf(read: DeferredRead): number;
}

export function countTraffic(
  traffic: Traffic,
  call: Identifiable,
  op: TxnOp,
  outcome: TxnOpOutcome,
  response?: MeasuredResponse,
): void {
  if (op.type === 'empty' || outcome.type === 'empty') return;
  if (outcome.type === 'txn') {
    if (op.type !== 'txn') return;
    const ops = outcome.succeeded ? op.success : op.failure;
    for (let n = 0; n < ops.length; n++) {
      const inner = ops[n];
      const result = outcome.responses[n];
      if (inner && result) countTraffic(traffic, call, inner, result, response);
    }
    // A client that spins on a failing comparison would otherwise be invisible.
    const compare = op.compares[0];
    if (ops.length === 0 && compare) traffic.count('read', call, compare.range, 1, 0);
    return;
  }
  if (op.type === 'txn') return;
  const readBytes = outcome.read && response ? response.bytesOf(outcome.read) : 0;
  if (op.type === 'range') {
    traffic.count('read', call, op.query.range, 1, readBytes);
    return;
  }
  const bytes = op.type === 'put' ? op.key.length + op.value.length : startOf(op.range).length;
  const factor = traffic.sample(bytes + readBytes);
  if (factor === 0) return;
  const range = op.type === 'put' ? ({ type: 'single', key: op.key } as const) : op.range;
  traffic.record('write', call, range, factor, factor * bytes);
  // These are the previous pairs that the write returns.
  if (readBytes > 0) traffic.record('read', call, range, 0, factor * readBytes);
}
