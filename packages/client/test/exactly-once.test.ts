/**
 * Checks what the client sends, and what it reports, against servers whose responses the test chooses.
 * Promise: honest
 */
import { kvService, PutResponse } from '@kv/proto';
import {
  appliedError,
  idempotencyErrors,
  idempotencyService,
  IdempotencySinceResponse,
} from '@kv/proto/idempotency';
import { expect, it } from 'vitest';
import { Client, type ClientOptions } from '../src/index.js';
import { Failure, fakeServer, type FakeServer } from './fake-server.js';

interface Status {
  readonly code: number;
  readonly message: string;
}

const LOST: Status = { code: 14, message: 'etcdserver: request timed out' };
const DENIED: Status = { code: 7, message: 'etcdserver: permission denied' };

type Kind = 'member' | 'off' | 'etcd' | 'stripping proxy';

/** Starts a server that fails the first puts with `statuses`. It records the key, the since and the retry mark of each put. */
async function server(
  kind: Kind,
  statuses: readonly Status[],
): Promise<FakeServer & { readonly puts: (string | undefined)[][] }> {
  const puts: (string | undefined)[][] = [];
  let asked = 0;
  const since = (_: Uint8Array, metadata: ReadonlyMap<string, string>): Uint8Array => {
    const receivedKey = kind === 'stripping proxy' ? '' : (metadata.get('idempotency-key') ?? '');
    const response = { receivedKey, since: kind === 'off' ? '' : `1-${++asked}` };
    return idempotencyService.since.response.encode(IdempotencySinceResponse.create(response));
  };
  const started = await fakeServer({
    ...(kind === 'etcd' ? {} : { [idempotencyService.since.path]: since }),
    [kvService.put.path]: (_, metadata) => {
      const status = statuses[puts.length];
      puts.push(['key', 'since', 'retry'].map((name) => metadata.get(`idempotency-${name}`)));
      if (status !== undefined) throw new Failure(status.code, status.message);
      return kvService.put.response.encode(PutResponse.fromPartial({ header: { revision: 9n } }));
    },
  });
  return { ...started, puts };
}

const open = (
  servers: readonly FakeServer[],
  options: Partial<ClientOptions> = {},
): Promise<Client> =>
  Client.open({
    endpoints: servers.map(({ endpoint }) => endpoint),
    timeoutMs: 60_000,
    ...options,
  });

it('retries with the same key and since, marks the retries, and gives the next write another key', async () => {
  await using member = await server('member', [
    LOST,
    { code: 8, message: 'etcdserver: too many requests' },
  ]);
  await using client = await open([member]);
  await client.kv.put('k', 'v');
  await client.kv.put('k', 'v');
  const key = member.puts[0]?.[0];
  expect(member.puts.slice(0, 3)).toEqual([
    [key, '1-1', undefined],
    [key, '1-1', 'true'],
    [key, '1-1', 'true'],
  ]);
  expect(member.puts[3]).toEqual([expect.any(String), expect.any(String), undefined]);
  expect(member.puts[3]?.[0]).not.toBe(key);
});

it.each([
  ['etcd', {}],
  ['off', {}],
  ['stripping proxy', {}],
  ['member', { exactlyOnce: false }],
] as const)('sends a write once and without a key: %s %o', async (kind, options) => {
  await using other = await server(kind, [LOST]);
  await using client = await open([other], options);
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject({ outcome: 'unknown' });
  expect(other.puts).toEqual([[undefined, undefined, undefined]]);
});

it('repeats a write without a key that a member has returned unproposed', async () => {
  await using member = await server('off', [
    { code: 14, message: 'there is no connection available' },
    DENIED,
  ]);
  await using client = await open([member]);
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject({
    code: 'permissionDenied',
    outcome: 'definite',
  });
});

it('never sends a retry to an endpoint that has not confirmed support', async () => {
  await using member = await server('member', [LOST]);
  await using etcd = await server('etcd', []);
  const client: Client = await open([member], {
    onFailedAttempt: ({ attempt }) => {
      client.raw.setEndpoints([attempt < 3 ? etcd.endpoint : member.endpoint]);
    },
  });
  await using _ = client;
  await client.kv.put('k', 'v');
  expect([member.puts.length, etcd.puts.length]).toEqual([2, 0]);
});

it.each([
  [[DENIED], { code: 'permissionDenied', outcome: 'definite' }],
  [[LOST, DENIED], { code: 'permissionDenied', outcome: 'unknown' }],
  [[LOST, idempotencyErrors.expired], { outcome: 'unknown' }],
  [[LOST, idempotencyErrors.unproven], { code: 'connectionLost', outcome: 'unknown' }],
  [[LOST, appliedError(7)], { code: 'connectionLost', outcome: 'unknown', appliedRevision: 7 }],
  [[LOST, appliedError(7, false)], { outcome: 'unknown', appliedRevision: 7, succeeded: false }],
  [[LOST, appliedError(7, true)], { outcome: 'unknown', appliedRevision: 7, succeeded: true }],
  [[LOST, appliedError(0, false), DENIED], { code: 'permissionDenied', outcome: 'definite' }],
])('reports the outcome of all attempts together (%#)', async (statuses, error) => {
  await using member = await server('member', statuses);
  await using client = await open([member]);
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject(error);
  expect(member.puts).toHaveLength(statuses.length);
});

