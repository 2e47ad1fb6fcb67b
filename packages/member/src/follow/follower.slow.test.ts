/**
 * Goal: each rule of a follower holds in isolation. Method: a source and a follower in memory, on a simulated clock.
 * Promise: mirrored, unguessed, gentle
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import {
  AuthUserAddRequest,
  authService,
  clusterService,
  kvService,
  leaseService,
} from '@kv/proto';
import {
  maintenanceService,
  MemberAddRequest,
  TxnRequest,
  WatchRequest,
  watchService,
} from '@kv/proto';
import type { HashKVRequest, HashKVResponse, StatusResponse } from '@kv/proto';
import { featuresService } from '@kv/proto/features';
import { followService } from '@kv/proto/follow';
import { historyService } from '@kv/proto/history';
import { describe, expect, it } from 'vitest';
import { FollowerBench } from '../../test/follower-bench.js';
import { findExportObstacle } from '../startup/export-obstacle.js';
import { seededRandom, type MemoryMember } from '../testing/memory-member.js';
import { bytes, deletion, pairs, put, putOp, range, rangeOp } from '../testing/requests.js';

const ALL = range('\0', '\0', { serializable: true });
const WATCH_ALL = WatchRequest.create({
  requestUnion: { $case: 'createRequest', value: { key: bytes('\0'), rangeEnd: bytes('\0') } },
});

async function write(source: MemoryMember, ...values: readonly string[]): Promise<void> {
  for (const value of values) await source.call(kvService.put, put('key', value));
}

async function compact(source: MemoryMember, revision: number): Promise<void> {
  await source.call(kvService.compact, { revision: BigInt(revision), physical: false });
}

/** Returns a follower that has followed the revisions 2 to 4. */
async function following(
  ...settings: Parameters<typeof FollowerBench.open>
): Promise<FollowerBench> {
  const bench = await FollowerBench.open(...settings);
  await write(bench.source, 'a');
  await bench.follow();
  await write(bench.source, 'b', 'c');
  await bench.clock.advance(1000);
  return bench;
}

async function expectEqual(bench: FollowerBench): Promise<void> {
  const theirs = await bench.source.call(kvService.range, ALL);
  const ours = await bench.call(kvService.range, { ...ALL, serializable: false });
  expect({ ...ours, header: ours.header?.revision }).toEqual({
    ...theirs,
    header: theirs.header?.revision,
  });
}

/** Puts a cluster with another history in the place of the source, as a restore does. */
async function replaceSource(
  bench: FollowerBench,
  token: string,
  ...values: readonly string[]
): Promise<void> {
  bench.cut(true);
  await bench.clock.settle();
  bench.source = await FollowerBench.openSource(bench.clock, token);
  await write(bench.source, ...values);
  bench.cut(false);
  await bench.clock.advance(5000);
}

const hashRequests = ({ requests }: FollowerBench): readonly number[] =>
  requests
    .filter(({ name }) => name === 'HashKV')
    .map(({ request }) => Number((request as HashKVRequest).revision));

