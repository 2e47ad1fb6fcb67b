/**
 * Goal: under writes that never stop, each background task ends with a slow dependency, and is reported as overdue with one that keeps
 * failing, while the others go on. Method: one member in memory, of whose proposals and disk operations some are delayed or refused.
 */
import { kvService, leaseService } from '@kv/proto';
import { idempotencyService } from '@kv/proto/idempotency';
import { quotasService } from '@kv/proto/quotas';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { MemberConfig } from './ports/member-config.js';
import { RequestField } from './requests/entry-codec.js';
import { RESULTS_TICK_FIELD } from './requests/features/idempotency-keys.js';
import { COUNT_QUOTA } from './requests/features/quotas.js';
import { bytes, MemoryMember, put, taskMetrics } from './testing/index.js';

const MINUTE_MS = 60_000;
/** Few heartbeats keep long periods of simulated time cheap. */
const SLOW = { heartbeatIntervalMs: 5000, electionTimeoutMs: 25_000 };

async function open(config: Partial<MemberConfig> = {}) {
  const metrics = taskMetrics();
  const member = await MemoryMember.open({ config: { ...SLOW, ...config }, metrics });
  onTestFinished(() => member.powerOff());
  const { clock } = member;
  const { replica, state, storage } = member.member.context();
  const { proposer } = replica;
  const [draft, propose] = [proposer.draft.bind(proposer), proposer.propose.bind(proposer)];
  /** What happens to the proposals of each kind: a delay in milliseconds, or a refusal. */
  const faults = new Map<number, number | 'refused'>();
  // The member proposes each of its own requests right after it has drafted it.
  let field = 0;
  proposer.draft = (...args) => {
    [field] = args;
    return draft(...args);
  };
  proposer.propose = (drafted, waiter, term) => {
    const fault = faults.get(field);
    field = 0;
    if (fault === undefined) propose(drafted, waiter, term);
    else if (fault === 'refused') waiter.failed('tooManyRequests');
    else
      clock.after(fault, () => {
        propose(drafted, waiter, term);
      });
  };
  const writeFor = async (ms: number): Promise<void> => {
    for (let n = 0; n < 20; n++) {
      await member.call(kvService.put, put('hot', 'value'));
      await clock.advance(ms / 20);
    }
  };
  const grant = async (count: number): Promise<void> => {
    const request = leaseService.leaseGrant.request.encode({ ID: 0n, TTL: 40n });
    for (let n = 1; n <= count; n++) {
      member.begin(leaseService.leaseGrant, request);
      if (n % 500 === 0 || n === count) await clock.settle();
    }
  };
  const leases = (): number => [...state.lessor.leases()].length;
  return { member, clock, metrics, state, ...storage, faults, writeFor, grant, leases };
}

describe.each([
  ['auto-compaction', RequestField.compact, 17],
  ['lease-expiry', RequestField.leaseRevoke, 6],
  ['idempotency-expiry', RESULTS_TICK_FIELD, 6],
  ['quota-count', COUNT_QUOTA.field, 16],
])('%s', (task, field, overdueMinutes) => {
  /** Gives all four tasks something to do. */
  async function openWithWork(fault: number | 'refused') {
    const bench = await open({
      autoCompaction: { mode: 'periodic', retentionMs: 30_000 },
      idempotencyRetentionMs: 20_000,
    });
    const { member, state, store } = bench;
    const { since } = await member.call(idempotencyService.since, {});
    bench.faults.set(field, fault);
    await member.call(kvService.put, put('hot', 'once'), {
      'idempotency-key': 'key',
      'idempotency-since': since,
    });
    await bench.grant(1);
    const quota = { prefix: bytes('h'), maxBytes: -1n, maxKeys: 9n, maxBytesPerSecond: -1n };
    member.begin(quotasService.set, quotasService.set.request.encode(quota));
    const unfinished = (): string[] =>
      Object.entries({
        'auto-compaction': store.finishedCompactRevision < 0,
        'lease-expiry': bench.leases() > 0,
        'idempotency-expiry': state.results.size > 0,
        'quota-count': state.quotas.all[0]?.isCounting !== false,
      }).flatMap(([name, isUnfinished]) => (isUnfinished ? [name] : []));
    return { ...bench, unfinished };
  }

  it('ends although its proposals are slow', async () => {
    const { writeFor, unfinished, metrics } = await openWithWork(5000);
    await writeFor(2 * MINUTE_MS);
    expect([unfinished(), metrics.overdue()]).toEqual([[], {}]);
  });

  it('is overdue while its proposals fail, and starves no other task', async () => {
    const { writeFor, unfinished, metrics, faults } = await openWithWork('refused');
    await writeFor(overdueMinutes * MINUTE_MS);
    expect([unfinished(), metrics.overdue()]).toEqual([[task], { [task]: 'failing' }]);
    faults.clear();
    await writeFor(MINUTE_MS);
    expect([unfinished(), metrics.overdue()]).toEqual([[], {}]);
  });
});

