/**
 * A deterministic workload, in which each log index stands for fixed operations. The crash tests apply it both to the
 * store that is killed and to the model that checks what survived.
 */
import type { WriteTxn } from '../api/api.js';
import { bytes } from './backend-harness.js';
import type { NaiveModel } from './naive-model.js';
import type { Key, LeaseId, Revision } from '../model.js';

/** One put or delete of a log entry in the workload. */
type WorkloadOperation =
  | { readonly type: 'put'; readonly key: Key; readonly value: string }
  | { readonly type: 'delete'; readonly key: Key };

const keys = Array.from({ length: 40 }, (_, i) => `key-${String(i).padStart(2, '0')}` as Key);
const NO_LEASE = 0n as LeaseId;

/** A small deterministic hash of two numbers, which stands in for a random number generator. */
function mix(a: number, b: number): number {
  let x = Math.imul(a ^ 0x9e3779b9, 0x85ebca6b) ^ Math.imul(b + 0x7f4a7c15, 0xc2b2ae35);
  x ^= x >>> 15;
  x = Math.imul(x, 0x2c1b3c6d);
  return (x ^ (x >>> 12)) >>> 0;
}

/** Returns the operations of the entry at a log index, in order. */
function operationsOf(index: number): WorkloadOperation[] {
  const count = mix(index, 0) % 4;
  return Array.from({ length: count }, (_, i) => {
    const key = keys[mix(index, 3 * i + 1) % keys.length] ?? ('' as Key);
    if (mix(index, 3 * i + 2) % 5 === 0) return { type: 'delete', key };
    const length = mix(index, 3 * i + 3) % 600;
    return { type: 'put', key, value: `${index}.${i}.`.padEnd(length, 'x') };
  });
}

/**
 * Returns the revision at which entry `index` compacts, given the store's revision at that point. Most entries do not
 * compact, and return undefined.
 */
function compactionOf(index: number, revision: number): Revision | undefined {
  return index % 40 === 0 && revision > 30 ? ((revision - 20) as Revision) : undefined;
}

/** Applies the workload's entries after index `from`, up to and including `to`, in one batch. */
export function applyEntries(store: { begin(): WriteTxn }, from: number, to: number): void {
  const txn = store.begin();
  for (let index = from + 1; index <= to; index++) {
    txn.beginRequest();
    for (const operation of operationsOf(index)) {
      const { key } = operation;
      if (operation.type === 'put') txn.put(key, bytes(operation.value), NO_LEASE);
      else txn.deleteRange({ type: 'single', key });
    }
    const compaction = compactionOf(index, txn.endRequest().revision);
    if (compaction !== undefined) txn.compact(compaction);
    txn.bucket('lease').put(bytes('last'), bytes(`${index}`));
  }
  txn.setConsistentIndex({ index: to, term: 1 });
  txn.end();
}

/** Applies the same entries as `applyEntries` to the naive model. */
export function modelEntries(model: NaiveModel, from: number, to: number): void {
  for (let index = from + 1; index <= to; index++) {
    model.beginRequest();
    for (const operation of operationsOf(index)) {
      const { key } = operation;
      if (operation.type === 'put') model.put(key, operation.value, NO_LEASE);
      else model.deleteRange({ type: 'single', key });
    }
    model.endRequest();
    const compaction = compactionOf(index, model.revision);
    if (compaction !== undefined) model.compact(compaction);
  }
}
