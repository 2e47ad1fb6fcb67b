/** Tests what a failed write of a plan says about its effect. */
import { KvError, type RawClient } from '@kv/client/raw';
import { expect, it } from 'vitest';
import { RpcStore } from './rpc-store.js';

it.each([
  ['leaseNotFound', 'definite', '', 'leaseGone'],
  ['leaseNotFound', 'unknown', '', 'unknown'],
  ['tooManyOps', 'definite', '', 'tooLarge'],
  ['tooManyOps', 'unknown', '', 'unknown'],
  ['unrecognized', 'unknown', 'trying to send message larger than max (9 vs. 8)', 'tooLarge'],
] as const)('takes %s with the outcome %s %s for %s', async (code, outcome, message, type) => {
  const call = (): Promise<never> => Promise.reject(new KvError(code, message, { outcome }));
  const store = new RpcStore({
    client: { call } as unknown as RawClient,
    settings: {},
    requestBytesMax: Infinity,
    toBytes: (bytes) => Buffer.from(bytes, 'latin1'),
    fromBytes: (bytes) => Buffer.from(bytes).toString('latin1'),
  });
  const step = { key: 'k', guard: 1n, before: undefined, after: undefined };
  expect(await store.write([step])).toMatchObject({ type });
});
