/** The checks of arguments that several entry points of the store share. Each throws a TypeError that names the argument. */
import { checkBytes, checkInt64, checkKey, wrongArgument } from '@kv/wire';
import type { Key, LeaseId } from '../model.js';

const PRINTABLE_ASCII = /^[ -~]+$/;

/** A store may have other buckets than those of `BucketName`, such as the one with its fingerprint. */
export function checkBucketName(name: unknown): void {
  if (typeof name !== 'string' || !PRINTABLE_ASCII.test(name))
    throw wrongArgument("a bucket's name", "ASCII text, such as 'lease'", name);
}

export function checkPut(key: Key, value: Uint8Array, lease: LeaseId): void {
  checkKey(key, 'key');
  checkBytes(value, 'value');
  if (typeof lease !== 'bigint') throw wrongArgument('lease', 'a bigint, or 0n for none', lease);
  if (lease !== 0n) checkInt64(lease, 'lease');
}
