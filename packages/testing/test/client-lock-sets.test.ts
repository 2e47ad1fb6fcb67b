/** Goal: `lockAll` takes all of its locks or none, and never deadlocks. Method: one scenario for each rule, and a seeded crowd, in virtual time. */
import { Client, KvError, prefix, put, text, type LockSet } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import { scaled } from '@kv/harness/campaign';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { intercepted } from './client-faults.js';
import { seeded } from './outages.js';

const cluster = await createTestCluster();
let client: Client;
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
});
afterAll(() => cluster.close());

/** The name of the lock for each caller that holds one or waits for one. */
async function callers(): Promise<string[]> {
  const { kvs } = await client.kv.get(prefix('locks/'));
  return kvs.flatMap((kv) => (kv.lease === 0n ? [] : (kv.keyText().split('/')[1] ?? '')));
}

describe.each(['its own', 'a shared'])('a set of locks with %s lease', (kind) => {
  const lockAll = async (names: string[], options = {}): Promise<LockSet> =>
    client.namespace('locks/').lockAll(names, {
      ...options,
      ...(kind === 'a shared' && { lease: await client.lease.session(10) }),
    });

  test('holds each name once, and releases them all', async () => {
    const locks = await lockAll(['b', 'a', 'b']);
    expect([[...locks.tokens.keys()], await callers()]).toEqual([
      ['a', 'b'],
      ['a', 'b'],
    ]);
    expect(await client.tryLock('locks/b')).toBeUndefined();
    await locks.withCodec(text).put('x', '1');
    await expect(locks.put('b/x', '')).rejects.toThrow('are reserved');
    await locks.release();
    expect([locks.signal.aborted, await callers()]).toEqual([true, []]);
    await expect(locks.put('x', '2')).rejects.toMatchObject({ code: 'lost' });
    await using next = await client.lock('locks/b');
    expect(next.token).toBeGreaterThan(locks.tokens.get('b') ?? Infinity);
  });

  test('gives up its earlier locks at a timeout, and names the one that was held', async () => {
    await using _other = await client.lock('locks/b', { value: 'web-2' });
    await expect(cluster.waitFor(lockAll(['c', 'b', 'a'], { timeoutMs: 500 }))).rejects.toThrow(
      'lock "b" was not acquired within 500 ms: it is held by "web-2"',
    );
    expect(await callers()).toEqual(['b']);
  });

  test.each(['a', 'b', 'c'])('is lost with its lock %s, and keeps the others', async (name) => {
    await using locks = await lockAll(['a', 'b', 'c']);
    const { signal } = locks;
    await client.kv.delete(prefix(`locks/${name}/`));
    await cluster.advance(100);
    expect([signal.aborted, locks.isHeld]).toEqual([true, false]);
    await expect(locks.put('x', '')).rejects.toMatchObject({ code: 'lost' });
    await expect(locks.transact({ then: [put('x', '')] })).rejects.toMatchObject({ code: 'lost' });
    expect((await client.kv.transact({ if: locks.guards })).succeeded).toBe(false);
    expect(await callers()).toHaveLength(2);
    await locks.release();
    expect(await callers()).toEqual([]);
  });

  test('is not acquired while an earlier lock has gone to another caller', async () => {
    const other = await client.lock('locks/b');
    const outcome = lockAll(['a', 'b'], { timeoutMs: 5_000 }).catch((error: unknown) => error);
    await cluster.advance(100);
    await client.kv.delete(prefix('locks/a/'));
    await using _intruder = await client.lock('locks/a');
    await other.release();
    const code = kind === 'a shared' ? 'lost' : 'deadline';
    expect([await cluster.waitFor(outcome), await callers()]).toMatchObject([{ code }, ['a']]);
  });
});

test.each<[unknown, string]>([
  [[], 'at least one'],
  ['ab', 'must be an array'],
  [['a', undefined], 'the name of a lock'],
])('%j is refused as a list of names', async (names, message) => {
  await expect(client.lockAll(names as never)).rejects.toThrow(message);
  expect(await client.lease.list()).toEqual([]);
});

