/** Creates a key, with a new lease if it is to expire. */
import type { Bytes } from '@kv/ctl/browser';
import { kvService, PutRequest } from '@kv/proto/kv';
import { leaseService } from '@kv/proto/lease';
import { toBytes } from '../data/bytes.js';
import { isInDoubt } from './problems.js';
import type { Session } from './session.js';
import { writeSteps } from './writes.js';

export interface NewPair {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly ttlSeconds: number | undefined;
  /** Set to replace a key that exists. The guard against that needs the permission to read, which a write-only role lacks. */
  readonly isUnguarded: boolean;
}

/** Resolves with false if the key exists, in which case nothing was written. Nothing renews the lease. */
export async function createKey(
  session: Session,
  { key, value, ttlSeconds, isUnguarded }: NewPair,
): Promise<boolean> {
  const { raw } = session.client;
  const lease =
    ttlSeconds === undefined
      ? 0n
      : (await raw.call(leaseService.leaseGrant, { TTL: BigInt(ttlSeconds), ID: 0n })).ID;
  let mayExist = true;
  try {
    if (isUnguarded) {
      await raw.call(
        kvService.put,
        PutRequest.create({ key: toBytes(key), value: toBytes(value), lease }),
      );
      return true;
    }
    mayExist = await writeSteps(session, [
      { key, guard: 0n, before: undefined, after: { value, lease } },
    ]);
    return mayExist;
  } catch (error) {
    mayExist = isInDoubt(error);
    throw error;
  } finally {
    // Revoking the lease would delete a key that was written after all. In doubt, the lease is left to expire.
    if (!mayExist && lease !== 0n)
      await raw.call(leaseService.leaseRevoke, { ID: lease }).catch(() => undefined);
  }
}
