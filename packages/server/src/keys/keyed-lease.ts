/**
 * The lease of a `PUT ?ttl` with an idempotency key. Every attempt must send the same put, so every attempt gets the same lease id from the
 * kept result of the grant. If an earlier put failed, that lease has since lost some of its time, or has expired.
 */
import { leaseService } from '@kv/proto';
import type { LeaseGrantResponse } from '@kv/proto';
import { findWireErrorKey } from '@kv/proto/errors';
import type { WireErrorKey } from '@kv/proto/errors';
import { RpcError } from '@kv/rpc';
import type { Caller } from './caller.js';

/** Calls `write` so that, if it is applied now, its lease has the whole TTL. A replay of an applied write leaves the lease as it is. */
export async function withFreshLease<Result>(
  caller: Caller,
  { ID, TTL }: LeaseGrantResponse,
  write: () => Promise<Result>,
): Promise<Result> {
  // The request is denied only if the lease has keys, which the caller may not read.
  const state = await unless(
    'permissionDenied',
    caller.call(leaseService.leaseTimeToLive, { ID, keys: true }),
  );
  if (state?.keys.length === 0 && state.TTL >= 0n) {
    const responses = caller.read(leaseService.leaseKeepAlive, { ID });
    try {
      await responses[Symbol.asyncIterator]().next();
    } finally {
      responses.cancel();
    }
  }
  const result = await unless('leaseNotFound', write());
  if (result !== undefined) return result;
  // A concurrent attempt may have granted the lease again already.
  await unless('leaseExists', caller.call(leaseService.leaseGrant, { ID, TTL }));
  return write();
}

/** Returns the response, or undefined if the request fails with the `expected` error. */
async function unless<Response>(
  expected: WireErrorKey,
  request: Promise<Response>,
): Promise<Response | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof RpcError && findWireErrorKey(error.message) === expected) return undefined;
    throw error;
  }
}
