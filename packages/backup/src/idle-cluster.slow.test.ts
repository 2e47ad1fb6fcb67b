/**
 * Goal: no feature adds timers or messages to an idle cluster unnoticed. Method: three members with the production recipe and a backup run for
 * a minute on the simulated clock, and the test counts. If a change needs more, measure it with the benchmark `control-plane` first.
 */
import {
  MemoryCluster,
  MemoryNetwork,
  ProcessClock,
  put,
  type MemoryMember,
} from '@kv/member/testing';
import { kvService } from '@kv/proto';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { backUp, removeFolders, until } from '../test/memory-backup.js';
import type { ContinuousBackup } from './continuous-backup.js';
import { MemoryTarget } from './testing/memory-target.js';

const SECONDS = 60;
/** The real clock runs all timers whose period is a multiple of this in the same wake-up. */
const SHARED_MS = 500;
const RECIPE = {
  autopilot: true,
  stepAside: true,
  compression: true,
  revisionTimesIntervalMs: 10_000,
  idempotencyRetentionMs: 300_000,
  autoCompaction: { mode: 'periodic', retentionMs: 3_600_000 },
} as const;

const counts = new Map<string, number>();
const count = (what: string, more = 1): void =>
  void counts.set(what, (counts.get(what) ?? 0) + more);

function countTimers(): void {
  for (const kind of ['after', 'every'] as const) {
    const start = Reflect.get(ProcessClock.prototype, kind);
    vi.spyOn(ProcessClock.prototype, kind).mockImplementation(function (
      this: ProcessClock,
      ms,
      callback,
    ) {
      const sort = kind === 'every' && ms % SHARED_MS === 0 ? 'shared' : 'own';
      return start.call(this, ms, () => {
        count(`${this.actor.name} ${sort}`);
        callback();
      });
    });
  }
}

function countMessages(): void {
  const transportOf = Reflect.get(MemoryNetwork.prototype, 'transport');
  vi.spyOn(MemoryNetwork.prototype, 'transport').mockImplementation(function (
    this: MemoryNetwork,
    clock,
  ) {
    const transport = transportOf.call(this, clock);
    const [send, call] = [transport.send.bind(transport), transport.call.bind(transport)];
    transport.send = (messages) => {
      count('messages', messages.length);
      count('packets', new Set(messages.map(({ to }) => to)).size);
      send(messages);
    };
    transport.call = (id, request) => {
      count('requests');
      return call(id, request);
    };
    return transport;
  });
}

/** Returns the counts for each second. Those of the followers are for one of them. */
async function measure(writesPerSecond: number) {
  countTimers();
  countMessages();
  const cluster = await MemoryCluster.open(3, RECIPE);
  const { clock, members } = cluster;
  const target = new MemoryTarget();
  const backups: ContinuousBackup[] = [];
  for (const member of members) {
    backups.push(backUp(member, target, clock));
    // Real members start at different times, so their time samples fall into different ticks of the leader.
    await clock.advance(130);
  }
  const leader = await cluster.leader();
  const request = kvService.put.request.encode(put('key', 'value'));
  leader.begin(kvService.put, request);
  await until(clock, () => backups.some((backup) => backup.status().backup !== null), 'a backup');
  await clock.advance(30_000);
  counts.clear();
  const steps = Math.max(1, SECONDS * writesPerSecond);
  for (let n = 0; n < steps; n++) {
    if (writesPerSecond > 0) members[n % members.length]?.begin(kvService.put, request);
    await clock.advance((1000 * SECONDS) / steps);
  }
  const rateOf = (what: string): number => (counts.get(what) ?? 0) / SECONDS;
  const mostOf = (some: readonly MemoryMember[], sort: string): number =>
    Math.max(...some.map(({ config }) => rateOf(`${config.name} ${sort}`)));
  const rates = {
    leaderWakeUps: mostOf([leader], 'own'),
    followerWakeUps: mostOf(cluster.others(leader), 'own'),
    sharedTimers: mostOf(members, 'shared'),
    messages: rateOf('messages'),
    packets: rateOf('packets'),
    requests: rateOf('requests'),
  };
  await Promise.all(backups.map((backup) => backup.close()));
  await cluster.stop();
  return rates;
}

afterEach(() => {
  vi.restoreAllMocks();
});
afterAll(removeFolders);

it.each([
  {
    writes: 0,
    expected: {
      leaderWakeUps: 10,
      followerWakeUps: 5,
      sharedTimers: 12,
      messages: 40,
      packets: 34,
      requests: 0,
    },
  },
  {
    writes: 6,
    expected: {
      leaderWakeUps: 10,
      followerWakeUps: 5,
      sharedTimers: 12,
      messages: 65,
      packets: 63,
      requests: 1,
    },
  },
])(
  'a cluster with $writes writes a second runs these timers and sends these messages',
  { timeout: 300_000 },
  async ({ writes, expected }) => {
    const rates = Object.entries(await measure(writes));
    expect(Object.fromEntries(rates.map(([what, rate]) => [what, Math.round(rate)]))).toEqual(
      expected,
    );
  },
);
