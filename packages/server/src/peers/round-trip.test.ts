/**
 * Tests the schedule of round-trip probes to a peer: the first after five seconds, then one every thirty, sooner after
 * a failure, and none after `close`.
 */
import { expect, it } from 'vitest';
import { FakeClock } from '@kv/member/testing';
import { RoundTripProbe } from './round-trip.js';

it('probes on schedule, and measures only successful responses', async () => {
  const clock = new FakeClock();
  const asked: number[] = [];
  const measured: number[] = [];
  const startMs = clock.monotonicMs();
  let status = 503;
  const probe = new RoundTripProbe({
    clock,
    urls: { current: () => 'http://b:1' },
    client: {
      send: ({ url, method }) => {
        expect([method, url]).toEqual(['GET', 'http://b:1/raft/probing']);
        asked.push(clock.monotonicMs() - startMs);
        const answer = { status, headers: {}, body: Buffer.alloc(0) };
        return asked.length === 2 ? Promise.reject(new Error('gone')) : Promise.resolve(answer);
      },
    },
    measured: (durationMs) => measured.push(durationMs),
    drifted: () => expect.unreachable('a response without a time shows no drift'),
  });
  probe.start();
  for (const untilMs of [5000, 5000, 5000]) await clock.advance(untilMs);
  expect(asked).toEqual([5000, 10_000, 15_000]);
  expect(measured).toEqual([]);
  status = 200;
  await clock.advance(5000);
  expect(measured).toEqual([0]);
  await clock.advance(29_999);
  expect(asked).toHaveLength(4);
  await clock.advance(1);
  expect(measured).toEqual([0, 0]);
  probe.close();
  await clock.advance(100_000);
  expect(asked).toHaveLength(5);
});

it.each([
  { aheadMs: 900, tookMs: 0, drifts: [] },
  { aheadMs: 3000, tookMs: 0, drifts: [3000] },
  { aheadMs: -3000, tookMs: 0, drifts: [3000] },
  { aheadMs: 0, tookMs: 4000, drifts: [] },
])(
  'a clock that is $aheadMs ms ahead, in a response after $tookMs ms, is reported as $drifts',
  async ({ aheadMs, tookMs, drifts }) => {
    const clock = new FakeClock();
    const reported: number[] = [];
    const probe = new RoundTripProbe({
      clock,
      urls: { current: () => 'http://b:1' },
      client: {
        send: async () => {
          const body = Buffer.from(
            JSON.stringify({ OK: true, Now: new Date(clock.wallMs() + aheadMs) }),
          );
          if (tookMs > 0) await new Promise<void>((resolve) => clock.after(tookMs, resolve));
          return { status: 200, headers: {}, body };
        },
      },
      measured: () => undefined,
      drifted: (driftMs) => reported.push(driftMs),
    });
    probe.start();
    for (const stepMs of [5000, tookMs]) await clock.advance(stepMs);
    probe.close();
    expect(reported).toEqual(drifts);
  },
);
