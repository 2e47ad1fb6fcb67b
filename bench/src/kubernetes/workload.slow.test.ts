/** Goal: the writes are those of the described workload. Method: many writes from a seed, decoded by the generated codec. */
import { zstdCompressSync } from 'node:zlib';
import { RequestOp, TxnRequest, kvService } from '@kv/proto';
import { expect, test } from 'vitest';
import { Random } from './random.js';
import { perResource } from './resources.js';
import { encodeTransaction } from './transaction.js';
import { fillValue } from './values.js';
import { IN_FLIGHT_MAX, WriteMix } from './write-mix.js';
import type { Values, Write } from './write-mix.js';

function loadedMix(pods: number, values: Values): { mix: WriteMix; live: Set<string> } {
  const mix = new WriteMix(pods, 1, values);
  const live = new Set<string>();
  for (let i = 0; i < mix.initialWrites; i += 1) {
    const write = mix.next();
    live.add(write.object.key);
    mix.finish(write, i + 2);
  }
  return { mix, live };
}

const KINDS = ['real', 'random'] as const;

test.each(KINDS)('%s writes have the shares and the sizes of a Kubernetes cluster', (values) => {
  const { mix, live } = loadedMix(1000, values);
  const sizes = perResource((): number[] => []);
  const pods = { created: 0, updated: 0, deleted: 0 };
  for (let i = 0; i < 50_000; i += 1) {
    const write = mix.next();
    const { resource, key, valueBytes, modRevision } = write.object;
    if (live.has(key) !== modRevision > 0) expect.unreachable(`${key} has a wrong revision`);
    if (write.isDelete) live.delete(key);
    else live.add(key);
    if (resource === undefined) expect.unreachable(`${key} is not watched`);
    sizes[resource].push(valueBytes);
    const change = modRevision === 0 ? 'created' : 'updated';
    if (resource === 'pods') pods[write.isDelete ? 'deleted' : change] += 1;
    mix.finish(write, i + 10_000);
  }
  const shares = { leases: 45, nodes: 1.5, pods: 31, events: 22 };
  for (const resource of ['leases', 'nodes', 'pods', 'events'] as const) {
    expect(sizes[resource].length / 500 / shares[resource], resource).toBeCloseTo(1, 1);
  }
  expect(pods.created - pods.deleted).toBeOneOf([0, 1]);
  expect(pods.updated / pods.created).toBeCloseTo(4, 0);
  // The sizes of real objects are compared with the recording in their own test.
  if (values === 'real') return;
  expect([sizes.leases, sizes.nodes, sizes.events].map((all) => [...new Set(all)])).toEqual([
    [500],
    [6000],
    [700],
  ]);
  expect(Math.round(Math.min(...sizes.pods) / 100)).toBe(40);
  expect(Math.round(Math.max(...sizes.pods) / 100)).toBe(100);
});

test.each(KINDS)('no %s object has two writes in flight', (values) => {
  const { mix } = loadedMix(IN_FLIGHT_MAX + 1, values);
  const inFlight = new Map<string, Write>();
  let collisions = 0;
  for (let i = 0; i < 20_000; i += 1) {
    const write = mix.next();
    if (inFlight.has(write.object.key)) collisions += 1;
    inFlight.set(write.object.key, write);
    const [oldest] = inFlight.values();
    if (oldest === undefined || inFlight.size < IN_FLIGHT_MAX) continue;
    inFlight.delete(oldest.object.key);
    mix.finish(oldest, i);
  }
  expect(collisions).toBe(0);
});

test.each([500, 700, 4000, 10_000])(
  'values of %i bytes compress about 4 to 1, alone and together',
  (bytes) => {
    const random = new Random(1);
    const values = Array.from({ length: 200 }, () => Buffer.alloc(bytes));
    for (const value of values) fillValue(value, random);
    const alone = values.reduce((sum, value) => sum + zstdCompressSync(value).length, 0);
    expect((200 * bytes) / alone).toBeGreaterThan(3.2);
    expect((200 * bytes) / alone).toBeLessThan(4.4);
    expect((200 * bytes) / zstdCompressSync(Buffer.concat(values)).length).toBeLessThan(5.2);
    expect(new Set(values.map((value) => value.toString('latin1'))).size).toBe(200);
  },
);

test.each([
  ['a creation on a lease', 0, false, 0x7fed_cba9_8765_4321n],
  ['an update', 2 ** 33 + 5, false, 0n],
  ['a deletion', 128, true, 0n],
])('%s is the transaction of an apiserver', (_, modRevision, isDelete, lease) => {
  const object = {
    resource: 'pods' as const,
    key: '/registry/pods/a/b',
    valueBytes: 7000,
    modRevision,
  };
  const { message, value } = encodeTransaction({ object, isDelete }, lease);
  value.fill('v');
  const key = Buffer.from(object.key);
  const expected = TxnRequest.create({
    compare: [
      { target: 2, key, targetUnion: { $case: 'modRevision', value: BigInt(modRevision) } },
    ],
    success: [
      isDelete
        ? RequestOp.create({ request: { $case: 'requestDeleteRange', value: { key } } })
        : RequestOp.create({
            request: { $case: 'requestPut', value: { key, value: Buffer.alloc(7000, 'v'), lease } },
          }),
    ],
    failure: modRevision === 0 ? [] : [{ request: { $case: 'requestRange', value: { key } } }],
  });
  expect(message.equals(kvService.txn.request.encode(expected))).toBe(true);
});
