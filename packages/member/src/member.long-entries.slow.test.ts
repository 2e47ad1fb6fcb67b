/** Entries that compare or delete very many keys are applied over several event-loop iterations, and still appear all at once. */
import { runSeed } from '@kv/harness/campaign';
import { MemoryBudget } from '@kv/load';
import {
  CompactionRequest,
  HashKVRequest,
  kvService,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  leaseService,
  LeaseTimeToLiveRequest,
  maintenanceService,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
  watchService,
} from '@kv/proto';
import { expect, it } from 'vitest';
import { MemoryCluster, MemoryMember, seededRandom } from './testing/index.js';
import { bytes, compare, deleteOp, deletion, put, putOp, range, text } from './testing/requests.js';
import { eventsOf } from './testing/time/fake-clock.js';

const KEYS = 6000;
const keyOf = (n: number): string => `k${String(n).padStart(5, '0')}`;
const deleteAll = kvService.deleteRange.request.encode(deletion('k', 'l'));

/** Puts all test keys, in descending order, in one transaction, which creates revision 2. */
async function fill(m: MemoryMember, lease = 0n): Promise<void> {
  const success = Array.from({ length: KEYS }, (_, n) =>
    putOp(keyOf(KEYS - 1 - n), 'v', { lease }),
  );
  await m.call(kvService.txn, TxnRequest.create({ success }));
}

/** The revision and the number of keys that a serializable read sees now, or undefined if the read has to wait. */
function look(m: MemoryMember): string | undefined {
  const request = range('k', 'l', { serializable: true, countOnly: true });
  const { response } = m.begin(kvService.range, kvService.range.request.encode(request));
  const seen = response && kvService.range.response.decode(response);
  return seen && `${seen.count} at ${seen.header?.revision ?? 0n}`;
}

async function watch(
  m: MemoryMember,
  key: string,
  end: string,
  rest: Partial<WatchCreateRequest> = {},
) {
  const stream = m.stream(watchService.watch);
  const value = WatchCreateRequest.create({ key: bytes(key), rangeEnd: bytes(end), ...rest });
  await stream.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  return async () => (await stream.received()).filter(({ created }) => !created);
}

const config = { maxTxnOps: KEYS };

it('a deletion takes several iterations, in which reads see the state before it and writes wait', async () => {
  const m = await MemoryMember.open({ config });
  await fill(m);
  const deleting = m.begin(kvService.deleteRange, deleteAll);
  const putting = m.begin(kvService.put, kvService.put.request.encode(put('z', '1')));
  let iterations = 0;
  for (; deleting.end === undefined; iterations++) {
    expect([look(m), putting.end]).toEqual([`${KEYS} at 2`, undefined]);
    await m.clock.turns(1);
  }
  expect(iterations).toBeGreaterThan(2);
  await m.clock.settle();
  expect([look(m), putting.end]).toEqual(['0 at 4', { type: 'ok' }]);
  await m.stop();
});

it('a cluster keeps its leader while one entry takes longer than any election timeout to apply', async () => {
  const cluster = await MemoryCluster.open(3, config);
  const leader = await cluster.leader();
  await fill(leader);
  const terms = async (): Promise<readonly unknown[]> => {
    const seen = [];
    for (const m of cluster.members)
      seen.push((await m.call(kvService.range, range('a'))).header?.raftTerm);
    return seen;
  };
  const before = await terms();
  const versionIsOne = compare('k', {
    rangeEnd: bytes('l'),
    targetUnion: { $case: 'version', value: 1n },
  });
  const txn = TxnRequest.create({
    compare: Array.from({ length: 333 }, () => versionIsOne),
    success: [deleteOp('k', 'l')],
  });
  leader.begin(kvService.txn, kvService.txn.request.encode(txn));
  // Advance the simulated clock by a heartbeat interval for each event-loop iteration, so that applying the entry
  // outlasts the election timeout.
  const events = eventsOf(cluster.clock);
  const startedMs = events.nowMs;
  while (cluster.members.some((m) => look(m) !== '0 at 3')) {
    const endMs = events.nowMs + leader.config.heartbeatIntervalMs;
    while ((events.next?.dueMs ?? Infinity) <= endMs) events.runNext();
    events.passTo(endMs);
    await cluster.clock.turns(1);
  }
  expect(events.nowMs - startedMs).toBeGreaterThan(2 * leader.config.electionTimeoutMs);
  expect(await terms()).toEqual(before);
  const hashes = new Set<number>();
  for (const m of cluster.members)
    hashes.add((await m.call(maintenanceService.hashKV, HashKVRequest.create())).hash);
  expect(hashes.size).toBe(1);
  await cluster.stop();
});