describe('following', () => {
  it('resumes after a power failure without a new snapshot, as a cluster of its own', async () => {
    const bench = await following();
    bench.crash();
    await write(bench.source, 'd');
    await bench.follow();
    await expectEqual(bench);
    expect(bench.files.snapshots).toBe(1);
    expect(bench.member.view().clusterId).not.toBe(bench.source.member.view().clusterId);
    expect(await bench.status()).toMatchObject({
      state: 'following',
      snapshotRevision: 2n,
      revisionsFollowed: 3n,
    });
  });

  it('applies a revision that exceeds the limit of a request, and watchers get it whole', async () => {
    const bench = await FollowerBench.open();
    bench.config = { ...bench.config, maxRequestBytes: 10_000 };
    await bench.follow();
    for (let n = 0; n < 40; n++) {
      const success = Array.from({ length: 100 }, (_, k) =>
        putOp(`${n}/${k}/`.padEnd(100, 'x'), 'v'),
      );
      await bench.source.call(kvService.txn, TxnRequest.create({ success }));
    }
    const watch = bench.stream(watchService.watch, WATCH_ALL);
    await bench.source.call(kvService.deleteRange, deletion('\0', '\0'));
    await bench.clock.advance(1000);
    const sizes = watch
      .take()
      .map((each) => watchService.watch.response.decode(each).events.length);
    expect(sizes).toEqual([0, 4000]);
    expect((await bench.call(followService.compare, {})).difference).toBeUndefined();
  });

  it('learns the TTLs of leases, never expires one, and forgets those that the source has ended', async () => {
    const bench = await following();
    const ttlOf = async (ID: bigint): Promise<bigint> =>
      (await bench.call(leaseService.leaseTimeToLive, { ID, keys: false })).grantedTTL;
    await bench.source.call(leaseService.leaseGrant, { ID: 7n, TTL: 20n });
    await bench.source.call(leaseService.leaseGrant, { ID: 8n, TTL: 25n });
    await bench.source.call(kvService.put, put('held', 'v', { lease: 7n }));
    await bench.clock.advance(7000);
    expect([await ttlOf(7n), await ttlOf(8n)]).toEqual([20n, 25n]);
    bench.cut(true);
    await bench.clock.advance(40_000);
    expect(pairs((await bench.call(kvService.range, ALL)).kvs)).toContain('held=v');
    bench.cut(false);
    await bench.clock.advance(12_000);
    await expectEqual(bench);
    expect((await bench.call(leaseService.leaseLeases, {})).leases).toEqual([]);
  });

  it('keeps history that the source has compacted, up to its own time limit, and removes none during an outage', async () => {
    const bench = await following({ historyMs: 20_000 });
    await bench.clock.advance(2000);
    await write(bench.source, 'd', 'e');
    await compact(bench.source, 6);
    await bench.clock.advance(2000);
    const old = range('key', '', { revision: 2n, serializable: true });
    bench.cut(true);
    await bench.clock.advance(40_000);
    expect(pairs((await bench.call(kvService.range, old)).kvs)).toEqual(['key=a']);
    bench.cut(false);
    await bench.clock.advance(6000);
    await expect(bench.call(kvService.range, old)).rejects.toThrow('compacted');
    expect((await bench.status()).oldestRevision).toBe(5n);
  });

  it('gives up history before its quota, and waits if the live keys alone exceed it', async () => {
    const bench = await FollowerBench.open();
    bench.config = { ...bench.config, quotaBackendBytes: 300_000 };
    await bench.follow();
    const value = 'x'.repeat(20_000);
    for (let n = 0; n < 20; n++) {
      await write(bench.source, value);
      await bench.clock.advance(1000);
      expect((await bench.status()).state).toBe('following');
    }
    expect((await bench.status()).oldestRevision).toBeGreaterThan(5n);
    for (let n = 0; n < 20; n++) await bench.source.call(kvService.put, put(`live/${n}`, value));
    await bench.clock.advance(15_000);
    await write(bench.source, 'late');
    expect(await bench.status()).toMatchObject({
      state: 'full',
      hint: expect.stringContaining('--quota-backend-bytes') as unknown,
    });
    bench.crash();
    bench.config = { ...bench.config, quotaBackendBytes: 0 };
    await bench.follow();
    await expectEqual(bench);
  });

  it('refuses the times at which it lagged, also after a restart, but not an outage in which nothing changed', async () => {
    const bench = await following();
    const at = (timeMs: number): Promise<bigint> =>
      bench
        .call(historyService.revisionAt, { timeMs: BigInt(timeMs) })
        .then(({ revision }) => revision);
    const outage = async (...values: readonly string[]): Promise<number> => {
      bench.cut(true);
      await write(bench.source, ...values);
      await bench.clock.advance(8000);
      const timeMs = bench.clock.wallMs();
      await expect(at(timeMs)).rejects.toThrow('lagged');
      expect(bench.member.backupSource().laggingSinceMs?.()).toBeLessThanOrEqual(timeMs - 8000);
      bench.cut(false);
      await bench.clock.advance(8000);
      expect(bench.member.backupSource().laggingSinceMs?.()).toBeUndefined();
      return timeMs;
    };
    await bench.clock.advance(3000);
    const quietMs = await outage();
    const missedMs = await outage('d');
    bench.crash();
    await bench.follow();
    await bench.clock.advance(1000);
    expect(await at(quietMs)).toBe(4n);
    await expect(at(missedMs)).rejects.toThrow('lagged');
    expect(await at(bench.clock.wallMs())).toBe(5n);
  });
});

