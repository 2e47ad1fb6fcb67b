/** Creates a key, with a new lease if it is to expire. */
import type { Bytes } from '@kv/ctl/browser';
import { leaseService } from '@kv/proto/lease';
import type { Session } from './session.js';
import { writeSteps } from './writes.js';

/** Resolves with false if the key exists, in which case nothing was written. Nothing renews the lease. */
export async function createKey(
  session: Session,
  key: Bytes,
  value: Bytes,
  ttlSeconds: number | undefined,
): Promise<boolean> {
  const { raw } = session.client;
  const lease =
    ttlSeconds === undefined
      ? 0n
      : (await raw.call(leaseService.leaseGrant, { TTL: BigInt(ttlSeconds), ID: 0n })).ID;
  // After an error the key may exist, and revoking the lease would delete it. The lease is then left to expire.
  const step = { key, guard: 0n, before: undefined, after: { value, lease } };
  const isWritten = await writeSteps(session, [step]);
  if (!isWritten && lease !== 0n) {
    await raw.call(leaseService.leaseRevoke, { ID: lease }).catch(() => undefined);
  }
  return isWritten;
}
