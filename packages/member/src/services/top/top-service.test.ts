/**
 * Tests `kv.admin.v1.Top` on a complete in-memory member. Goal: its counts equal what clients did, stay bounded, and reveal nothing
 * that the caller's roles do not allow.
 */
import {
  authService,
  Compare_CompareResult,
  KeyValue,
  kvService,
  Permission_Type,
  WatchCreateRequest,
  watchService,
  type UnaryMethod,
} from '@kv/proto';
import { topService } from '@kv/proto/top';
import type { KeyGrouping, SpaceResponse, TrafficResponse } from '@kv/proto/top';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MemoryMember } from '../../testing/index.js';
import { bytes, compare, deletion, put, putOp, range, rangeOp } from '../../testing/requests.js';
import { text } from '../../testing/requests.js';
import { CALLS_MAX } from './top-service.js';
import { ROWS_MAX } from '../../pipeline/traffic/top-table.js';

type Metadata = Readonly<Record<string, string>>;

let member: MemoryMember;
beforeEach(async () => {
  member = await MemoryMember.open();
});
afterEach(async () => {
  if (member.isOpen) await member.stop();
});

function call<Request, Response>(
  method: UnaryMethod<Request, Response>,
  request: Partial<Request>,
  as: Metadata = {},
): Promise<Response> {
  return member.call(method, { ...method.request.decode(new Uint8Array(0)), ...request }, as);
}

function grouping(given: Partial<KeyGrouping> = {}): KeyGrouping {
  return { prefix: bytes(''), depth: 0n, separator: bytes(''), byKey: false, ...given };
}

function beginTraffic(as: Metadata = {}, given: Partial<KeyGrouping> = {}) {
  const request = { grouping: grouping(given), durationMs: 1000n };
  return member.begin(topService.traffic, topService.traffic.request.encode(request), as);
}

/** Returns what the member counts while `work` runs. */
async function trafficOf(
  work: () => Promise<unknown>,
  as: Metadata = {},
  given: Partial<KeyGrouping> = {},
): Promise<TrafficResponse> {
  const started = beginTraffic(as, given);
  await member.clock.settle();
  await work();
  await member.clock.advance(1000);
  if (started.end?.type === 'failed') throw started.end.error;
  return topService.traffic.response.decode(started.response ?? new Uint8Array(0));
}

/** The rows by prefix, without counts that are 0. */
function rowsOf({ prefixes }: TrafficResponse | SpaceResponse): Record<string, object> {
  const rows = prefixes.map(({ prefix, counts }) => {
    const entries = Object.entries<bigint>({ ...counts }).filter(([, count]) => count !== 0n);
    return [
      text(prefix),
      Object.fromEntries(entries.map(([name, n]) => [name, Number(n)])),
    ] as const;
  });
  return Object.fromEntries(rows);
}

async function watch(key: string, end: string, as: Metadata = {}) {
  const stream = member.stream(watchService.watch, as);
  const value = WatchCreateRequest.create({ key: bytes(key), rangeEnd: bytes(end) });
  await stream.send({ requestUnion: { $case: 'createRequest', value } });
  return stream;
}

async function putMany(keys: readonly string[], value: string, as: Metadata = {}): Promise<void> {
  for (let n = 0; n < keys.length; n += 100) {
    const success = keys.slice(n, n + 100).map((key) => putOp(key, value));
    await call(kvService.txn, { success }, as);
  }
}

const numbered = (count: number, keyOf: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => keyOf(n));

