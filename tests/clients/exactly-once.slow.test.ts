/**
 * Goal: with `--idempotency-keys`, clients do not notice a leader's crash, and no write is applied twice. Method: 100 clients increment
 * counters on three real members while the leader is killed again and again. The same
 * cluster then serves keys over HTTP. One of its members handles connections in a worker thread.
 * Promise: honest
 */
import { Client, put, when } from '@kv/client';
import { Cluster } from '@kv/harness';
import { scaled } from '@kv/harness/campaign';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

const KILLS = scaled(2);
const TEST_MS = 300_000 + KILLS * 20_000;
const CLIENTS = 100;
const SHARED_COUNTERS = 10;
const WRITES_BETWEEN_KILLS = 200;
/**
 * The clients pause after this many writes until the killed member is back. Without a limit, every restart would need a snapshot of a store
 * that grows for as long as the restart takes. Every tenth round allows enough writes for a snapshot.
 */
const writesInRound = (round: number): number => (round % 10 === 9 ? 12_000 : 1000);
const WAIT = { timeout: 120_000, interval: 20 };

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start({
    args: ['--idempotency-keys=5m'],
    members: [{ args: ['--io-threads=1'] }, {}, {}],
  });
  for (const { clientUrl } of cluster.members) {
    await vi.waitFor(async () => {
      expect(await since(clientUrl)).toBeDefined();
    }, WAIT);
  }
}, TEST_MS);
afterAll(() => cluster.close());

async function since(url: string): Promise<string | undefined> {
  const response = await fetch(`${url}/v3/_kv/idempotency/since`, { method: 'POST', body: '{}' });
  return ((await response.json()) as { readonly since?: string }).since;
}

/** Sends a request to one member after the other, and returns the status, the ETag and the body of each response. */
async function sendToAll(
  method: string,
  path: string,
  headers: Record<string, string>,
  body?: string,
): Promise<string[]> {
  const responses: string[] = [];
  for (const { clientUrl } of cluster.members) {
    const response = await fetch(clientUrl + path, { method, headers, body: body ?? null });
    const text = (await response.text()).replace(/"member_id":"\d+",|,"raft_term":"\d+"/g, '');
    const fields = ['etag', 'x-etcd-lease'].map((name) => response.headers.get(name) ?? '-');
    responses.push([response.status, ...fields, text].join(' '));
  }
  return responses;
}

it(
  'replays a request with an Idempotency-Key on every member, in the gateway and below /kv/',
  async () => {
    const key = (text: string): Record<string, string> => ({ 'Idempotency-Key': text });
    const sinceNow = {
      'Idempotency-Since': (await since(cluster.member(0).clientUrl)) ?? '',
    };
    const cases = [
      [/^200 .*"revision"/, 'POST', '/v3/kv/put', key('"a"'), '{"key":"YQ==","value":"YQ=="}'],
      [/^400 .*different request/, 'POST', '/v3/kv/put', key('a'), '{"key":"Yg=="}'],
      [/^400 .*printable ASCII/, 'POST', '/v3/kv/put', key('é'), '{"key":"Yg=="}'],
      [
        /^200 .*"ID"/,
        'POST',
        '/v3/lease/grant',
        { 'Grpc-Metadata-Idempotency-Key': 'b' },
        '{"TTL":600}',
      ],
      [
        /^201 "\d+" [0-9a-f]+ /,
        'PUT',
        '/kv/x?ttl=600',
        { ...key('c'), 'If-None-Match': '*' },
        'one',
      ],
      [/^422 /, 'PUT', '/kv/x', key('c'), 'two'],
      [/^400 .*only one ETag/, 'PUT', '/kv/x', { ...key('d'), 'If-Match': '"1", "2"' }, 'two'],
      [/^409 .*cannot tell/, 'PUT', '/kv/x', { ...key('e'), 'Idempotency-Retry': 'true' }, 'two'],
      [
        /^204 "\d+"/,
        'PUT',
        '/kv/x',
        { ...key('e'), ...sinceNow, 'Idempotency-Retry': 'true' },
        'two',
      ],
      [/^204 /, 'DELETE', '/kv/x', key('f'), undefined],
    ] as const;
    for (const [expected, method, path, headers, body] of cases) {
      const [first, ...others] = await sendToAll(method, path, headers, body);
      expect(first).toMatch(expected);
      expect(others).toEqual([first, first]);
    }
  },
  TEST_MS,
);

it(
  `keeps exact totals, and fails no call, while the leader is killed ${KILLS} times`,
  async () => {
    const progress = { writes: 0, retries: 0, writesMax: 0, isOver: false };
    const paused: (() => void)[] = [];
    const allowWrites = (count: number): void => {
      progress.writesMax = progress.writes + count;
      for (const resume of paused.splice(0)) resume();
    };
    const options = {
      endpoints: cluster.members.map(({ clientUrl }) => clientUrl),
      timeoutMs: 120_000,
      hooks: {
        onRetry: () => {
          progress.retries++;
        },
      },
    };
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => Client.open(options)));
    // Each transaction raises the client's own counter from the value that the client expects, and the version of a shared key. Applied
    // twice, it would report a failed comparison and raise the version once more.
    const increment = async (client: Client, n: number): Promise<number> => {
      const shared = put(`shared/${n % SHARED_COUNTERS}`, '');
      let count = 0;
      for (; !progress.isOver; count++, progress.writes++) {
        if (progress.writes >= progress.writesMax)
          await new Promise<void>((resume) => paused.push(resume));
        const { succeeded } = await client.txn
          .if(when.version(`own/${n}`, '=', count))
          .then(put(`own/${n}`, String(count + 1)), shared)
          .else(shared)
          .commit();
        expect(succeeded).toBe(true);
      }
      return count;
    };
    const kill = async (): Promise<void> => {
      for (let kills = 0; kills < KILLS && !progress.isOver; kills++) {
        allowWrites(writesInRound(kills));
        const goal = progress.writes + WRITES_BETWEEN_KILLS;
        await vi.waitUntil(() => progress.writes >= goal, WAIT);
        const leader = await cluster.leader();
        await leader.kill();
        await leader.start();
      }
      progress.isOver = true;
      allowWrites(0);
    };
    try {
      const [counts] = await Promise.all([Promise.all(clients.map(increment)), kill()]);
      await using reader = await Client.open(options);
      for (const [n, count] of counts.entries())
        expect((await reader.kv.find(`own/${n}`))?.version).toBe(count);
      for (let counter = 0; counter < SHARED_COUNTERS; counter++) {
        const total = counts.reduce(
          (sum, count, n) => sum + (n % SHARED_COUNTERS === counter ? count : 0),
          0,
        );
        expect((await reader.kv.find(`shared/${counter}`))?.version).toBe(total);
      }
      console.log(`${progress.writes} increments, ${progress.retries} retries, ${KILLS} kills`);
      expect(progress.retries).toBeGreaterThan(0);
    } finally {
      progress.isOver = true;
      await Promise.all(clients.map((client) => client.close()));
    }
  },
  TEST_MS,
);
