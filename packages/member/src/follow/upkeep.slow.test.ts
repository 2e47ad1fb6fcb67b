/** Goal: a request to the source that is slow or keeps failing starves no other check of a follower, and is reported as overdue. */
import { kvService, leaseService } from '@kv/proto';
import { expect, it } from 'vitest';
import { FollowerBench } from '../../test/follower-bench.js';
import { put } from '../testing/requests.js';

const MINUTE_MS = 60_000;
const hang = (): Promise<never> => new Promise(() => undefined);
const fail = (): Promise<never> => Promise.reject(new Error('too many requests'));

async function following(): Promise<FollowerBench> {
  const bench = await FollowerBench.open({ checkIntervalMs: 5000, hashIntervalMs: MINUTE_MS });
  await bench.follow();
  return bench;
}

async function writeFor({ source, clock }: FollowerBench, minutes: number): Promise<void> {
  for (let n = 0; n < minutes; n++) {
    await source.call(kvService.put, put('key', 'value'));
    await clock.advance(MINUTE_MS);
  }
}

const grant = ({ source }: FollowerBench): Promise<unknown> =>
  source.call(leaseService.leaseGrant, { ID: 0n, TTL: 9000n });
const leaseCount = ({ context }: FollowerBench): number =>
  [...context.state.lessor.leases()].length;

it.each([
  ['MemberList', 'slow', hang],
  ['HashKV', 'failing', fail],
])('copies leases while %s is %s, and reports that', async (method, cause, fault) => {
  const bench = await following();
  bench.rewrite = (name, response) => (name === method ? fault() : response);
  await writeFor(bench, 6);
  await grant(bench);
  await writeFor(bench, 1);
  expect([leaseCount(bench), bench.metrics.overdue()]).toEqual([1, {}]);
  await writeFor(bench, 15);
  expect(bench.metrics.overdue()).toEqual({ 'follower-checks': cause });
});

it('copies all leases although every twentieth request for a TTL fails', async () => {
  const bench = await following();
  let requests = 0;
  bench.rewrite = (name, response) =>
    name === 'LeaseTimeToLive' && ++requests % 20 === 0 ? fail() : response;
  for (let n = 0; n < 50; n++) await grant(bench);
  await writeFor(bench, 3);
  expect(leaseCount(bench)).toBe(50);
});