describe('traffic', () => {
  it('counts each executed operation under its own prefix, with its bytes', async () => {
    await call(kvService.put, put('/r/a/1', 'x'.repeat(1000)));
    const size = KeyValue.encode(
      (await call(kvService.range, range('/r/a/1'))).kvs[0] ?? KeyValue.create(),
    ).finish().length;
    const response = await trafficOf(async () => {
      await call(kvService.range, range('/r/a/1'));
      await call(kvService.range, range('/r/a/0', '/r/a0'));
      await call(kvService.txn, { success: [rangeOp('/r/a/1'), rangeOp('/r/b/1')] });
      await call(kvService.put, put('/w/1', 'four'));
      await call(kvService.txn, { success: [putOp('/t/1', 'v')], failure: [putOp('/no/1', 'v')] });
      const never = compare('/spin/1', { result: Compare_CompareResult.GREATER });
      await call(kvService.txn, { compare: [never], success: [putOp('/no/1', 'v')] });
      await expect(call(kvService.put, put('/no/1', 'v', { lease: 7n }))).rejects.toThrow();
      await call(kvService.range, range('\0', '\0', { countOnly: true }));
    });
    expect(rowsOf(response)).toEqual({
      // The pairs of a list have three more bytes each, for their tag and length.
      '/r/a/': { reads: 3, readBytes: 3 * size + 6 },
      '/r/b/': { reads: 1 },
      '/w/': { writes: 1, writtenBytes: 8 },
      '/t/': { writes: 1, writtenBytes: 5 },
      '/spin/': { reads: 1 },
      '': { reads: 1 },
    });
    expect(response).toMatchObject({ durationMs: 1000n, sampled: false, restricted: false });
    expect(response.clients).toEqual([{ user: '', host: 'test', counts: response.total }]);
  });

  it('counts streamed ranges and the previous pairs of deletions', async () => {
    await putMany(
      numbered(30, (n) => `/s/${n}`),
      'x'.repeat(1000),
    );
    const { total } = await trafficOf(async () => {
      await member.stream(kvService.rangeStream).send(range('/s/', '/s0'));
      await call(kvService.deleteRange, deletion('/s/', '/s0', { prevKv: true }));
    });
    expect(total).toMatchObject({ reads: 1n, writes: 1n });
    expect(Math.floor(Number(total?.readBytes) / 10_000)).toBe(6);
  });

  it('counts the watchers that exist and the events that they get', async () => {
    await watch('/w/', '/w0');
    await watch('/w/1', '');
    (await watch('/gone/', '/gone0')).call.cancel();
    const response = await trafficOf(() => putMany(['/w/1', '/w/2'], 'x'.repeat(100)));
    expect(Object.keys(rowsOf(response))).toEqual(['/w/']);
    expect(response.total).toMatchObject({ watchers: 2n, events: 3n });
    expect(response.total?.eventBytes).toBeGreaterThan(300n);
  });

  it.each<[Partial<KeyGrouping>, string[]]>([
    [{}, ['', '/a/', '/a/b/', '\xff/']],
    [{ depth: 1n }, ['', '/a/', '\xff/']],
    [{ prefix: bytes('/a'), depth: 2n }, ['/a/', '/a/b/c/']],
    [{ prefix: bytes('/a/'), byKey: true }, ['/a/1', '/a/b/c/d/1']],
    [{ separator: bytes(':') }, ['', 'x:y:']],
  ])('groups keys as requested: %#', async (given, names) => {
    const keys = ['/a/1', '/a/b/c/d/1', 'x:y:z:1', '\xff/1'];
    const response = await trafficOf(() => putMany(keys, ''), {}, given);
    expect(Object.keys(rowsOf(response)).sort()).toEqual(names);
    const space = await call(topService.space, { grouping: grouping(given) });
    expect(Object.keys(rowsOf(space)).sort()).toEqual(names);
  });

  it('estimates from a sample under load, and counts every large operation', async () => {
    await call(kvService.put, put('/large/1', 'x'.repeat(20_000)));
    const response = await trafficOf(async () => {
      for (let round = 0; round < 50; round++) {
        // The sequence has a period of 4, which a fixed sampling interval would fall into step with.
        const success = numbered(100, (n) => (n % 4 === 0 ? '/a/1' : '/b/1')).map((key) =>
          rangeOp(key),
        );
        for (let n = 0; n < 4; n++) await call(kvService.txn, { success });
        await call(kvService.range, range('/large/1'));
      }
    });
    const rows = rowsOf(response) as Record<string, { reads: number }>;
    expect(response.sampled).toBe(true);
    expect(rows['/large/']?.reads).toBe(50);
    expect(Math.abs((rows['/a/']?.reads ?? 0) - 5000)).toBeLessThan(500);
    expect(Math.abs(Number(response.total?.reads) - 20_050)).toBeLessThan(50);
    expect((await trafficOf(() => putMany(['/a/1'], ''))).sampled).toBe(false);
  });

  it('refuses bad requests, and calls beyond its limit until one is cancelled', async () => {
    for (const durationMs of [0n, -1n, 60_001n]) {
      await expect(call(topService.traffic, { durationMs })).rejects.toThrow('the duration');
    }
    for (const [given, message] of [
      [{ depth: -1n }, 'the depth'],
      [{ separator: bytes('::') }, 'one byte'],
      [{ prefix: bytes('x'.repeat(257)) }, '256 bytes'],
    ] as const) {
      await expect(call(topService.space, { grouping: grouping(given) })).rejects.toThrow(message);
    }
    const calls = Array.from({ length: CALLS_MAX }, () => beginTraffic());
    await expect(call(topService.space, {})).rejects.toThrow('too many clients');
    calls.pop()?.cancel();
    await call(topService.space, {});
    await member.stop();
    expect(calls.map(({ end }) => end?.type)).toEqual(calls.map(() => 'failed'));
  });
});