describe('the queue of expired leases', () => {
  it('keeps up with steady expiries after a burst, although revocations are slow', async () => {
    const { clock, faults, grant, leases } = await open();
    faults.set(RequestField.leaseRevoke, 2000);
    await grant(200);
    for (let n = 0; n < 15; n++) {
      await grant(20);
      await clock.advance(5000);
    }
    await clock.advance(50_000);
    expect(leases()).toBe(0);
  });

  it('may be long when proposals begin to be refused', async () => {
    const { member, clock, faults, grant, leases } = await open();
    faults.set(RequestField.leaseRevoke, 6000);
    await grant(5000);
    await clock.advance(45_500);
    faults.set(RequestField.leaseRevoke, 'refused');
    await clock.advance(2000);
    faults.clear();
    await clock.advance(10_000);
    await member.call(kvService.put, put('still', 'serving'));
    expect(leases()).toBe(0);
  });
});

describe('the removal of compacted history', () => {
  const compact = (member: MemoryMember, revision: number) =>
    member.begin(
      kvService.compact,
      kvService.compact.request.encode({ revision: BigInt(revision), physical: true }),
    );

  it('responds to a physical compaction although later ones keep coming', async () => {
    const { member, store, writeFor } = await open({
      compactionBatchLimit: 20,
      compactionSleepIntervalMs: 1000,
    });
    for (let n = 0; n < 60; n++) await member.call(kvService.put, put(`old${n}`, 'value'));
    const first = compact(member, store.revision);
    for (let n = 0; n < 4; n++) {
      await writeFor(2000);
      compact(member, store.revision);
    }
    expect(first.end?.type).toBe('ok');
  });

  it('is overdue while a reader holds it back', async () => {
    const { member, store, writeFor, metrics } = await open({
      compactionSleepIntervalMs: MINUTE_MS,
    });
    const pin = store.pin(store.revision);
    await writeFor(1000);
    compact(member, store.revision);
    await writeFor(61 * MINUTE_MS);
    expect(metrics.overdue()).toEqual({ compaction: 'slow' });
    pin.release();
    await writeFor(MINUTE_MS);
    expect(metrics.overdue()).toEqual({});
  });
});

describe('the deletion of old WAL files', () => {
  it('is overdue while it is very slow, and then recurs', async () => {
    const { clock, wal, writeFor, metrics } = await open({ snapshotCount: 2 });
    const purge = vi
      .spyOn(wal, 'purge')
      .mockImplementationOnce(() =>
        new Promise<void>((resolve) => clock.after(15 * MINUTE_MS, resolve)).then(() => []),
      );
    await writeFor(14 * MINUTE_MS);
    expect(metrics.overdue()).toEqual({ checkpoint: 'slow' });
    await writeFor(6 * MINUTE_MS);
    expect(metrics.overdue()).toEqual({});
    expect(purge.mock.calls.length).toBeGreaterThan(2);
  });

  it('stops the member if it fails, as in etcd', async () => {
    const { member, wal, writeFor } = await open({ snapshotCount: 2 });
    vi.spyOn(wal, 'purge').mockRejectedValue(new Error('permission denied'));
    await expect(writeFor(MINUTE_MS)).rejects.toThrow();
    expect((await member.member.failed).message).toContain('permission denied');
  });
});