describe('room for history', () => {
  const GIB = 1024 ** 3;
  const quotaOf = async (bench: FollowerBench): Promise<number> =>
    Number((await bench.call(maintenanceService.status, {})).dbSizeQuota) / GIB;

  function reportSource(bench: FollowerBench, quotaGib: number, inUseGib: number): void {
    const sizes = { dbSizeQuota: BigInt(quotaGib * GIB), dbSizeInUse: BigInt(inUseGib * GIB) };
    bench.rewrite = (name, response) => (name === 'Status' ? { ...response, ...sizes } : response);
  }

  it('grows with the source, and outlasts a crash during an outage and a promotion', async () => {
    const bench = await following();
    for (const [quota, inUse, expected] of [
      [0, 0.25, 2],
      [0, 1.5, 6],
      [8, 1, 8],
      [2, 0, 8],
    ] as const) {
      reportSource(bench, quota, inUse);
      await bench.clock.advance(8000);
      expect(await quotaOf(bench)).toBe(expected);
    }
    bench.cut(true);
    bench.crash();
    await bench.follow();
    expect(await quotaOf(bench)).toBe(8);
    await bench.outcome(bench.driver.promote());
    bench.crash();
    await bench.follow();
    expect(await quotaOf(bench)).toBe(8);
    bench.crash();
    bench.config = { ...bench.config, quotaBackendBytes: GIB };
    await bench.follow();
    expect(await quotaOf(bench)).toBe(1);
  });

  it('suffices for a source above the usual quota, until the disk runs short', async () => {
    const bench = await following({ checkIntervalMs: 60_000 });
    const { state, ports } = bench.context;
    reportSource(bench, 0, 3);
    state.store.size = () => ({ bytes: 3 * GIB, inUseBytes: 3 * GIB, logBytes: 0 });
    state.store.measureHistory = function* (revisions) {
      yield;
      return revisions.map(() => GIB);
    };
    await write(bench.source, 'd', 'e');
    ports.fileSystem.freeBytes = () => 4 * GIB;
    await bench.clock.advance(3000);
    expect(await bench.status()).toMatchObject({ state: 'following', oldestRevision: 1n });
    ports.fileSystem.freeBytes = () => 2 * GIB;
    await bench.clock.advance(3000);
    expect((await bench.status()).historyProblem).toContain('its share of the disk');
    ports.fileSystem.freeBytes = () => 4 * GIB;
    await bench.clock.advance(3000);
    expect((await bench.status()).historyProblem).toBeUndefined();
  });

  it('is reported as short, also after a crash, until the advice is followed', async () => {
    const bench = await FollowerBench.open();
    bench.config = { ...bench.config, quotaBackendBytes: 300_000 };
    await bench.follow();
    await bench.source.call(kvService.put, put('live', 'x'.repeat(240_000)));
    await write(bench.source, 'a', 'b', 'c');
    await bench.clock.advance(10_000);
    // Discarding so little history would not help.
    expect((await bench.status()).oldestRevision).toBe(1n);
    await write(bench.source, 'x'.repeat(50_000), 'e', 'f');
    await bench.clock.advance(10_000);
    expect(bench.logged.filter(({ message }) => message.includes('is shorter'))).toHaveLength(1);
    await expect(bench.call(followService.compare, {})).rejects.toThrow(
      'larger --quota-backend-bytes',
    );
    bench.crash();
    await bench.follow();
    expect((await bench.status()).historyProblem).toMatch(
      /keeps \d+s of history instead of 1h0m0s, .* its quota \(210 kB\)/,
    );
    bench.crash();
    bench.config = { ...bench.config, quotaBackendBytes: 600_000 };
    await bench.follow();
    await write(bench.source, 'd');
    await compact(bench.source, 8);
    await bench.clock.advance(2000);
    expect((await bench.status()).historyProblem).toBeUndefined();
    expect((await bench.call(followService.compare, {})).difference).toBeUndefined();
  });

  it('is no longer reported once the history has its full length', async () => {
    const bench = await following({ historyMs: 20_000, historyBytes: 100_000 });
    await write(bench.source, 'x'.repeat(120_000), 'd', 'e');
    await bench.clock.advance(10_000);
    expect((await bench.status()).historyHint).toContain('larger --follow-history-bytes');
    await bench.clock.advance(15_000);
    expect((await bench.status()).historyProblem).toBeUndefined();
  });
});

