/**
 * Goal: a member with compression and I/O threads is healthy again after every pause of its process, whatever it was doing.
 * Method: a seed chooses a member, which is frozen in the middle of lists and a compaction. The others go on writing, often until it needs a
 * snapshot, and it stays frozen until a client's deadline has passed. A failure prints the logs of all members.
 */
import { createHash } from 'node:crypto';
import { Cluster, eventually, need, needs, type Member } from '@kv/harness';
import { runSeed, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';

const PAUSES = scaled(20, 200);
/** Below and above the election timeout, and above the time after which a member gives up a silent connection to a peer. */
const DEADLINES_MS = [50, 50, 50, 300, 300, 300, 1200, 1200, 2500, 6000];
const MISSED_WRITES = [0, 10, 200];
const KEYS = 600;
const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };

const noise = (text: string, outputLength: number): Buffer =>
  createHash('shake128', { outputLength }).update(`${runSeed} ${text}`).digest();
const chance = (text: string, bound: number): number => noise(text, 4).readUInt32BE() % bound;

function put(member: Member, n: number): Promise<bigint> {
  return member.client.put(`k${n % KEYS}`, noise(`value ${n}`, 500).toString('hex').repeat(4));
}

async function write(member: Member, first: number, count: number): Promise<void> {
  for (let from = 0; from < count; from += 10) {
    const batch = Array.from({ length: 10 }, (_, n) => first + from + n);
    await eventually(() => Promise.all(batch.map((n) => put(member, n))));
  }
}

async function streamList(member: Member): Promise<void> {
  const stream = await member.client.stream('KV/RangeStream');
  await stream
    .on('error', () => undefined)
    .end(ALL)
    .toArray();
}

async function expectHealthy(member: Member): Promise<void> {
  const signal = AbortSignal.timeout(5000);
  const response = await fetch(`${member.clientUrl}/readyz`, { signal });
  expect([response.status, await response.text()]).toEqual([200, expect.any(String)]);
  await member.client.put('probe', 'written');
  expect(await member.client.get('probe')).toBe('written');
}

it(
  `a member is healthy again after each of ${PAUSES} pauses (seed ${runSeed})`,
  { ...needs(need.posix()), timeout: PAUSES * 30_000 },
  async () => {
    await using cluster = await Cluster.start({
      args: [
        '--compression',
        '--io-threads=2',
        '--snapshot-count=100',
        '--snapshot-catchup-entries=50',
      ],
    });
    await write(cluster.member(0), 0, KEYS);
    for (let n = 0; n < PAUSES; n++) {
      const place = chance(`member ${n}`, 3);
      const [member, other] = [cluster.member(place), cluster.member((place + 1) % 3)];
      const deadlineMs = DEADLINES_MS[chance(`deadline ${n}`, DEADLINES_MS.length)] ?? 0;
      const missed = MISSED_WRITES[chance(`writes ${n}`, MISSED_WRITES.length)] ?? 0;
      // These may fail, because the pause can outlast their deadlines, and a snapshot ends them.
      const interrupted = Promise.allSettled([
        streamList(member),
        member.client.call('KV/Range', ALL),
        other.client.compact(),
        streamList(member),
      ]);
      await eventually(() => put(member, n));
      member.pause();
      await Promise.all([
        expect(member.client.put('probe', 'too late', deadlineMs)).rejects.toThrow(),
        write(other, chance(`keys ${n}`, KEYS), missed),
      ]);
      member.resume();
      await eventually(() => expectHealthy(member)).catch((cause: unknown) => {
        throw new Error(`unhealthy after pause ${n}\n${cluster.logs()}`, { cause });
      });
      await interrupted;
    }
    await cluster.expectAgreement();
  },
);
