/** Goal: an application's mistake gets an error, and every lease can still be stored and expires. Method: examples, and seeded wrong calls. */
import { makeMistakes, randomFrom } from '@kv/wire/testing';
import { beforeEach, expect, it } from 'vitest';
import {
  decodeLeaseRecord,
  encodeLeaseRecord,
  leaseId,
  leaseRecordKey,
  Lessor,
  Primary,
  type Key,
} from './index.js';

const id = leaseId(1n);
const key = 'session' as Key;
const fail = (): never => {
  throw new Error('my mistake');
};

let lessor: Lessor;
beforeEach(() => {
  lessor = new Lessor({ minTtlSeconds: 2 });
});

it.each([undefined, NaN, 1.5, '5', 5n])('refuses the TTL %s', (ttl) => {
  expect(() => lessor.grant(id, ttl as never)).toThrow('ttlSeconds must be a whole number');
  expect(lessor.size).toBe(0);
});

it('treats the extreme values that a client can send as etcd does', () => {
  const lowest = leaseId(-(2n ** 63n));
  expect(lessor.grant(lowest, -(2 ** 63)).ttlSeconds).toBe(2);
  expect(() => lessor.grant(id, 2 ** 63)).toThrow(
    expect.objectContaining({ code: 'ttl_too_large' }),
  );
  lessor.checkpoint({ id: lowest, remainingTtlSeconds: -(2 ** 63) });
  lessor.attach(lowest, '' as Key);
  expect(lessor.revoke(lowest)).toEqual(['']);
});

it('finishes its work when a callback throws, and reports that afterwards', () => {
  const primary = new Primary(lessor, { beforeExtension: fail });
  primary.promote(0, 0);
  for (const one of [1n, 2n]) lessor.grant(leaseId(one), 5);
  expect(() => {
    primary.settle(0);
  }).toThrow('my mistake');
  expect(primary.due(5000)).toHaveLength(2);

  lessor.attach(id, key);
  primary.onceGone(id, fail);
  expect(lessor.revoke(id)).toEqual([key]);
  expect(() => {
    primary.settle(5000);
  }).toThrow('my mistake');
});

it.each([1, 2, 3, 4])('survives the mistakes of seed %i', async (seed) => {
  const random = randomFrom(seed);
  const primary = new Primary(lessor, { checkpoints: true });
  const anyId = () => leaseId(BigInt(random(8)));
  const stored = () =>
    [...lessor.leases()].map((lease) => decodeLeaseRecord(encodeLeaseRecord(lease)));
  const state = () => [stored(), lessor.attachedKeyCount, primary.isPrimary, primary.nextDueMs];
  let now = 0;
  const neverWorked = await makeMistakes(random, 1000, state, {
    construct: (maybe) =>
      new Primary(
        maybe('lessor', new Lessor(maybe('options', { minTtlSeconds: 1 }))),
        maybe('options', { revokeRetryMs: 1 }),
      ),
    secondPrimary: () => new Primary(lessor),
    grant: (maybe) => lessor.grant(maybe('id', anyId()), maybe('ttlSeconds', 5)),
    revoke: (maybe) => lessor.revoke(maybe('id', anyId())),
    attach: (maybe) => {
      lessor.attach(maybe('id', anyId()), maybe('key', key));
    },
    detach: (maybe) => {
      lessor.detach(maybe('key', key));
    },
    checkpoint: (maybe) =>
      lessor.checkpoint(maybe('checkpoint', { id: anyId(), remainingTtlSeconds: 3 })),
    restore: (maybe) => {
      lessor.restore(maybe('record', stored()));
    },
    recordKey: (maybe) => leaseRecordKey(maybe('id', leaseId(maybe('ID', 1n)))),
    codec: (maybe) =>
      decodeLeaseRecord(
        maybe(
          'bytes',
          encodeLeaseRecord(maybe('record', { id, ttlSeconds: 5, remainingTtlSeconds: 0 })),
        ),
      ),
    promote: (maybe) => {
      primary.promote(maybe('nowMs', now), maybe('extendMs', 1000));
    },
    demote: () => {
      primary.demote();
    },
    due: (maybe) => primary.due(maybe('nowMs', (now += 500)), maybe('max', 9)),
    renew: (maybe) => primary.renew(maybe('id', anyId()), maybe('nowMs', now)),
    timeToLive: (maybe) => primary.timeToLive(maybe('id', anyId()), maybe('nowMs', now)),
    onceGone: (maybe) =>
      primary.onceGone(
        maybe('id', anyId()),
        maybe('callback', () => undefined),
      ),
  });
  expect(neverWorked).toEqual(['secondPrimary']);
  expect([...lessor.leases()]).toMatchObject(stored());
  lessor.restore(stored());
  primary.promote(now, 0);
  expect(primary.due(now)).toEqual([]);
  expect(primary.due(now + 60_000)).toHaveLength(lessor.size);
});

it.each([2n ** 63n, 2n ** 64n + 7n, -(2n ** 63n) - 1n])(
  'refuses the ID %s, which would be stored as another',
  (wide) => {
    const record = { id: wide as never, ttlSeconds: 5, remainingTtlSeconds: 0 };
    expect(() => lessor.grant(record.id, 5)).toThrow('id must be a signed 64-bit number');
    expect(() => leaseRecordKey(record.id)).toThrow('id must be a signed 64-bit number');
    expect(() => encodeLeaseRecord(record)).toThrow('record.id must be a signed 64-bit number');
    expect(lessor.grant(leaseId(wide), 5).id).toBe(BigInt.asIntN(64, wide));
  },
);
