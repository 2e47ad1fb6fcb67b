/**
 * Goal: when the leader's process exits, the survivors replace it without waiting for an election timeout. Method: send a put to a survivor
 * every few milliseconds, and stop the leader. The logs must show that the leader handed over or that a survivor noticed the closed port.
 * The pause between two acknowledgements is printed; `member.failover.slow.test.ts` bounds it closely on a simulated clock.
 * Promise: available
 */
import { Cluster, type Member } from '@kv/harness';
import { afterAll, beforeAll, expect, it } from 'vitest';

const TEST_MS = 300_000;
const ELECTION_MS = 20_000;
const PUT_EVERY_MS = 5;
const PUT_DEADLINE_MS = 400;
/** The number of acknowledged writes that the test waits for before and after each failover. */
const ACKNOWLEDGED_AFTER = 50;

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start({ args: [`--election-timeout=${ELECTION_MS}`] });
}, TEST_MS);
afterAll(() => cluster.close());

/** Sends puts to these members in rotation until it is stopped, and records the time of each acknowledgement. */
function knock(members: readonly Member[]): {
  readonly acknowledgedAtMs: readonly number[];
  readonly acknowledges: (more: number) => Promise<void>;
  readonly stop: () => void;
} {
  const acknowledgedAtMs: number[] = [];
  const waiting = new Map<() => void, number>();
  const acknowledged = (): void => {
    acknowledgedAtMs.push(performance.now());
    for (const [resolve, count] of waiting) {
      if (acknowledgedAtMs.length < count) continue;
      waiting.delete(resolve);
      resolve();
    }
  };
  let n = 0;
  const timer = setInterval(() => {
    n += 1;
    const member = members[n % members.length];
    member?.client
      .put(`key-${n.toString()}`, 'v', PUT_DEADLINE_MS)
      .then(acknowledged, () => undefined);
  }, PUT_EVERY_MS);
  return {
    acknowledgedAtMs,
    acknowledges: (more) =>
      new Promise((resolve) => waiting.set(resolve, acknowledgedAtMs.length + more)),
    stop: () => {
      clearInterval(timer);
    },
  };
}

/**
 * Stops the leader with this signal while clients write through the other members, and then restarts it. Returns the pause in the writes,
 * and the messages that the members logged until the writes had resumed.
 */
async function failOver(
  signal: 'SIGKILL' | 'SIGTERM',
): Promise<{ readonly pauseMs: number; readonly messages: readonly string[] }> {
  const leader = await cluster.leader();
  const earlier = new Set(cluster.members.flatMap(({ process }) => process.lines));
  const writes = knock(cluster.members.filter((member) => member !== leader));
  await writes.acknowledges(ACKNOWLEDGED_AFTER);
  const atMs = performance.now();
  await leader.stop(signal);
  await cluster.leader();
  await writes.acknowledges(ACKNOWLEDGED_AFTER);
  writes.stop();
  const messages = cluster.members
    .flatMap(({ process }) => process.lines)
    .filter((line) => !earlier.has(line))
    .map(({ msg }) => msg);
  await leader.start();
  const pauseMs = longestMs(writes.acknowledgedAtMs.filter((ms) => ms >= atMs - PUT_EVERY_MS));
  return { pauseMs, messages };
}

function longestMs(times: readonly number[]): number {
  let longest = 0;
  for (const [n, ms] of times.entries()) longest = Math.max(longest, ms - (times[n - 1] ?? ms));
  return Math.round(longest);
}

it.each(['SIGKILL', 'SIGTERM', 'SIGKILL'] as const)(
  'writes through the survivors go on without an election timeout when the leader gets %s',
  { timeout: TEST_MS },
  async (signal) => {
    const { pauseMs, messages } = await failOver(signal);
    console.log(`pause after ${signal}: ${pauseMs} ms`);
    // On a busy machine, the transfer can outlast the stopping leader's wait for it. It has worked if writes resume before any election timeout.
    if (messages.includes('leadership transfer took too long'))
      expect(pauseMs).toBeLessThan(ELECTION_MS);
    else
      expect(messages).toContainEqual(
        expect.stringMatching(/^leadership transferred$|^lost the leader: nothing listens/),
      );
  },
);

it('kvctl writes through one member, and reads that through the others after the leader is killed', async () => {
  const leader = await cluster.leader();
  expect(await leader.kvctl('put', 'greeting', 'hello')).toBe('OK\n');
  await leader.kill();
  await cluster.leader();
  for (const survivor of cluster.members.filter((member) => member !== leader))
    expect(await survivor.kvctl('get', 'greeting')).toBe('greeting\nhello\n');
  await leader.start();
  expect((await leader.kvctl('member', 'list')).match(/, started, /g)).toHaveLength(3);
  await cluster.expectAgreement();
});