test('`lock` with a list points to `lockAll`', async () => {
  await expect(client.lock(['a', 'b'] as never)).rejects.toThrow('`lockAll(names)`');
});

const NAMES = ['a', 'b', 'c', 'd', 'e'];
const UNAVAILABLE = 14;

test.each(Array.from({ length: scaled(1) }, (_, at) => at + 1))(
  '16 clients take random sets of five locks under kills and timeouts, with seed %i',
  async (seed) => {
    const random = seeded(seed);
    const owners = new Map<string, { locks: LockSet; process: Process }>();
    const lastTokens = new Map<string, number>();
    const violations: string[] = [];
    const counts = { acquired: 0, timedOut: 0, killedHolders: 0 };
    let isStopping = false;

    interface Process {
      isDead: boolean;
      kill(): Promise<void>;
      running?: Promise<void>;
    }

    const round = async (own: Client, process: Process): Promise<void> => {
      const pick = (): string => NAMES[Math.floor(random() * NAMES.length)] ?? '';
      const names = Array.from({ length: 1 + Math.floor(random() * 5) }, pick);
      // Most callers wait without a limit, so a deadlock would keep them from ever finishing.
      const timeoutMs = random() < 0.3 ? 1 + random() * 500 : Infinity;
      await using lease = random() < 0.3 ? await own.lease.session(2) : undefined;
      const options = { timeoutMs, ...(lease === undefined ? { ttlSeconds: 2 } : { lease }) };
      await using locks = await own.namespace('locks/').lockAll(names, options);
      counts.acquired += 1;
      for (const name of new Set(names)) {
        const other = owners.get(name);
        if (other?.locks.isHeld === true && !other.process.isDead)
          violations.push(`${name} has two holders`);
        const token = locks.tokens.get(name) ?? 0;
        if (token <= (lastTokens.get(name) ?? 0)) violations.push(`the token of ${name} fell`);
        owners.set(name, { locks, process });
        lastTokens.set(name, token);
      }
      await own.raw.pause(1 + random() * 100);
      await locks.transact({});
    };

    const spawn = async (): Promise<Process> => {
      const connection = cluster.connection();
      // A process that is killed sends nothing more, so it releases nothing.
      const transport = intercepted(connection.transport, (_method, send) =>
        process.isDead ? Promise.reject(new StatusError(UNAVAILABLE, 'killed')) : send(),
      );
      const own = await Client.open({ ...connection, transport, random });
      const process: Process = {
        isDead: false,
        kill: () => ((process.isDead = true), own.close()),
      };
      const loop = async (): Promise<void> => {
        while (!isStopping && !process.isDead) {
          await round(own, process).catch((error: unknown) => {
            if (error instanceof KvError && error.code === 'deadline') counts.timedOut += 1;
            else if (!process.isDead) violations.push(String(error));
          });
        }
      };
      process.running = loop();
      return process;
    };

    const processes = await Promise.all(Array.from({ length: 16 }, spawn));
    for (let step = 0; step < 6; step++) {
      await cluster.advance(Math.floor(random() * 4_000));
      const holder = [...owners.values()].find(({ locks }) => locks.isHeld)?.process;
      const victim = (step % 2 === 0 ? holder : undefined) ?? processes[Math.floor(random() * 16)];
      if (victim === undefined) continue;
      if (victim === holder) counts.killedHolders += 1;
      await cluster.waitFor(victim.kill());
      processes[processes.indexOf(victim)] = await spawn();
    }
    isStopping = true;
    await cluster.waitFor(Promise.all(processes.flatMap(({ running }) => running ?? [])));
    // The leases of the processes that were killed last have to expire. The others are still alive, and would renew a lock that they had left.
    await cluster.advance('5s');
    expect([violations, await callers(), await client.lease.list()]).toEqual([[], [], []]);
    for (const process of processes) await process.kill();
    expect(counts.acquired).toBeGreaterThan(16);
    expect(counts.timedOut).toBeGreaterThan(0);
    if (seed === 1) expect(counts.killedHolders).toBeGreaterThan(0);
  },
);