it('starts again with a new since if the first attempt is refused for its since', async () => {
  await using member = await server('member', [idempotencyErrors.expired]);
  await using client = await open([member]);
  await client.kv.put('k', 'v');
  expect(member.puts.map((sent) => sent.slice(1))).toEqual([
    ['1-1', undefined],
    ['1-2', undefined],
  ]);
});

it('starts again with a new key if a retry finds that nothing was written', async () => {
  await using member = await server('member', [LOST, appliedError(0, false)]);
  await using client = await open([member]);
  await client.kv.put('k', 'v');
  expect(member.puts.map((sent) => sent[2])).toEqual([undefined, 'true', undefined]);
  expect(member.puts[2]?.[0]).toEqual(expect.any(String));
  expect(member.puts[2]?.[0]).not.toBe(member.puts[0]?.[0]);
});

it("reports that nothing was written under the caller's own key as a definite outcome", async () => {
  await using member = await server('member', [appliedError(0, false)]);
  await using client = await open([member]);
  const put = client.kv.put('k', 'v', { metadata: [['idempotency-key', 'mine']] });
  await expect(put).rejects.toMatchObject({ outcome: 'definite', succeeded: false });
  await expect(put).rejects.not.toHaveProperty('appliedRevision');
});

it('retries until the deadline, and then reports an unknown outcome', async () => {
  await using member = await server('member', Array<Status>(1000).fill(LOST));
  await using client = await open([member]);
  await expect(client.kv.put('k', 'v', { timeoutMs: 1500 })).rejects.toMatchObject({
    code: 'deadline',
    outcome: 'unknown',
  });
});

it('leaves a write alone whose caller has passed a key', async () => {
  await using member = await server('member', [LOST]);
  await using client = await open([member]);
  const put = client.kv.put('k', 'v', { metadata: [['idempotency-key', 'mine']] });
  await expect(put).rejects.toMatchObject({ outcome: 'unknown' });
  expect(member.puts).toEqual([['mine', undefined, undefined]]);
});

const ownKey = { metadata: [['idempotency-key', 'mine']] } as const;

it("sends the caller's key under a lower-case name, and no key of its own", async () => {
  await using member = await server('member', []);
  await using client = await open([member]);
  await client.kv.put('k', 'v', { metadata: [['Idempotency-Key', 'mine']] });
  expect(member.puts).toEqual([['mine', undefined, undefined]]);
});

it.each([
  [['idempotency-key', 'mine'], 'each item of metadata must be a pair'],
  [[['idempotency-key']], 'each item of metadata must be a pair'],
  [[['idempotency-key', 1234]], 'the value of idempotency-key in metadata'],
  [[['idempotency-key', undefined]], 'the value of idempotency-key in metadata'],
  [[['x-request-id', 'one\ntwo']], 'must be one line of text'],
  [[['idempotency-key', 'ü']], 'printable ASCII'],
  [[['idempotency-key', '']], 'printable ASCII'],
  [[['idempotency key', 'mine']], 'a name in metadata'],
])('refuses the metadata %j before it sends anything', async (metadata, text) => {
  await using member = await server('member', []);
  await using client = await open([member]);
  const put = client.kv.put('k', 'v', { metadata } as never);
  await expect(put).rejects.toThrow(TypeError);
  await expect(put).rejects.toThrow(text);
  expect(member.puts).toEqual([]);
});

it.each<[string, (client: Client) => Promise<unknown>]>([
  ['put with ttlSeconds', ({ kv }) => kv.put('k', 'v', { ...ownKey, ttlSeconds: 5 })],
  ['create with ttlSeconds', ({ kv }) => kv.create('k', 'v', { ...ownKey, ttlSeconds: 5 })],
  ['update', ({ kv }) => kv.update('k', () => 'v', ownKey)],
  ['stm', ({ kv }) => kv.stm(() => Promise.resolve(), ownKey)],
  ['counter.add', (client) => client.counter('n').add(1, ownKey as never)],
  ['queue.add', (client) => client.queue('q').add('job', ownKey)],
  ['lease.session', (client) => client.lease.session(5, ownKey as never)],
  ['lock', (client) => client.lock('l', ownKey as never)],
])("%s refuses the caller's key, which could not make it safe to repeat", async (_, call) => {
  await using member = await server('member', []);
  await using client = await open([member]);
  await expect(call(client)).rejects.toThrow('cannot take your own idempotency-key');
});

it.each([
  [idempotencyErrors.reused, 'use a new key'],
  [idempotencyErrors.off, 'Turn the feature on'],
])("gives a remedy when the member refuses the caller's key with %j", async (status, text) => {
  await using member = await server('member', [status]);
  await using client = await open([member]);
  await expect(client.kv.put('k', 'v', ownKey)).rejects.toMatchObject({
    outcome: 'definite',
    remedy: expect.stringContaining(text) as string,
  });
});