describe('a slow link', () => {
  const watches = ({ requests }: FollowerBench): number =>
    requests.filter(({ name }) => name === 'Watch').length;

  /** Returns a follower that has received two thirds of revision 5, in 40 s. */
  async function receiving(): Promise<FollowerBench> {
    const bench = await following();
    bench.watchBytesPerSecond = 1000;
    const success = Array.from({ length: 6 }, (_, n) => putOp(`large/${n}`, 'x'.repeat(10_000)));
    await bench.source.call(kvService.txn, TxnRequest.create({ success }));
    await bench.clock.advance(40_000);
    return bench;
  }

  it('may take a minute for one revision', async () => {
    const bench = await receiving();
    await bench.clock.advance(25_000);
    await expectEqual(bench);
    expect(watches(bench)).toBe(1);
  });

  it('leaves nothing of the revision in which it breaks', async () => {
    const bench = await receiving();
    bench.cut(true);
    await bench.clock.advance(2000);
    expect(pairs((await bench.call(kvService.range, ALL)).kvs)).toEqual(['key=c']);
    bench.watchBytesPerSecond = Infinity;
    bench.cut(false);
    await bench.clock.advance(5000);
    await expectEqual(bench);
  });

  it('is given up if no byte arrives', async () => {
    const bench = await following();
    bench.isSlow = true;
    await write(bench.source, 'd');
    await bench.clock.advance(35_000);
    expect(watches(bench)).toBe(2);
  });
});

describe('a source that does not continue the history', () => {
  it.each([
    ['went backwards', 'source', ['a', 'x'], 'the source is at revision 3'],
    ['has other events', 'source', ['a', 'b', 'x', 'y'], 'revision 4 has other events'],
    ['is another cluster', 'other', ['a', 'b', 'c', 'd'], 'belongs to cluster'],
  ])('stops the follower if it %s', async (_, token, values, problem) => {
    const bench = await following({ historyMs: 10_000 });
    await replaceSource(bench, token, ...values);
    for (let starts = 0; starts < 2; starts++) {
      await bench.clock.advance(15_000);
      const status = await bench.status();
      expect(status).toMatchObject({
        state: 'stopped',
        oldestRevision: 1n,
        header: { revision: 4n },
      });
      expect(status.problem).toContain(problem);
      expect(pairs((await bench.call(kvService.range, ALL)).kvs)).toEqual(['key=c']);
      bench.crash();
      await bench.follow();
    }
  });

  it('is not reported to a promotion as a member to stop, if it is another cluster', async () => {
    const bench = await following();
    await replaceSource(bench, 'other', 'a');
    await bench.clock.advance(15_000);
    await expect(bench.driver.answering()).rejects.toThrow('belongs to cluster');
    bench.cut(true);
    expect(await bench.driver.answering()).toEqual([]);
  });

  it('stops the follower if a later version contradicts its keys', async () => {
    const bench = await following();
    bench.cut(true);
    bench.source = await FollowerBench.openSource(bench.clock);
    await bench.source.call(kvService.put, put('key', 'a'));
    await bench.source.call(
      kvService.txn,
      TxnRequest.create({ success: [putOp('key', 'b'), putOp('lost', 'x')] }),
    );
    await write(bench.source, 'c');
    await bench.source.call(kvService.deleteRange, deletion('lost'));
    bench.cut(false);
    await bench.clock.advance(5000);
    const { state, problem } = await bench.status();
    expect([state, problem]).toEqual([
      'stopped',
      'revision 5 of the source deletes "lost", which the follower does not have',
    ]);
  });

  it('makes the follower save its store before it begins a new one, if it has compacted past it', async () => {
    const bench = await following();
    const { clusterId } = bench.member.view();
    bench.cut(true);
    await write(bench.source, 'd', 'e');
    await compact(bench.source, 5);
    bench.files.failure = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    bench.cut(false);
    await bench.clock.advance(5000);
    expect(await bench.status()).toMatchObject({
      state: 'rebuilding',
      header: { revision: 4n },
      hint: expect.stringMatching(/^free some space.* at its next start/) as unknown,
    });
    bench.files.failure = undefined;
    await bench.clock.advance(10_000);
    await expectEqual(bench);
    const keptFiles = [`revision-4-${clusterId.toString(16)}.db`];
    expect(await bench.status()).toMatchObject({
      keptFiles,
      hasGap: true,
      snapshotRevision: 6n,
      revisionsFollowed: 2n,
    });
    expect(bench.member.view().clusterId).not.toBe(clusterId);
  });
});