it(`a crash or a stop in the middle of a deletion leaves no half of it (KV_SEED=${runSeed})`, async () => {
  const random = seededRandom(runSeed);
  for (const how of ['crash', 'stop']) {
    const m = await MemoryMember.open({ config });
    await fill(m);
    const deleting = m.begin(kvService.deleteRange, deleteAll);
    await m.clock.turns(2 + random(2));
    expect(deleting.end).toBeUndefined();
    if (how === 'stop') await m.restart();
    else await m.crash({ disk: 'all', commitsKept: random(10) });
    expect((await m.call(kvService.range, range('k', 'l'))).count).toBe(0n);
    expect(look(m)).toBe('0 at 3');
    await m.stop();
  }
});

it('watchers get a large revocation in key order and in one response, or in fragments if they allow it', async () => {
  const m = await MemoryMember.open({ config });
  await m.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID: 7n, TTL: 100n }));
  await fill(m, 7n);
  const plain = await watch(m, 'k', 'l');
  const some = await watch(m, keyOf(10), keyOf(2500), { prevKv: true });
  const unconcerned = await watch(m, 'z', '');
  m.begin(
    leaseService.leaseRevoke,
    leaseService.leaseRevoke.request.encode(LeaseRevokeRequest.create({ ID: 7n })),
  );
  await m.call(kvService.put, put('z', '1'));
  const keys = Array.from({ length: KEYS }, (_, n) => keyOf(n));
  expect((await plain()).map(({ events }) => events.map(({ kv }) => text(kv?.key)))).toEqual([
    keys,
  ]);
  expect((await some()).map(({ events }) => events.map(({ prevKv }) => text(prevKv?.key)))).toEqual(
    [keys.slice(10, 2500)],
  );
  expect((await unconcerned()).map(({ events }) => events.length)).toEqual([1]);
  expect(
    (await m.call(leaseService.leaseTimeToLive, LeaseTimeToLiveRequest.create({ ID: 7n }))).TTL,
  ).toBe(-1n);

  for (let n = 0; n < 8; n++) await m.call(kvService.put, put(keyOf(n), 'v'.repeat(900_000)));
  const fragmented = await watch(m, 'k', 'l', { prevKv: true, fragment: true });
  await m.callBytes(kvService.deleteRange, deleteAll);
  const fragments = (await fragmented()).map(
    ({ events, fragment }) => `${events.length} ${fragment}`,
  );
  expect(fragments).toEqual(['2 true', '2 true', '2 true', '2 false']);
  await m.stop();
});

it('a watcher whose events of one revision exceed the budget is cancelled as compacted, and others are served', async () => {
  const m = await MemoryMember.open({
    config,
    budget: new MemoryBudget({ limitBytes: 8_000_000 }),
  });
  for (let n = 0; n < 10; n++) await m.call(kvService.put, put(keyOf(n), 'v'.repeat(900_000)));
  const withValues = await watch(m, 'k', 'l', { prevKv: true });
  const plain = await watch(m, 'k', 'l');
  await m.callBytes(kvService.deleteRange, deleteAll);
  expect(await withValues()).toMatchObject([{ canceled: true, compactRevision: 13n }]);
  expect((await plain()).map(({ events }) => events.length)).toEqual([10]);
  await m.stop();
});

it('a compaction in the same batch does not take the previous pairs of a deletion', async () => {
  const m = await MemoryMember.open({ config });
  await fill(m);
  const request = kvService.deleteRange.request.encode(deletion('k', 'l', { prevKv: true }));
  const deleting = m.begin(kvService.deleteRange, request);
  await m.call(kvService.compact, CompactionRequest.create({ revision: 3n }));
  expect(
    kvService.deleteRange.response.decode(deleting.response ?? bytes('')).prevKvs,
  ).toHaveLength(KEYS);
  await m.stop();
});
