/** Goal: the figures of the suite `clients` mean what its README says. Method: invented observations. */
import { expect, test } from 'vitest';
import { figuresOf, hasSettled, isWorking, lossesOf, type Span } from './figures.js';
import { observed, type Observation } from './protocol.js';

const SPAN: Span = { faultMs: 10_000, healedMs: 30_000, originMs: 10_000, endMs: 50_000 };
const NO_STREAMS = { leases: 0, watches: 0 };

/** One request is sent in every second, and takes 10 ms unless `special` says otherwise. */
function requests(special: (second: number) => Partial<Observation> | false): Observation[] {
  return Array.from({ length: 50 }, (_, n) =>
    observed('dns', 'request', { sentMs: 1000 * n, atMs: 1000 * n + 10, ...special(n) }),
  );
}

const failing = (...ranges: [number, number][]): Observation[] =>
  requests((n) => ranges.some(([from, to]) => n >= from && n <= to) && { error: 'failed' });

const signs = (kind: Observation['kind'], session: number, ...seconds: number[]): Observation[] =>
  seconds.map((second) => observed('dns', kind, { session, atMs: 1000 * second }));

const servedAfterMs = (all: Observation[], span = SPAN): number =>
  figuresOf(all, NO_STREAMS, span).servedAfterMs;

test('failures count from the start of the fault, and their share covers only the fault', () => {
  expect(figuresOf(failing([3, 3], [24, 33]), NO_STREAMS, SPAN)).toMatchObject({
    failed: 10,
    failedPercent: 100 / 3,
  });
  const late = requests((n) => n === 12 && { atMs: 17_500 });
  expect(figuresOf(late, NO_STREAMS, SPAN).failed).toBe(1);
});

test('service returns with the first five seconds of prompt responses after the first trouble', () => {
  expect(servedAfterMs(failing())).toBe(0);
  expect(servedAfterMs(failing([10, 12]))).toBe(3010);
  expect(servedAfterMs(failing([10, 12], [16, 16], [30, 30]))).toBe(7010);
  expect(servedAfterMs(failing([20, 21]))).toBe(12_010);
  expect(servedAfterMs(requests((n) => n === 10 && { atMs: 11_500 }))).toBe(1010);
});

test('after a fault of the whole cluster, the time counts from its end', () => {
  expect(servedAfterMs(failing([10, 33]), { ...SPAN, originMs: 30_000 })).toBe(4010);
});

test('with a recurring fault, the time counts from the start of the worst period', () => {
  expect(servedAfterMs(failing([10, 10], [20, 22]), { ...SPAN, periodMs: 10_000 })).toBe(3010);
});

test('service has not returned if the last requests may still be open, or if none was reported', () => {
  expect(servedAfterMs(failing([10, 41]))).toBe(Infinity);
  expect(servedAfterMs([])).toBe(Infinity);
});

test('a lease or a watch that falls silent counts like one that reports its end', () => {
  const all = [
    ...signs('renewed', 0, 9, 31),
    ...signs('renewed', 1, 9, 29),
    ...signs('leaseLost', 2, 20),
    ...signs('renewed', 2, 35),
    ...signs('event', 0, 9, 11, 31, 48),
    ...signs('event', 1, 9, 44),
    ...signs('event', 2, 48),
    ...signs('watchEnded', 2, 49),
  ];
  expect(figuresOf(all, { leases: 3, watches: 3 }, SPAN)).toMatchObject({
    leasesLost: 2,
    watchesEnded: 2,
    watchGapMs: 20_000,
  });
});

test('a round waits for service and for silent streams, but not for those that have ended', () => {
  const streams = { leases: 1, watches: 1 };
  const over = [...signs('leaseLost', 0, 20), ...signs('watchEnded', 0, 20)];
  expect(hasSettled([...failing(), ...over], streams, SPAN)).toBe(true);
  expect(hasSettled([...failing([30, 41]), ...over], streams, SPAN)).toBe(false);
  expect(hasSettled([...failing(), ...over.slice(1)], streams, SPAN)).toBe(false);
  expect(isWorking([...failing(), ...over], streams, 21_000)).toBe(false);
  const alive = [...signs('renewed', 0, 20), ...signs('event', 0, 20)];
  expect(isWorking([...failing(), ...alive], streams, 21_000)).toBe(true);
});

test('a cell loses with more lost leases than etcd, or with service more than 2 s later', () => {
  const etcd = { ...figuresOf(failing(), NO_STREAMS, SPAN), leasesLost: 1, servedAfterMs: 1000 };
  expect(lossesOf({ ...etcd, servedAfterMs: 3000, failed: 9 }, etcd)).toEqual([]);
  expect(lossesOf({ ...etcd, servedAfterMs: 3001, leasesLost: 2 }, etcd)).toEqual([
    'lease',
    'service',
  ]);
  const never = { ...etcd, servedAfterMs: Infinity };
  expect(lossesOf(never, never)).toEqual([]);
});
