/** Goal: both hash checks recur under steady writes whatever the other does, and one that compares nothing is overdue. */
import { silentLogger } from '@kv/base';
import type { KeyValueHash } from '@kv/mvcc';
import { toTerm } from '@kv/raft';
import { expect, it, vi } from 'vitest';
import type { MemberId } from '../../../ports/ids.js';
import { taskMetrics } from '../../../testing/overdue-tasks.js';
import { FakeClock } from '../../../testing/time/fake-clock.js';
import { CorruptionChecker, type CorruptionCheckerParts } from './corruption-checker.js';
import { HASH_REFUSALS } from './peer-hash.js';

const MINUTE_MS = 60_000;
const PEER = 2n as MemberId;

function setUp(changed: Partial<CorruptionCheckerParts> = {}) {
  const [clock, metrics, log] = [new FakeClock(), taskMetrics(), vi.fn()];
  // The store gets a revision and a compaction in every millisecond.
  const hash = () => ({
    hash: 1,
    compactRevision: 1,
    hashRevision: clock.monotonicMs(),
    revision: clock.monotonicMs(),
  });
  new CorruptionChecker({
    self: 1n as MemberId,
    clock,
    metrics,
    logger: { ...silentLogger, log },
    hasher: { hashAt: () => Promise.resolve(hash()) },
    compactionHashes: () => [hash() as unknown as KeyValueHash],
    askOthers: () =>
      new Promise<void>((resolve) => clock.after(5000, resolve)).then(() => [
        { type: 'hash', id: PEER, ...hash() },
      ]),
    linearizableRead: () => Promise.resolve(),
    proposer: undefined as never,
    leaderTerm: () => toTerm(1),
    periodMs: MINUTE_MS,
    compactionPeriodMs: MINUTE_MS,
    ...changed,
  }).start();
  const finished = () =>
    ['peer corruption', 'compaction hash'].map(
      (name) => log.mock.calls.filter(([, message]) => message === `finished ${name} check`).length,
    );
  return { clock, metrics, finished };
}

it('runs both checks with a slow peer, although they are always due together', async () => {
  const { clock, metrics, finished } = setUp();
  await clock.advance(20.5 * MINUTE_MS);
  expect([finished(), metrics.overdue()]).toEqual([[20, 20], {}]);
});

it.each([
  ['slow', () => new Promise<never>(() => undefined)],
  ['failing', () => Promise.reject(new Error('input/output error'))],
])('compares compactions while the hash of the store is %s', async (cause, hashAt) => {
  const { clock, metrics, finished } = setUp({ hasher: { hashAt } });
  await clock.advance(20.5 * MINUTE_MS);
  expect([finished(), metrics.overdue()]).toEqual([[0, 20], { 'hash-check': cause }]);
});

it.each([
  [{ compactionPeriodMs: 0 }, 'timed out', 'failing'],
  [{ periodMs: 0 }, 'timed out', 'failing'],
  [{ periodMs: 0 }, HASH_REFUSALS.compacted, undefined],
])('with %o and the response "%s", has the cause %s', async (periods, reason, cause) => {
  const { clock, metrics } = setUp({
    ...periods,
    askOthers: () => Promise.resolve([{ type: 'none', id: PEER, reason }]),
  });
  await clock.advance(20 * MINUTE_MS);
  expect(metrics.overdue()['hash-check']).toBe(cause);
});
