/**
 * Decides whether a write fits its quotas by prefix, before it changes anything. A request is judged by its net effect on each quota, so one
 * that does not increase the use always fits. Most writes would fit even if all their keys were new, and need no look at the store.
 */
import type { MvccStore, Key, Steps, WorkMeter } from '@kv/mvcc';
import { COST_US } from '@kv/mvcc/internal';
import { rangeEnd, rangeStart } from '@kv/mvcc/internal';
import type { DeleteRangeCommand, PutCommand } from '../requests/command.js';
import { KeyIntervals } from '../requests/key-intervals.js';
import type { QuotaExcess } from '../requests/outcome.js';
import type { TxnPath } from './compare.js';
import type { PrefixQuota, PrefixQuotas } from './prefix-quotas.js';

/** The net effect of a request on one quota. */
interface Change {
  bytes: number;
  keys: number;
  createsKey: boolean;
}

/** Sorts after every key, because a key has only characters up to 255. */
const BEYOND_ALL = '\u0100' as Key;

function excessOf(
  quota: PrefixQuota,
  bytes: number,
  keys: number,
  createsKey: boolean,
): QuotaExcess | undefined {
  if (quota.isCounting) return undefined;
  const { prefix, limits } = quota;
  if (keys > 0 && limits.keys > 0 && quota.keys + keys > limits.keys) {
    return { prefix, limit: limits.keys, unit: 'keys' };
  }
  // Kubernetes enlarges an object in order to delete it, so keys that exist must be able to grow when new ones no longer fit.
  const bytesMax = limits.bytes + (createsKey ? 0 : limits.marginBytes);
  if (bytes > 0 && limits.bytes > 0 && quota.bytes + bytes > bytesMax) {
    return { prefix, limit: limits.bytes, unit: 'bytes' };
  }
  return undefined;
}

function firstExcess(changes: ReadonlyMap<PrefixQuota, Change>): QuotaExcess | undefined {
  for (const [quota, { bytes, keys, createsKey }] of changes) {
    const excess = excessOf(quota, bytes, keys, createsKey);
    if (excess === undefined) continue;
    quota.refusedWrites++;
    return excess;
  }
  return undefined;
}

function addChange(
  changes: Map<PrefixQuota, Change>,
  innermost: PrefixQuota | undefined,
  { bytes, keys, createsKey }: Change,
): void {
  for (let quota = innermost; quota !== undefined; quota = quota.parent) {
    const sum = changes.get(quota) ?? { bytes: 0, keys: 0, createsKey: false };
    sum.bytes += bytes;
    sum.keys += keys;
    sum.createsKey ||= createsKey;
    changes.set(quota, sum);
  }
}

/** `isDeletedFirst` says that the request deletes the key before it puts it. The deletion is counted separately. */
function changeOfPut(put: PutCommand, store: MvccStore, isDeletedFirst: boolean): Change {
  const stored = store.usedBytesOf(put.key);
  const replaced = isDeletedFirst ? 0 : stored;
  const written = put.ignoreValue && replaced > 0 ? replaced : put.key.length + put.value.length;
  return { bytes: written - replaced, keys: replaced > 0 ? 0 : 1, createsKey: stored === 0 };
}

/** Returns the limit that the put would exceed, or undefined if it fits. */
export function excessOfPut(
  put: PutCommand,
  quotas: PrefixQuotas,
  store: MvccStore,
): QuotaExcess | undefined {
  const { key, value } = put;
  if (quotas.hasRoom(key, key.length + value.length, 1)) return undefined;
  const changes = new Map<PrefixQuota, Change>();
  addChange(changes, quotas.find(key), changeOfPut(put, store, false));
  return firstExcess(changes);
}

/** Returns the puts and deletions that a transaction will run, in their order. */
function writesOf(
  path: TxnPath,
  writes: (PutCommand | DeleteRangeCommand)[] = [],
): (PutCommand | DeleteRangeCommand)[] {
  path.ops.forEach((op, n) => {
    const nested = path.nested[n];
    if (nested !== undefined) writesOf(nested, writes);
    else if (op.type === 'put' || op.type === 'deleteRange') writes.push(op);
  });
  return writes;
}

/** Whether every quota that a transaction writes to would have room for all of its puts, even if they all created keys there. */
export function surelyFits(path: TxnPath, quotas: PrefixQuotas): boolean {
  if (quotas.all.length === 0) return true;
  const puts = writesOf(path).filter((write) => write.type === 'put');
  let bytes = 0;
  for (const { key, value } of puts) bytes += key.length + value.length;
  return puts.every(({ key }) => quotas.hasRoom(key, bytes, puts.length));
}

/** Returns a limit that the transaction would exceed, or undefined if it fits. The store must not be written between the steps. */
export function* excessOfTxn(
  path: TxnPath,
  quotas: PrefixQuotas,
  store: MvccStore,
  meter: WorkMeter,
): Steps<QuotaExcess | undefined> {
  // Validation allows one put of a key. It lets a deletion follow that put in a nested transaction, and one without an end precede it.
  const deleted = new KeyIntervals();
  const lastingPuts: PutCommand[] = [];
  for (const write of writesOf(path).reverse()) {
    if (write.type === 'deleteRange') {
      const end = rangeEnd(write.range) ?? BEYOND_ALL;
      deleted.add({ type: 'range', start: rangeStart(write.range), end });
    } else if (!deleted.has(write.key)) lastingPuts.push(write);
  }
  const changes = new Map<PrefixQuota, Change>();
  for (const put of lastingPuts.reverse()) {
    meter.spend(COST_US.record);
    if (meter.isSpent) yield;
    addChange(changes, quotas.find(put.key), changeOfPut(put, store, deleted.has(put.key)));
  }
  for (const { start, end } of deleted.merged()) {
    const range = { start: start as Key, end: end === BEYOND_ALL ? undefined : (end as Key) };
    yield* store.visitUsedBytes(range, meter, (key, bytes) => {
      addChange(changes, quotas.find(key), { bytes: -bytes, keys: -1, createsKey: false });
    });
  }
  return firstExcess(changes);
}