describe('the protection of a copy', () => {
  const recordIn = (bench: FollowerBench) => bench.context.state.following.record;

  async function makeGap(bench: FollowerBench): Promise<void> {
    bench.cut(true);
    await write(bench.source, 'd', 'e');
    const { header } = await bench.source.call(kvService.range, ALL);
    await compact(bench.source, Number(header?.revision));
    bench.cut(false);
  }

  it('survives crashes, replaced stores and the promotion', async () => {
    const seen = { replaced: 0, promoted: 0, interrupted: 0 };
    for (const seed of fixedThenNewSeeds(8, 10)) {
      const random = seededRandom(seed);
      const bench = await following();
      const restart = async (): Promise<void> => {
        bench.crash();
        await bench.follow();
        await bench.clock.advance(1000);
        expect(recordIn(bench)?.isProtected, `seed ${seed}`).toBe(true);
      };
      await bench.outcome(bench.driver.note({ isProtected: true }));
      for (let step = 0; step < 4; step++) {
        await (random(2) === 0 ? makeGap(bench) : write(bench.source, 'more'));
        if (random(3) > 0) await bench.clock.advance(random(3000));
        await restart();
      }
      if (recordIn(bench)?.hasGap === true) seen.replaced++;
      while (bench.context.state.following.isOn) {
        bench.driver.promote().catch(() => undefined);
        if (random(2) === 0) await bench.clock.advance(random(1000));
        await restart();
        seen[recordIn(bench)?.promotedMs === undefined ? 'interrupted' : 'promoted']++;
      }
    }
    for (const [name, count] of Object.entries(seen)) expect(count, name).toBeGreaterThan(3);
  });

  it('begins at once if a stopped follower restarts after a login is demanded', async () => {
    const bench = await following();
    await replaceSource(bench, 'source', 'x');
    await bench.clock.advance(20_000);
    bench.crash();
    bench.rewrite = (name, response) =>
      name === 'AuthStatus' ? { ...response, enabled: true } : response;
    await bench.follow();
    await bench.clock.advance(200);
    expect(recordIn(bench)?.isLocked).toBe(true);
  });

  it('is recorded by a promotion that comes before the daemon has noted it', async () => {
    const bench = await following();
    bench.context.follower.isRestricted = true;
    await bench.outcome(bench.driver.promote());
    expect(recordIn(bench)?.isProtected).toBe(true);
  });

  it.each<[string, boolean, (bench: FollowerBench) => Promise<void>]>([
    ['stopped', true, (bench) => replaceSource(bench, 'source', 'x')],
    ['stopped', false, (bench) => replaceSource(bench, 'other', 'x')],
    [
      'rebuilding',
      true,
      (bench) => {
        bench.files.failure = new Error('the disk has failed');
        return makeGap(bench);
      },
    ],
  ])(
    'in the state %s begins when a login is demanded (by its source: %s)',
    async (state, isLocked, enter) => {
      const bench = await following();
      await enter(bench);
      await bench.clock.advance(20_000);
      expect(await bench.status()).toMatchObject({ state, sourceAuthEnabled: false });
      bench.rewrite = (name, response) =>
        name === 'AuthStatus' ? { ...response, enabled: true } : response;
      await bench.clock.advance(2000);
      const read = await bench.call(kvService.range, ALL).then(() => 'served', String);
      expect(read).toContain(isLocked ? 'does not have its users' : 'served');
    },
  );
});

