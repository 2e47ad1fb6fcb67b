/**
 * Measures the *use* of keys: how many exist, and the bytes of their keys and current values. It depends only on the log, and not on the
 * storage engine, on compression or on revisions, so quotas by prefix can decide by it on every member alike.
 */
import { varint64Size, varintSize } from '@kv/wire';
import { NO_ACCOUNT } from '../api/key-use.js';
import { COST_US, type Steps, type WorkMeter } from '../api/work-meter.js';
import { borrowValue } from '../codec/record.js';
import type { StoreCore } from '../core/store-core.js';
import type { Key, Revision } from '../model.js';
import { RevisionPin } from './read-view.js';

/** Returns the bytes of the key and the value of the record `seq`. `revisionBefore` is the revision before the running request. */
function usedBytesOf(
  core: StoreCore,
  key: Key,
  entry: number,
  seq: number,
  revisionBefore: number,
): number {
  return knownUseOf(core, key, entry, seq, revisionBefore) || loadedUseOf(core, key, seq);
}

/** Like `usedBytesOf` for the newest record of a key, but returns 0 instead of reading the record of a key that has no account. */
export function replacedUseOf(
  core: StoreCore,
  key: Key,
  entry: number,
  revisionBefore: number,
): number {
  const seq = core.index.seqAt(entry, Infinity);
  const known = knownUseOf(core, key, entry, seq, revisionBefore);
  if (known > 0 || core.useTracker?.accountOf(key) === NO_ACCOUNT) return known;
  return loadedUseOf(core, key, seq);
}

function loadedUseOf(core: StoreCore, key: Key, seq: number): number {
  return key.length + borrowValue(core.loadOnce(seq, key)).length;
}

/** For the newest record of a key, the use follows from the length of its encoded KeyValue, which the index holds. Returns 0 if it does not. */
function knownUseOf(
  core: StoreCore,
  key: Key,
  entry: number,
  seq: number,
  revisionBefore: number,
): number {
  const { index } = core;
  // Each field of the message has a tag of one byte.
  let rest = index.isNewest(entry, seq) ? index.bytesOf(entry, seq) : 0;
  if (rest > 0 && index.hasLease(entry)) {
    const lease = index.main(entry) > revisionBefore ? 0n : (core.useTracker?.leaseOf(key) ?? 0n);
    rest = lease === 0n ? 0 : rest - 1 - varint64Size(lease);
  }
  if (rest === 0) return 0;
  rest -= 4 + varintSize(key.length) + key.length + varintSize(index.main(entry));
  rest -= varintSize(index.created(entry)) + varintSize(index.version(entry));
  // An empty value has no field. Any other has a tag, and its length as a varint.
  if (rest === 0) return key.length;
  let lengthBytes = 1;
  while (varintSize(rest - 1 - lengthBytes) > lengthBytes) lengthBytes++;
  return key.length + rest - 1 - lengthBytes;
}

/** Returns the bytes of a key and its value, or 0 if the key does not exist. Call it between requests. */
export function currentUse(core: StoreCore, key: Key): number {
  core.guard();
  const { revision } = core.state;
  const entry = core.index.find(key);
  const seq = entry === 0 ? 0 : core.index.seqAt(entry, revision);
  return seq === 0 ? 0 : usedBytesOf(core, key, entry, seq, revision);
}

/** Visits the keys in `[start, end)` as of the first step. It holds back compaction until it ends, so do not abandon it without `return`. */
export function* visitUse(
  core: StoreCore,
  start: Key,
  end: Key | undefined,
  meter: WorkMeter,
  visit: (key: Key, bytes: number) => void,
): Steps<void> {
  const { index } = core;
  const { revision } = core.state;
  const pin = new RevisionPin(core, revision as Revision);
  try {
    for (let position: Key | undefined = start; position !== undefined;) {
      if (meter.isSpent) yield;
      core.guard();
      const from: Key = position;
      let isFirst = true;
      position = undefined;
      index.walk(from, end, (entry) => {
        if (!isFirst && meter.isSpent) {
          position = index.key(entry);
          return false;
        }
        isFirst = false;
        meter.spend(COST_US.visit);
        const seq = index.seqAt(entry, revision);
        if (seq === 0) return true;
        const key = index.key(entry);
        const bytes = usedBytesOf(core, key, entry, seq, revision);
        const isRead = !index.isNewest(entry, seq);
        meter.spend(COST_US.lookup + (isRead ? COST_US.record + bytes * COST_US.byte : 0));
        visit(key, bytes);
        return true;
      });
    }
  } finally {
    pin.release();
  }
}
