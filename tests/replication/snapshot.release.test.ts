/**
 * Goal: a member that needs entries which the log no longer holds catches up from a snapshot while clients write, and
 * ends with the same data. Killing the sender or the receiver leaves nothing half done. Method: real processes.
 */
import { Cluster, type Member } from '@kv/harness';
import { afterEach, describe, expect, it, vi } from 'vitest';

const TEST_MS = 300_000;
/** These flags take snapshots often and retain few entries, so a stopped member soon falls behind the log. */
const SHORT_LOG = ['--snapshot-count=1000', '--snapshot-catchup-entries=500'];
const PUTS = 20_000;
const VALUE = 'v'.repeat(256);
const WRITERS = 100;

let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

/** Writes this many keys, many at a time; returns how long each put took, ascending. */
async function putMany(member: Member, count: number, prefix: string): Promise<number[]> {
  const took: number[] = [];
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) {
      const n = next++;
      const startedMs = performance.now();
      await member.client.put(`${prefix}${n % 5000}`, VALUE);
      took.push(performance.now() - startedMs);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return took.sort((a, b) => a - b);
}

async function openWithLaggard(): Promise<{
  readonly leader: Member;
  readonly away: Member;
  readonly other: Member;
}> {
  cluster = await Cluster.start({ args: SHORT_LOG });
  const leader = await cluster.leader();
  const [away, other] = cluster.members.filter((member) => member !== leader);
  if (away === undefined || other === undefined) throw new Error('there are three');
  // A member keeps its whole log for a peer that it has never been connected to, because that peer might not support
  // snapshots.
  for (const { process } of [leader, other]) await process.listenedToBy(2);
  await away.kill();
  await putMany(leader, PUTS, 'k');
  await leader.client.compact();
  return { leader, away, other };
}

const RECEIVED = 'received and saved database snapshot';

describe('a member that was stopped for longer than the log is kept', () => {
  it(
    `comes back by a snapshot after ${PUTS} puts and a compaction, while others write`,
    { timeout: TEST_MS },
    async () => {
      const { leader, away } = await openWithLaggard();
      away.launch();
      const writing = putMany(leader, 5000, 'm');
      await away.process.line(RECEIVED);
      await away.process.line('applied snapshot');
      const took = await writing;
      const p99 = took[Math.floor(took.length * 0.99)] ?? Infinity;
      console.log(
        `puts meanwhile, ms: p50 ${ms(took[took.length >> 1])}, p99 ${ms(p99)}, max ${ms(took.at(-1))}`,
      );
      // Every put succeeded, and sending the snapshot did not stall the leader long enough to depose it.
      expect(await leader.client.leads()).toBe(true);
      await cluster?.expectAgreement();
      expect(await away.client.get('m4999')).toBe(VALUE);
    },
  );

  it(
    'kill -9 of the receiver, again and again, while the snapshot comes',
    { timeout: TEST_MS },
    async () => {
      const { leader, away } = await openWithLaggard();
      for (let round = 0; round < 4; round++) {
        away.launch();
        // Kill the receiver at a later stage each time: while it listens, receives and installs.
        if (round === 1) await away.ready().catch(() => undefined);
        await vi.waitFor(
          () => {
            expect(away.process.lines.length).toBeGreaterThan(8 + 4 * round);
          },
          { timeout: 60_000, interval: 1 },
        );
        await away.kill();
      }
      await leader.client.put('last', 'one');
      await away.start();
      await cluster?.expectAgreement();
      expect(await away.client.get('last')).toBe('one');
    },
  );

  it('kill -9 of the sender: the next leader sends one', { timeout: TEST_MS }, async () => {
    const { leader, away, other } = await openWithLaggard();
    away.launch();
    await away.process.line('peer became active');
    await leader.kill();
    await away.process.line('applied snapshot');
    // Wait for a new leader, because a write forwarded to the dead one would be lost.
    await cluster?.leader();
    await other.client.put('last', 'one');
    await leader.start();
    await cluster?.expectAgreement();
  });
});

function ms(value: number | undefined): string {
  return (value ?? NaN).toFixed(1);
}