describe('hashes', () => {
  /** Three endpoints that look like three members, of which the first leads. The endpoints in `wrong` report a wrong hash. */
  function asMembers(bench: FollowerBench, wrong: readonly number[], asked: number[] = []): void {
    bench.rewrite = (name, response, endpoint) => {
      if (name === 'HashKV') asked.push(endpoint);
      if (name === 'HashKV' && wrong.includes(endpoint))
        return { ...response, hash: (response as HashKVResponse).hash + 1 };
      if (name !== 'Status') return response;
      const { header } = response as StatusResponse;
      return { ...response, leader: 1n, header: { ...header, memberId: BigInt(endpoint + 1) } };
    };
  }

  it('are asked for only at the compactions of the source, even if no key is left', async () => {
    const bench = await following();
    await compact(bench.source, 3);
    await bench.clock.advance(10_000);
    await bench.source.call(kvService.deleteRange, deletion('key'));
    await compact(bench.source, 5);
    await bench.clock.advance(70_000);
    expect(hashRequests(bench)).toEqual([3, 5]);
    expect(await bench.status()).toMatchObject({
      hashesCompared: 2n,
      hashRevision: 5n,
      differences: [],
      oldestRevision: 1n,
    });
  });

  it("can be compared if the source has compacted at its newest revision, where the follower's history begins", async () => {
    const bench = await following();
    bench.crash();
    await write(bench.source, 'd', 'e');
    await compact(bench.source, 6);
    await bench.follow();
    await bench.clock.advance(10_000);
    expect(await bench.status()).toMatchObject({ state: 'following', oldestRevision: 6n });
    expect(await bench.call(followService.compare, {})).toMatchObject({
      revision: 6n,
      difference: undefined,
    });
  });

  it('need one scan per interval if the source never compacts, whatever the follower restarts', async () => {
    const bench = await following();
    for (let starts = 0; starts < 2; starts++) {
      await bench.clock.advance(70_000);
      bench.crash();
      await bench.follow();
    }
    expect(hashRequests(bench)).toEqual([4]);
  });

  it.each([
    { wrong: [1], blame: 'source-member', state: 'following' },
    { wrong: [1, 2], blame: 'follower', state: 'stopped' },
  ])('blame $blame after a second member was asked', async ({ wrong, blame, state }) => {
    const bench = await following({}, 3);
    const asked: number[] = [];
    asMembers(bench, wrong, asked);
    expect((await bench.call(followService.compare, {})).difference?.blame).toBe(blame);
    expect(asked).toEqual([1, 2]);
    expect(await bench.status()).toMatchObject({ state, differences: [{ blame, revision: 4n }] });
  });
});

describe('the first snapshot', () => {
  it('is given up if it stalls', async () => {
    const bench = await FollowerBench.open();
    bench.isSlow = true;
    await expect(bench.follow()).rejects.toThrow('has stalled');
  });

  it('gets more time at the next attempt, so that a source may take 40 s to prepare it', async () => {
    const bench = await FollowerBench.open();
    bench.isSlow = true;
    await expect(bench.follow()).rejects.toThrow('has stalled');
    const timer = bench.clock.every(40_000, () => {
      bench.release();
    });
    await bench.follow();
    timer.cancel();
    await bench.clock.advance(1000);
    expect((await bench.status()).state).toBe('following');
  });

  it('may be older than the first watch, as behind a load balancer', async () => {
    const bench = await FollowerBench.open();
    await write(bench.source, 'a');
    bench.rewrite = (name, response) => {
      if (name !== 'Range' || bench.files.snapshots > 0) return response;
      return { ...response, header: { ...(response as StatusResponse).header, revision: 3n } };
    };
    await bench.follow();
    await write(bench.source, 'b');
    await bench.clock.advance(1000);
    await expectEqual(bench);
  });

  it.each(['3.4.35', '3.5.16', '3.8.0'])('is not taken from etcd %s', async (version) => {
    const bench = await FollowerBench.open();
    bench.rewrite = (name, response) => (name === 'Status' ? { ...response, version } : response);
    await expect(bench.follow()).rejects.toThrow(
      `runs etcd ${version}, but only 3.5.17 to 3.7 can be followed`,
    );
    expect(bench.requests.map(({ name }) => name)).toEqual(['Status']);
  });
});

