/** Goal: each rule of the judge holds by itself, and its next time is never too late. Method: records that are written by hand, and random ones. */
import { expect, test } from 'vitest';
import { EndpointRecord, judge, queuedUntilMs, Rank, rankOf, type Action } from './judge.js';

type Fields = Partial<EndpointRecord>;

const recordOf = (fields: Fields): EndpointRecord =>
  Object.assign(new EndpointRecord(), { isReady: true }, fields);
const served = (sentAtMs: number, atMs = sentAtMs + 5): EndpointRecord['probe'] => ({
  sentAtMs,
  atMs,
});

const read = { uses: new Set([{ beganAtMs: 0, sentAtMs: 0 }]) };
const silent = { ...read, askedAtMs: 250, isChecking: true, checkSentAtMs: 250 };
const watch = {
  uses: new Set([{ beganAtMs: -9_000, sentAtMs: undefined, supervisedAs: 'stream' } as const]),
};
/** The endpoint has had a probe at 0, and needs no check for its silence. */
const missed = { ...watch, missedSinceMs: 0, probeDueAtMs: 4_000, heardAtMs: -1, quietCount: 9 };
const witness = { probe: served(1_000), settledAtMs: 1_005 };
const retried = { ...missed, retrialAtMs: 1_005 };

test.each<[string, number, Fields, Fields | undefined, Action[]]>([
  ['a silent endpoint gets a check', 250, read, {}, ['ask']],
  ['the only endpoint gets none', 250, read, undefined, []],
  ['it is not frozen without a witness', 9_000, silent, {}, []],
  ['it is frozen by a later check', 555, silent, { check: served(550) }, ['frozen']],
  ['it is not frozen by an earlier check', 555, silent, { check: served(540) }, []],
  ['it is not frozen by a slow check', 999, silent, { check: served(550, 700) }, []],
  ['a late probe gets a second chance', 1_005, missed, witness, ['retrial']],
  ['an endpoint that misses that too lags', 2_005, retried, witness, ['lagging']],
  ['a slow witness gives it longer', 2_500, retried, { probe: served(0, 900) }, []],
  ['without a witness it gets a new connection', 2_000, missed, undefined, ['replace']],
  ['not while bytes arrive', 2_000, { ...missed, heardAtMs: 1_900 }, undefined, ['check']],
  [
    'unless a later request has overtaken the probe',
    2_000,
    { ...missed, heardAtMs: 1_900, receiptMs: 1_000 },
    undefined,
    ['replace'],
  ],
  [
    'it does not lag while earlier calls get their responses',
    2_005,
    { ...retried, oldestAnswered: served(-50, 1_900), receiptMs: 1_500, checkSentAtMs: 1_500 },
    witness,
    [],
  ],
  ['probes end with the last stream', 500, { missedSinceMs: 0 }, {}, ['dismiss']],
])('%s', (_name, nowMs, own, other, actions) => {
  const all = [recordOf(own), ...(other === undefined ? [] : [recordOf(other)])];
  expect(judge(all[0] ?? expect.unreachable(), all, Infinity, nowMs).actions).toEqual(actions);
});

test('new calls avoid an endpoint from its retrial on', () => {
  const ranks = [missed, retried].map((fields) => rankOf(recordOf(fields), 1_500));
  expect(ranks).toEqual([Rank.healthy, Rank.failing]);
});

test('responses to later calls do not make a request count as queued', () => {
  const record = recordOf({ oldestAnswered: served(100, 900), heardAtMs: 900, receiptMs: 100 });
  expect([queuedUntilMs(record, 50), queuedUntilMs(record, 100)]).toEqual([-Infinity, 1_900]);
});

test('no verdict changes before its next time', () => {
  let state = 1;
  const below = (limit: number): number => (state = (state * 48_271) % 0x7fff_ffff) % limit;
  const past = (): number => -below(6_000);
  const maybe = <T>(value: T): T | undefined => (below(2) === 0 ? value : undefined);
  const randomRecord = (): EndpointRecord =>
    recordOf({
      ...maybe(below(2) === 0 ? read : watch),
      isReady: below(4) > 0,
      isChecking: below(2) === 0,
      heardAtMs: past(),
      receiptMs: past(),
      oldestAnswered: served(past() - 500, -below(500)),
      askedAtMs: maybe(past()),
      checkSentAtMs: past(),
      check: served(past()),
      missedSinceMs: maybe(past()),
      retrialAtMs: maybe(past()),
      settledAtMs: past(),
      probe: served(past()),
      probeDueAtMs: past() + 4_000,
      suspectUntilMs: past() + 2_000,
      laggingUntilMs: past() + 2_000,
    });
  for (let round = 0; round < 3_000; round++) {
    const own = randomRecord();
    const all = [own, ...Array.from({ length: below(3) }, randomRecord)];
    const freshFromMs = maybe(past() + 3_000) ?? Infinity;
    const verdict = judge(own, all, freshFromMs, 0);
    expect(verdict.nextAtMs).toBeGreaterThan(0);
    expect(judge(own, all, freshFromMs, Math.min(60_000, verdict.nextAtMs) - 0.5)).toEqual(verdict);
  }
});
