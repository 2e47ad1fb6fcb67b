/**
 * Collects the changes of `MvccStore.write`. The key index cannot be rolled back, so nothing reaches the store until the application's
 * callback has returned and every argument has been checked.
 */
import { checkBytes, checkFunction, checkKeyRange, copyBytes, invariant } from '@kv/wire';
import type { BucketName, BucketWriter, WriteTxn } from '../api/api.js';
import { checkBucketName, checkPut } from '../api/arguments.js';
import type { Key, KeyRange, LeaseId } from '../model.js';

/** The changes of one `MvccStore.write`. They take effect in order once its callback has returned. All bytes are copied. */
export interface Changes {
  /** Writes a key, by default without a lease. */
  put(key: Key, value: Uint8Array, lease?: LeaseId): void;
  deleteRange(range: KeyRange): void;
  bucket(name: BucketName): Pick<BucketWriter, 'put' | 'delete'>;
}

type Change = (txn: WriteTxn) => unknown;

/** Runs the callback, and returns the changes that it has asked for. */
export function collectChanges(callback: (changes: Changes) => unknown): readonly Change[] {
  checkFunction(callback, 'callback');
  const collected: Change[] = [];
  let isOpen = true;
  const changes = changesInto((change) => {
    invariant(isOpen, 'changes are made before the callback of write() returns');
    collected.push(change);
  });
  try {
    const result = callback(changes);
    if (typeof result !== 'object' || result === null || !('then' in result)) return collected;
    // The rest of an async callback fails at its next change. The caller gets the cause below, so that must not end the process.
    Promise.resolve(result).catch(() => undefined);
    throw new TypeError('callback must not be async: await what it needs before calling write()');
  } finally {
    isOpen = false;
  }
}

function changesInto(add: (change: Change) => void): Changes {
  return {
    put(key, value, lease = 0n as LeaseId) {
      checkPut(key, value, lease);
      const copy = copyBytes(value);
      add((txn) => txn.put(key, copy, lease));
    },
    deleteRange(range) {
      checkKeyRange(range);
      const copy = { ...range };
      add((txn) => txn.deleteRange(copy));
    },
    bucket(name) {
      checkBucketName(name);
      return {
        put(key, value) {
          const row = [checkedCopy(key, 'key'), checkedCopy(value, 'value')] as const;
          add((txn) => {
            txn.bucket(name).put(...row);
          });
        },
        delete(key) {
          const copy = checkedCopy(key, 'key');
          add((txn) => {
            txn.bucket(name).delete(copy);
          });
        },
      };
    },
  };
}

function checkedCopy(bytes: Uint8Array, name: string): Uint8Array {
  checkBytes(bytes, name);
  return copyBytes(bytes);
}