describe('serving', () => {
  it('does not send an operator who wants to export it to the features of the source', async () => {
    const bench = await following();
    await expect(bench.call(featuresService.disable, { name: 'revision-times' })).rejects.toThrow(
      /^etcdserver: the features of a follower cannot be changed until it is promoted$/,
    );
    const { memory } = bench.files.staged as NonNullable<typeof bench.files.staged>;
    expect(findExportObstacle(memory, [])).toContain('`kvctl snapshot save` at the follower');
  });

  it('refuses every change with the address of the source, and serves a transaction that only reads', async () => {
    const bench = await following();
    const refusal = 'read-only follower of http://source-0:2379';
    await expect(bench.call(kvService.put, put('a', 'b'))).rejects.toThrow(refusal);
    await expect(
      bench.call(kvService.txn, TxnRequest.create({ failure: [putOp('a', 'b')] })),
    ).rejects.toThrow(refusal);
    await expect(bench.call(kvService.compact, { revision: 3n, physical: false })).rejects.toThrow(
      refusal,
    );
    await expect(bench.call(leaseService.leaseGrant, { ID: 0n, TTL: 5n })).rejects.toThrow(refusal);
    await expect(bench.call(authService.authEnable, {})).rejects.toThrow(refusal);
    await expect(bench.call(clusterService.memberAdd, MemberAddRequest.create())).rejects.toThrow(
      /is a follower, and accepts no new members until it is promoted$/,
    );
    const { responses } = await bench.call(
      kvService.txn,
      TxnRequest.create({ success: [rangeOp('key')] }),
    );
    expect(responses).toHaveLength(1);
  });

  it("waits with a linearizable read for the source's revision, and fails it while the source is down", async () => {
    const bench = await following();
    bench.isSlow = true;
    await write(bench.source, 'd');
    bench.clock.after(2000, () => {
      bench.release();
    });
    expect(pairs((await bench.call(kvService.range, range('key'))).kvs)).toEqual(['key=d']);
    expect((await bench.status()).lagMaxMs).toBe(2000n);
    bench.cut(true);
    await bench.clock.advance(10_000);
    await expect(bench.call(kvService.range, range('key'))).rejects.toThrow(
      'use a serializable read',
    );
    expect(pairs((await bench.call(kvService.range, ALL)).kvs)).toEqual(['key=d']);
    const { state, lagMs } = await bench.status();
    expect(state).toBe('connecting');
    expect(lagMs).toBeGreaterThanOrEqual(10_000n);
    expect((await bench.call(maintenanceService.status, {})).errors).toEqual([]);
  });

  it('serves no client once the source enables authentication, and then only root, also while the source is down', async () => {
    const bench = await following();
    const { source } = bench;
    const watch = bench.stream(watchService.watch, WATCH_ALL);
    for (const name of ['root', 'reader']) {
      await source.call(authService.userAdd, AuthUserAddRequest.create({ name, password: name }));
      await source.call(authService.roleAdd, { name });
      await source.call(authService.userGrantRole, { user: name, role: name });
    }
    const perm = { permType: 0, key: bytes('key'), rangeEnd: bytes('') };
    await source.call(authService.roleGrantPermission, { name: 'reader', perm });
    await source.call(authService.authEnable, {});
    await bench.clock.advance(3000);
    expect(watch.finished?.type).toBe('failed');
    await expect(bench.call(kvService.range, ALL)).rejects.toThrow('does not have its users yet');

    bench.login = {
      token: (await source.call(authService.authenticate, { name: 'root', password: 'root' }))
        .token,
    };
    await bench.clock.advance(5000);
    bench.cut(true);
    bench.crash();
    await bench.follow();
    const key = range('key', '', { serializable: true });
    const [root, reader] = [
      await bench.tokenOf('root', 'root'),
      await bench.tokenOf('reader', 'reader'),
    ];
    expect(pairs((await bench.call(kvService.range, key, root)).kvs)).toEqual(['key=c']);
    await expect(bench.call(kvService.range, key, reader)).rejects.toThrow('permission denied');
    await expect(bench.call(kvService.range, key)).rejects.toThrow('user name is empty');
    const denied = bench.stream(
      watchService.watch,
      WatchRequest.create({
        requestUnion: { $case: 'createRequest', value: { key: bytes('key') } },
      }),
      reader,
    );
    await bench.clock.settle();
    expect(denied.finished?.type).toBe('failed');
    expect(await bench.status(root)).toMatchObject({
      users: ['reader', 'root'],
      sourceAuthEnabled: true,
    });
  });

  it('stops accepting a password with which the source has refused it, and serves again with the new one', async () => {
    const bench = await following();
    const { source } = bench;
    const tokenAtSource = async (password: string): Promise<Record<string, string>> => ({
      token: (await source.call(authService.authenticate, { name: 'root', password })).token,
    });
    const root = { name: 'root', password: 'leaked' };
    await source.call(authService.userAdd, AuthUserAddRequest.create(root));
    await source.call(authService.roleAdd, { name: 'root' });
    await source.call(authService.userGrantRole, { user: 'root', role: 'root' });
    await source.call(authService.authEnable, {});
    bench.login = await tokenAtSource('leaked');
    await bench.clock.advance(8000);
    const leaked = await bench.tokenOf('root', 'leaked');

    const change = { name: 'root', password: 'fresh', hashedPassword: '' };
    await source.call(authService.userChangePassword, change, bench.login);
    bench.login = {};
    await bench.clock.advance(5000);
    const refusal = "the source has refused the follower's credentials";
    await expect(bench.tokenOf('root', 'leaked')).rejects.toThrow(refusal);
    await expect(bench.call(kvService.range, ALL, leaked)).rejects.toThrow(refusal);
    bench.crash();
    await bench.follow();
    await expect(bench.tokenOf('root', 'leaked')).rejects.toThrow(refusal);

    bench.login = await tokenAtSource('fresh');
    await bench.clock.advance(8000);
    await expect(bench.tokenOf('root', 'leaked')).rejects.toThrow('authentication failed');
    await bench.call(kvService.range, ALL, await bench.tokenOf('root', 'fresh'));
  });

  it('checks for authentication as soon as its requests need a login, but not in every tick', async () => {
    const bench = await following({ checkIntervalMs: 60_000 });
    const watch = bench.stream(watchService.watch, WATCH_ALL);
    await bench.clock.advance(5000);
    const checks = (): number => bench.requests.filter(({ name }) => name === 'AuthStatus').length;
    const before = checks();
    // etcd keeps the follower's watch open when authentication is enabled, so only the responses change here.
    bench.rewrite = (name, response) =>
      name === 'AuthStatus' ? { ...response, enabled: true } : response;
    bench.login = { token: 'granted' };
    await bench.clock.advance(2000);
    expect(watch.finished?.type).toBe('failed');
    await bench.clock.advance(20_000);
    // One check notices the change, and the snapshot of the users makes another.
    expect(checks() - before).toBe(2);
  });

  it('takes no last snapshot from a source that is a follower itself', async () => {
    const bench = await following();
    const chained = { state: 'following', endpoints: ['http://origin:2379'] };
    bench.rewrite = (name, response) =>
      name === 'Status' && 'hasGap' in response ? { ...response, ...chained } : response;
    await expect(bench.outcome(bench.driver.takeLastSnapshot())).rejects.toThrow(
      'is itself a follower, of http://origin:2379',
    );
  });

  it('accepts writes after a promotion, expires leases after their full TTL, and never follows again', async () => {
    const bench = await following();
    await bench.source.call(leaseService.leaseGrant, { ID: 7n, TTL: 20n });
    await bench.source.call(kvService.put, put('held', 'v', { lease: 7n }));
    await bench.clock.advance(15_000);
    await bench.outcome(bench.driver.takeLastSnapshot());
    await bench.outcome(bench.driver.promote());
    await write(bench.source, 'late');
    expect((await bench.call(kvService.put, put('key', 'own'))).header?.revision).toBe(6n);
    await bench.clock.advance(19_000);
    expect(pairs((await bench.call(kvService.range, ALL)).kvs)).toEqual(['held=v', 'key=own']);
    await bench.clock.advance(8000);
    bench.crash();
    await bench.follow();
    expect(pairs((await bench.call(kvService.range, range('\0', '\0'))).kvs)).toEqual(['key=own']);
    expect(await bench.status()).toMatchObject({ state: 'promoted', revisionsFollowed: 3n });
  });
});

it('a follower is not promoted by a request that ends before Raft has the entry', async () => {
  const bench = await following();
  const abandoned = bench.driver.promote({}, () => true).catch(String);
  expect(await bench.outcome(abandoned)).toContain('context canceled');
  expect(await bench.status()).toMatchObject({ state: 'following' });
});