describe('space', () => {
  it('equals a model after random puts, deletions and compactions', async () => {
    const keys = fc.constantFrom('a/1', 'a/2', 'b/1', 'b/\xff', 'c');
    const step = fc.tuple(fc.integer({ min: 0, max: 9 }), keys, fc.integer({ min: 0, max: 300 }));
    let stored: { key: string; bytes: number; isDeletion: boolean }[] = [];
    const isCurrent = (record: (typeof stored)[number]): boolean =>
      !record.isDeletion && stored.findLast(({ key }) => key === record.key) === record;
    for (const [kind, key, length] of await fc.sample(step, { seed: 1, numRuns: 200 })) {
      if (kind >= 7 && kind < 9) {
        const { deleted } = await call(kvService.deleteRange, deletion(key));
        if (deleted > 0n) stored.push({ key, bytes: 2 + key.length, isDeletion: true });
      } else {
        await call(kvService.put, put(key, 'x'.repeat(length)));
        const [kv = KeyValue.create()] = (await call(kvService.range, range(key))).kvs;
        stored.push({ key, bytes: KeyValue.encode(kv).finish().length, isDeletion: false });
        if (kind === 9) {
          const request = { revision: kv.modRevision, physical: true };
          const compaction = member.begin(
            kvService.compact,
            kvService.compact.request.encode(request),
          );
          while (compaction.end === undefined) await member.clock.advance(10);
          stored = stored.filter(isCurrent);
        }
      }
      const expected: Record<string, Record<string, number>> = {};
      for (const record of stored) {
        const row = (expected[record.key.slice(0, record.key.indexOf('/') + 1)] ??= {});
        const [count, size] = isCurrent(record)
          ? ['keys', 'bytes']
          : ['historyVersions', 'historyBytes'];
        row[count] = (row[count] ?? 0) + 1;
        row[size] = (row[size] ?? 0) + record.bytes;
      }
      expect(rowsOf(await call(topService.space, {}))).toEqual(expected);
    }
  });

  it('is measured in steps, between which writes are served but not counted', async () => {
    await putMany(
      numbered(10_000, (n) => `/k/${n}`),
      'v',
    );
    const space = member.begin(topService.space, new Uint8Array(0));
    const reading = member.begin(kvService.range, kvService.range.request.encode(range('/k/1')));
    await Promise.all([
      member.clock.settle(),
      reading.done().then(async () => {
        const request = kvService.put.request.encode(put('/k/9999', 'later'));
        await member.begin(kvService.put, request).done();
        expect(space.end).toBeUndefined();
      }),
    ]);
    const { total } = topService.space.response.decode(space.response ?? new Uint8Array(0));
    expect(total).toMatchObject({ keys: 10_000n, historyVersions: 0n });
  });

  it('has a bounded number of short rows, exact totals, and the heaviest prefix', async () => {
    await putMany(
      numbered(3000, (n) => `/${n}${'k'.repeat(600)}`),
      '',
    );
    for (let n = 0; n < 200; n++) await putMany([`/late${n}`, '/heavy'], 'v'.repeat(300));
    const space = await call(topService.space, { grouping: grouping({ byKey: true }) });
    expect(space.prefixes.length).toBeLessThanOrEqual(ROWS_MAX);
    expect(Math.max(...space.prefixes.map(({ prefix }) => prefix.length))).toBe(512);
    expect(space.total).toMatchObject({ keys: 3201n, historyVersions: 199n });
    expect(rowsOf(space)['/heavy']).toMatchObject({ keys: 1 });
  });
});

