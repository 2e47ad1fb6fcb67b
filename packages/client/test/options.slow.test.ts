/**
 * Goal: invalid options are reported before any request, and convenient forms work. Method: pass options as users of
 * other clients write them.
 */
import { DAEMON, need, needs, type Member } from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { Client, type ClientOptions } from '../src/index.js';
import { makeCertificates } from './certificates.js';
import { withServer } from './with-server.js';

const endpoints = ['127.0.0.1:1'];
const refusal = async (options: object): Promise<unknown> =>
  Client.open(options as ClientOptions).then(
    (client) => client.close(),
    (error: unknown) => error,
  );

test.each([
  ['hosts', { hosts: endpoints }, 'it is called `endpoints`'],
  ['dialTimeout', { endpoints, dialTimeout: 5 }, 'it is called `dialTimeoutMs`'],
  ['credentials', { endpoints, credentials: {} }, 'it is called `tls`'],
  ['username', { endpoints, auth: { username: 'a' } }, '`auth.username`: it is called `auth.user`'],
  ['no endpoints', {}, 'no available endpoints'],
  ['a text without a scheme', { endpoints: 'a:1' }, 'endpoints are a list, as in ["a:1"]'],
  ['a path for a certificate', { endpoints, tls: { ca: '/etc/ca.pem' } }, 'not its path'],
  ['a key alone', { endpoints, tls: { key: 'x' } }, '`tls.key` without `tls.cert`'],
])('%s: refused at once', async (_what, options, text) => {
  expect(await refusal(options)).toMatchObject({
    code: 'config',
    message: expect.stringContaining(text) as string,
  });
});

test('a constructor, and the revision of a watch by another name: refused at once', async () => {
  expect(() => Reflect.construct(Client, [{ endpoints }]) as unknown).toThrow('`await Client.open');
  await using client = await Client.open({ endpoints });
  const foreign = { revision: 5 } as object;
  expect(() => client.watch('a', foreign)).toThrow('it is called `startRevision`');
});

test('unknown options are passed over; a text of URLs is a list', async () => {
  const urls = 'http://a:1, http://b:2,';
  await using client = await Client.open({ endpoints: urls, color: 'red' } as ClientOptions);
  expect(client.endpoints).toEqual(['http://a:1', 'http://b:2']);
});

test('certificates and keys that do not fit', needs(need.programs('openssl')), async () => {
  const { valid, other } = makeCertificates();
  const text = valid.cert.toString();
  const damaged = text.replace(/\n(.{20})/, '\nAAAA$1');
  const options = (tls: object): object => ({ endpoints, tls });
  expect(await refusal(options({ cert: valid.cert, key: other.key }))).toMatchObject({
    message: '`tls.key` belongs to another certificate than `tls.cert`',
  });
  expect(await refusal(options({ ca: text + damaged }))).toMatchObject({
    message: 'certificate 2 of 2 in `tls.ca` is damaged',
  });
  expect(await refusal(options({ ca: text, cert: text, key: valid.key.toString() }))).toBe(
    undefined,
  );
});

describe('on a server', () => {
  let client: Client;
  let server: Member;
  withServer(DAEMON, (started) => {
    ({ client, server } = started);
  });
  const ttlOf = async (key: string): Promise<number | undefined> => {
    const lease = (await client.kv.find(key))?.lease ?? 0n;
    return (await client.lease.find(lease))?.grantedSeconds;
  };

  test('a put with a time to live has a lease, by either name, and so have its relatives', async () => {
    await client.kv.put('a', '', { ttl: 50 });
    await client.kv.create('b', '', { ttlSeconds: 51 });
    await client.kv.update('c', () => '', { ttl: 52 });
    const lock = await client.lock('l', { ttl: 53 });
    await lock.put('d', '', { ttl: 54 });
    expect(await Promise.all(['a', 'b', 'c', lock.key, 'd'].map(ttlOf))).toEqual([
      50, 51, 52, 53, 54,
    ]);
    await lock.release();
    await expect(client.kv.put('a', '', { ttl: 5, lease: 1n })).rejects.toMatchObject({
      code: 'config',
    });
    const foreign = { leaseID: 1n } as object;
    await expect(client.kv.put('a', '', foreign)).rejects.toThrow('it is called `lease`');
  });

  test('results can be written as JSON', async () => {
    const lease = await client.lease.grant(60);
    await client.kv.put('json', '{"a":1}', { lease });
    const written = JSON.stringify([
      await client.kv.find('json'),
      await client.cluster.members(),
      await client.maintenance.status(),
      await client.lease.find(lease.id, { keys: true }),
    ]);
    const [kv, [member], , state] = JSON.parse(written) as [object, object[], object, object];
    expect(kv).toMatchObject({ key: 'json', value: '{"a":1}', lease: String(lease.id) });
    expect(member).toMatchObject({ id: expect.stringMatching(/^\d+$/) as string });
    expect(state).toMatchObject({ id: String(lease.id), keys: ['json'] });
  });

  test('a read that got no answer has changed nothing', async () => {
    await using other = await Client.open({ endpoints: [server.endpoint] });
    await other.kv.find('a');
    await expect(other.kv.find('a', { timeoutMs: 0.001 })).rejects.toMatchObject({
      code: 'deadline',
      outcome: 'definite',
    });
  });
});
