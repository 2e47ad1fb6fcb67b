import { expect, it } from 'vitest';
import { readRevisionKey, revisionKey } from './etcd-schema.js';

function keyOf(main: bigint): Uint8Array {
  const key = Buffer.from(revisionKey(1, 0));
  key.writeBigInt64BE(main);
  return key;
}

it('tells a revision that is too high for this store from a damaged one', () => {
  expect(readRevisionKey(keyOf(2n ** 53n - 1n))?.main).toBe(Number.MAX_SAFE_INTEGER);
  expect(() => readRevisionKey(keyOf(2n ** 53n + 1n))).toThrow(
    /has the revision 9007199254740993, but this store supports .*--bump-revision/,
  );
  expect(readRevisionKey(keyOf(-1n))).toBeUndefined();
});