describe('with authentication', () => {
  const perm = { permType: Permission_Type.READWRITE, key: bytes('/a/m'), rangeEnd: bytes('/a/n') };

  /** `ann` may use only the keys that begin with `/a/m`, which share their row with others. */
  async function turnOn(): Promise<readonly [root: Metadata, ann: Metadata]> {
    await call(authService.roleAdd, { name: 'ann' });
    await call(authService.roleGrantPermission, { name: 'ann', perm });
    for (const name of ['root', 'ann']) {
      await call(authService.userAdd, { name, password: 'p' });
      await call(authService.userGrantRole, { user: name, role: name });
    }
    await call(authService.authEnable, {});
    const logIn = async (name: string): Promise<Metadata> => ({
      token: (await call(authService.authenticate, { name, password: 'p' })).token,
    });
    return [await logIn('root'), await logIn('ann')];
  }

  it('a user gets the same response whatever happens on other keys', async () => {
    const [root, ann] = await turnOn();
    const visible = async (): Promise<void> => {
      await call(kvService.put, put('/a/mine', 'v'), ann);
      await call(kvService.put, put('/a/mine', 'v'), root);
    };
    const quiet = await trafficOf(visible, ann);
    const busy = await trafficOf(async () => {
      await watch('/a/', '/a0', root);
      await putMany(
        numbered(ROWS_MAX + 1, (n) => `/secret${n}/k`),
        'v',
        root,
      );
      await call(kvService.put, put('/a/theirs', 'v'), root);
      await call(kvService.range, range('/a/m', '/a/z'), root);
      await visible();
    }, ann);
    expect({ ...busy, header: undefined }).toEqual({ ...quiet, header: undefined });
    expect(rowsOf(busy)).toEqual({ '/a/': { writes: 2, writtenBytes: 16 } });
    expect(busy).toMatchObject({
      restricted: true,
      clients: [{ user: 'ann', counts: { writes: 1n } }],
    });

    const space = await call(topService.space, {}, ann);
    expect(Object.keys(rowsOf(space))).toEqual(['/a/']);
    expect(space.total).toMatchObject({ keys: 1n, historyVersions: 3n });
    const probe = { grouping: grouping({ prefix: bytes('/secret1/') }) };
    expect((await call(topService.space, probe, ann)).total?.bytes).toBe(0n);
    expect((await call(topService.space, probe, root)).total?.keys).toBe(1n);
    const { clients } = await trafficOf(visible, root);
    expect(clients.map(({ user }) => user).sort()).toEqual(['ann', 'root']);
  });

  it('a change of roles takes effect during a call', async () => {
    const [root, ann] = await turnOn();
    const { total } = await trafficOf(async () => {
      await call(kvService.put, put('/a/m', 'v'), root);
      await call(authService.userRevokeRole, { name: 'ann', role: 'ann' }, root);
      await call(kvService.put, put('/a/m', 'v'), root);
    }, ann);
    expect(total?.writes).toBe(1n);
    const change = { name: 'ann', password: 'q' };
    await expect(
      trafficOf(() => call(authService.userChangePassword, change, root), ann),
    ).rejects.toThrow('revision of auth store is old');
  });

  it('a call without a user is refused, even if it began before authentication', async () => {
    await expect(trafficOf(turnOn)).rejects.toThrow('user name is empty');
    await expect(call(topService.space, {})).rejects.toThrow('user name is empty');
  });

  it('other users cannot take all calls from root', async () => {
    const [root, ann] = await turnOn();
    for (let n = 0; n < CALLS_MAX; n++) beginTraffic(ann);
    await expect(call(topService.space, {}, ann)).rejects.toThrow('too many clients');
    await call(topService.space, {}, root);
  });
});
