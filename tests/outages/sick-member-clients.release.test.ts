/**
 * Goal: with idempotency keys, a frozen leader or a member that sends its clients away costs `@kv/client` no request, directly or through
 * the gRPC proxy, and no write is applied twice. Method: writers, readers, watches and renewals use every member while one of them fails.
 * Each put has a key of its own, whose version shows how often it was applied.
 */
import { Client, prefix } from '@kv/client';
import {
  Cluster,
  DaemonProcess,
  eventually,
  freePort,
  need,
  needs,
  type Member,
} from '@kv/harness';
import { leaseService } from '@kv/proto/lease';
import { expect, test } from 'vitest';

const WORKERS = 6;
const PUTS_PER_PHASE = 120;
const HOUR_MS = 3_600_000;
/** Pings must not end the connections to a frozen member, or the streams would move without the health checks. */
const PATIENT = { timeoutMs: 30_000, keepAliveMs: HOUR_MS, keepAliveTimeoutMs: HOUR_MS };

/** Runs `phases` under load. `progress` resolves after some more puts, and rejects if any request has failed. */
async function underLoad(
  clients: readonly Client[],
  phases: (progress: () => Promise<void>) => Promise<void>,
): Promise<number> {
  const state = { puts: 0, isOver: false };
  const work = async (client: Client): Promise<void> => {
    while (!state.isOver) {
      const key = `k/${state.puts++}`;
      await client.kv.put(key, '');
      expect((await client.kv.find(key))?.version).toBe(1);
    }
  };
  const working = Promise.all(
    clients.flatMap((client) => Array.from({ length: WORKERS }, () => work(client))),
  );
  const progress = async (): Promise<void> => {
    const goal = state.puts + PUTS_PER_PHASE;
    await expect.poll(() => state.puts, { timeout: 60_000 }).toBeGreaterThan(goal);
  };
  await Promise.all([working, phases(progress).finally(() => (state.isOver = true))]);
  return state.puts;
}

async function survive(
  args: readonly string[],
  fault: (leader: Member) => () => void,
): Promise<void> {
  const hasDiskFaults = args.includes('--step-aside');
  await using cluster = await Cluster.start({
    args: ['--idempotency-keys=5m', ...args],
    hasDiskFaults,
  });
  const address = `127.0.0.1:${await freePort()}`;
  await using proxy = new DaemonProcess({
    args: [
      'grpc-proxy',
      'start',
      `--listen-addr=${address}`,
      `--endpoints=${cluster.clientUrls.join()}`,
      '--dial-keepalive-time=1h',
      '--dial-keepalive-timeout=1h',
    ],
  });
  await proxy.line('started gRPC proxy');
  await using direct = await Client.open({ endpoints: cluster.clientUrls, ...PATIENT });
  await using proxied = await Client.open({ endpoints: [address], ...PATIENT });
  // A member refuses a key until it knows that the feature is on.
  for (const endpoint of cluster.clientUrls) {
    await eventually(() =>
      direct.kv.put('on', '', { endpoint, metadata: [['idempotency-key', 'on']] }),
    );
  }
  const { id: ID } = await proxied.lease.grant(3_600);
  const first = (await proxied.kv.put('begin', '')).revision + 1;

  // Streams go round robin, so three in a row cover all members. These raw streams would fail if the proxy passed an error on.
  const renewals: (() => Promise<void>)[] = [];
  while (renewals.length < 3) {
    const stream = await proxied.raw.stream(leaseService.leaseKeepAlive);
    const responses = stream[Symbol.asyncIterator]();
    renewals.push(async () => {
      stream.send({ ID });
      expect((await responses.next()).value).toMatchObject({ ID, TTL: 3_600n });
    });
  }
  await Promise.all(renewals.map((renew) => renew()));
  const watches = [direct, direct, direct].map((client) => client.watch(prefix('k/')));
  await Promise.all(watches.map((watch) => watch.created()));
  const shared = proxied.watch(prefix('k/'));
  await shared.created();
  // The member that has the proxy's watch becomes the leader.
  for (const member of cluster.members) {
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    if (/^etcd_debugging_mvcc_watcher_total 2$/m.test(metrics)) await cluster.lead(member);
  }

  const leader = await cluster.leader();
  let heal = (): void => undefined;
  const puts = await underLoad([direct, proxied], async (progress) => {
    await progress();
    heal = fault(leader);
    await Promise.all([
      progress(),
      ...renewals.flatMap((renew) => [renew(), direct.lease.renew(ID)]),
    ]);
  });
  for (const watch of [...watches, shared]) {
    const revisions: number[] = [];
    for await (const { events } of watch) {
      revisions.push(...events.map(({ kv }) => kv.modRevision));
      if (revisions.length >= puts) break;
    }
    expect(revisions).toEqual(Array.from({ length: puts }, (_, n) => first + n));
  }

  // The old leader now reads the first attempts that it had held, and may forward them.
  heal();
  await eventually(() => leader.client.call('Lease/LeaseGrant', { TTL: 60 }));
  expect(await cluster.expectAgreement()).toBe(BigInt(first + puts - 1));
}

test('no request fails and none is applied twice while the leader is frozen', () =>
  survive([], (leader) => {
    leader.pause();
    return () => {
      leader.resume();
    };
  }));

test(
  'nor while a leader with a stalled disk sends its clients away',
  needs(need.diskFaults()),
  () =>
    survive(['--step-aside'], ({ disk }) => {
      disk.stall();
      return () => {
        disk.heal();
      };
    }),
);
