/**
 * Goal: the mistakes of a JavaScript caller are refused before they change anything. Method: calls that no compiler has
 * checked, on a test cluster.
 */
import { inspect } from 'node:util';
import { allKeys, Client, del, find, fromKey, json, prefix, put, range, when } from '@kv/client';
import { afterAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
const client = await cluster.client();
const { kv } = client;
afterAll(() => cluster.close());
beforeEach(async () => {
  await kv.delete({ all: true });
  for (const key of ['log/1', 'log/2', 'users/ann']) await kv.put(key, 'x');
});

/** Hides a value from the compiler. */
const js = (value: unknown): never => value as never;

async function expectRefused(call: () => unknown, text: string): Promise<void> {
  const before = [(await kv.get('log/1')).revision, await client.lease.list()];
  const outcome = Promise.resolve().then(call);
  await expect(outcome).rejects.toThrow(TypeError);
  await expect(outcome).rejects.toThrow(text);
  expect([(await kv.get('log/1')).revision, await client.lease.list()]).toEqual(before);
}

describe('selectors', () => {
  test.each([
    [{ prefix: 'log/', all: false }],
    [{ prefix: 'log/', all: undefined }],
    [{ all: false }],
    [{ from: 'log/1', to: 'log/2' }],
    [{ prefix: '', end: 'log/2' }],
    [{ prefix: 'log/', from: 'log/2' }],
    [{ prefix: undefined }],
    [{}],
    [['log/1']],
  ])('%j is refused wherever keys are selected', async (selector) => {
    const keys = js(selector);
    const calls = [
      () => kv.delete(keys),
      () => kv.get(keys),
      () => kv.count(keys),
      () => kv.range(keys),
      () => kv.watch(keys),
      () => kv.listThenWatch(keys),
      () => client.cache(keys),
      () => kv.txn.then(del(keys)).commit(),
      () =>
        kv.txn
          .if(when.version(keys, '>', 0))
          .then(put('a', ''))
          .commit(),
      () => client.auth.roles.grantPermission('role', { keys, access: 'read' }),
    ];
    for (const call of calls) await expectRefused(call, 'must be');
  });

  test('the documented forms work, and so does an undefined end in a read', async () => {
    const selectors = [
      prefix('log/'),
      range('log/1', 'log/2'),
      fromKey('log/2'),
      js({ from: 'u', end: undefined }),
    ];
    expect(await Promise.all(selectors.map((keys) => kv.count(keys)))).toEqual([2, 1, 2, 1]);
  });
});

test.each<[string, () => unknown, string]>([
  ['a range without its end', () => kv.delete(range('log/1', js(undefined))), 'end must be'],
  [
    'an undefined end in a delete',
    () => kv.delete(js({ from: 'log/1', end: undefined })),
    'fromKey',
  ],
  ['an empty prefix in a delete', () => kv.delete(prefix('')), 'allKeys'],
  ['the same in an empty namespace', () => kv.namespace('').delete(prefix('')), 'allKeys'],
  [
    'the same in a transaction',
    () => kv.transact({ then: [del(prefix(new Uint8Array()))] }),
    'allKeys',
  ],
  ['an empty start of a delete', () => kv.delete(fromKey('')), 'allKeys'],
  [
    'an empty prefix in a permission',
    () => client.auth.roles.grantPermission('r', { keys: prefix(''), access: 'read' }),
    'allKeys',
  ],
  ['a namespace as an option', () => kv.get('a', js({ namespace: 'app/' })), 'client.namespace'],
  [
    'a prefix for a recipe',
    () => Reflect.apply(client.queue.bind(client), client, ['q', { prefix: 'app' }]) as unknown,
    'client.namespace',
  ],
  ['a size of a cache', () => client.cache('a', js({ max: 5 })), '`keysMax`'],
  ['a limit with `max` in front', () => client.cache('a', js({ maxBytes: 5 })), '`bytesMax`'],
  ['a consumer group', () => client.topic('t').subscribe(js({ group: 'a' })), '`subscriber`'],
  ['a replay', () => client.topic('t').subscribe(js({ fromBeginning: true })), '`fromRevision`'],
  [
    'a service that CoreDNS cannot find',
    () => client.service('payments').register({ address: 'a:1', dns: true }),
    '/skydns/',
  ],
  [
    'a DNS name with capitals',
    () =>
      client.namespace('/skydns/').service('internal/Pay').register({ address: 'a:1', dns: true }),
    '"/skydns/internal/Pay"',
  ],
  ['prefix as an option', () => kv.get('log/', js({ prefix: true })), 'prefix(start)'],
  ['prefix as an option of a watch', () => kv.watch('log/', js({ prefix: true })), 'prefix(start)'],
  [
    'an end as an option',
    () => kv.delete(fromKey('log/1'), js({ end: 'log/2' })),
    'range(from, end)',
  ],
  ['a limit on a delete', () => kv.delete(prefix('log/'), js({ limit: 1 })), 'no option `limit`'],
  ['a selector for remove', () => kv.remove(js(prefix('')), 2), 'key must be'],
  ['a selector for find', () => kv.txn.then(find(js(prefix('')))).commit(), 'key must be'],
  ['a misspelt option', () => kv.put('a', '', js({ ttlSecond: 5 })), 'did you mean `ttlSeconds`'],
  [
    'an option in another case',
    () => kv.get('a', js({ keys_only: true })),
    'did you mean `keysOnly`',
  ],
  ['an unknown order', () => kv.get('a', js({ order: 'desc' })), `'descending'`],
  ['a string for a flag', () => kv.get('a', js({ keysOnly: 'false' })), 'true or false'],
  ['a number for the options', () => kv.put('a', '', js(30)), 'options must be an object'],
  ['a signal for the options', () => client.lease.list(js(AbortSignal.abort())), '{ signal }'],
  [
    'a lease that was not awaited',
    () => kv.put('a', '', { lease: js(Promise.resolve(1n)) }),
    'is Promise',
  ],
  [
    'conditions under another name',
    () => kv.transact(js({ compare: [when.missing('log/1')], then: [put('log/1', '')] })),
    '"compare"',
  ],
  [
    'an unknown relation',
    () =>
      kv.txn
        .if(when.version('a', js('>='), 0))
        .then(put('a', ''))
        .commit(),
    '">="',
  ],
  [
    'an unknown isolation',
    () => kv.stm(() => Promise.resolve(), js({ isolation: 'none' })),
    'isolation',
  ],
  ['a value for the function of update', () => kv.update('a', js('b'), { ttl: 5 }), 'a function'],
  ['a codec that is none', () => kv.withCodec(js(JSON)), 'codec.encode'],
  [
    'an unknown access',
    () => client.auth.roles.grantPermission('r', js({ keys: 'a', access: 'rw' })),
    '"rw"',
  ],
  ['a user without a name', () => client.auth.users.add(js(undefined), 'secret'), 'name must be'],
  ['a rounded member id', () => client.cluster.remove(js(2 ** 60)), 'member id'],
  ['an unknown downgrade action', () => client.maintenance.downgrade(js('on'), '3.6'), '"on"'],
  [
    'credentials as a string',
    () => Client.open(js({ endpoints: ['m1:2379'], auth: 'a:b' })),
    'auth must be',
  ],
  ['a lock without a name', () => client.lock(js(undefined)), 'the name of a lock'],
  ['a lock with an empty name', () => client.tryLock(''), 'the name of a lock'],
  [
    'a lock with a callback',
    () =>
      client.lock(
        'a',
        js(() => undefined),
      ),
    'no callback',
  ],
  ['a lease id for a session', () => client.lock('a', { lease: js(5n) }), 'lease.session'],
  ['an election without a name', () => client.election(js(undefined)), 'the name of an election'],
  [
    'a campaign without a value',
    () => client.election('e').campaign(js({ ttl: 5 })),
    'value must be',
  ],
  ['a semaphore without a name', () => client.semaphore(js(null), 1), 'the name of a semaphore'],
  ['a barrier without a key', () => client.barrier(js(undefined)), 'key must be'],
  [
    'a double barrier without a lease',
    () => client.doubleBarrier('b', 2, js(undefined)),
    'lease must be',
  ],
  ['a queue without a name', () => client.queue(js({})), 'the name of a queue'],
  ['an object as the id of a job', () => client.queue('q').add('', { id: js({}) }), 'id must be'],
  [
    'a consumer with a callback',
    () => client.queue('q').consume(js(() => undefined)),
    'options must be',
  ],
  [
    'a read-write lock without a name',
    () => client.readWriteLock(js(undefined)),
    'the name of a lock',
  ],
  [
    'a read lock with a callback',
    () => client.readWriteLock('a').read(js(() => undefined)),
    'no callback',
  ],
  [
    'a lock in a namespace without a name',
    () => client.namespace('n/').lock(js(undefined)),
    'the name of a lock',
  ],
  ['a counter without a key', () => client.counter(''), 'must not be empty'],
  ['a fraction for a counter', () => client.counter('c').add(0.5), 'amount must be'],
  ['a string for a counter', () => client.counter('c').add(js('1')), 'amount must be'],
  ['one key for getMany', () => kv.getMany(js('log/1')), 'keys must be an array'],
  ['a selector among the keys of getMany', () => kv.getMany([js(prefix(''))]), 'key must be'],
  [
    'a negative delay',
    () => client.queue('q').add('', { delaySeconds: -1 }),
    'delaySeconds must be',
  ],
  [
    'an endless delay',
    () => client.queue('q').add('', { delaySeconds: Infinity }),
    'delaySeconds must be',
  ],
  [
    'a number for runAt',
    () => client.queue('q').add('', { runAt: js(1_800_000_000) }),
    'runAt must be a Date',
  ],
  ['an invalid runAt', () => client.queue('q').add('', { runAt: new Date(NaN) }), 'invalid Date'],
  [
    'a delay and a time',
    () => client.queue('q').add('', { delaySeconds: 1, runAt: new Date() }),
    'not both',
  ],
  [
    'an id in place of the job to cancel',
    () => client.queue('q').cancel(js('a')),
    'job must be an object',
  ],
  ['a queue without its codec', () => client.queue('q').withCodec(js(undefined)), 'codec.encode'],
  [
    'a topic with a codec that is none',
    () => client.topic('t').withCodec(js(JSON)),
    'codec.encode',
  ],
  ['a topic without a name', () => client.topic(js(undefined)), 'the name of a topic'],
  [
    'a name for the options of subscribe',
    () => client.topic('t').subscribe(js('billing')),
    'options must be',
  ],
  ['a service without a name', () => client.service(js(undefined)), 'the name of a service'],
  [
    'a registration without an address',
    () => client.service('s').register(js({ id: 'a' })),
    'address must be',
  ],
])('%s is a TypeError, and changes nothing', (_what, call, text) => expectRefused(call, text));

test('an empty prefix deletes the keys of a namespace, and allKeys those of the store', async () => {
  expect((await kv.namespace('log/').delete(prefix(''))).deleted).toBe(2);
  expect((await kv.delete(allKeys)).deleted).toBe(1);
});

test.each<[string, () => unknown]>([
  ['id', () => client.queue('q').add('', js({ jobId: 'a' }))],
  ['id', () => client.queue('q').addMany([js({ value: '', jobId: 'a' })])],
  ['attemptsMax', () => client.queue('q').take(js({ attempts: 1 }))],
  ['subscriber', () => client.topic('t').subscribe(js({ durable: 'billing' }))],
])('the name of another library for `%s` is refused', async (name, call) => {
  await expect(Promise.resolve().then(call)).rejects.toThrow(`it is called \`${name}\``);
});

describe('an unknown option of Client.open', () => {
  const open = async (options: object): Promise<void> => {
    await (await Client.open(js({ endpoints: ['127.0.0.1:1'], ...options }))).close();
  };

  test.each([
    [{ caFile: 'ca.crt' }, 'tls.caFile'],
    [{ ca: 'PEM' }, 'tls.ca'],
    [{ ETCD_CACERT: 'ca.crt', tls: {} }, 'tls.ca'],
    [{ 'trusted-ca-file': 'ca.crt' }, 'tls.ca'],
    [{ certFile: 'a.crt' }, 'tls.certFile'],
    [{ secure: true }, 'https://'],
    [{ useTLS: true }, 'https://'],
    [{ protocol: 'https' }, 'https://'],
    [{ insecure: false }, 'https://'],
    [{ rejectUnauthorized: true }, 'are verified'],
    [{ namespace: 'app/' }, 'client.namespace'],
    [{ keyPrefix: 'app/' }, 'client.namespace'],
    [{ readOnly: true }, 'may only read'],
    [{ tls: { caPath: 'ca.crt' } }, '`tls.caPath`'],
    [{ tls: { minVersion: 'TLSv1.3' } }, '`tls.minVersion`'],
    [{ tls: { crl: 'PEM' } }, '`tls.crl`'],
    [{ tls: { rejectUnauthorized: true, insecureSkipVerify: true } }, 'are verified unless'],
    [{ tls: { rejectUnauthorized: false } }, '`tls.insecureSkipVerify: true`'],
  ])('is refused if it asks for a protection: %j', async (options, advice) => {
    await expect(open(options)).rejects.toMatchObject({
      code: 'config',
      message: expect.stringContaining(advice) as string,
    });
  });

  test.each([
    { logLevel: 'info', name: 'app', cache: true, apiPrefix: '/v1', cookieSecure: true, key: 'k' },
    { secure: false, namespace: '', caFile: undefined },
    { secure: true, tls: {} },
    { protocol: 'http', scheme: 'dark', insecure: true },
    { protocol: 'https', insecure: false, tls: {} },
    { secure: true, endpoints: ['https://127.0.0.1:1'] },
    { user: 'ann', auth: { user: 'ann', password: 'secret' } },
    { tls: { rejectUnauthorized: true, requestCert: true, honorCipherOrder: true } },
  ])('passes if it asks for nothing that is missing: %j', async (options) => {
    await expect(open(options)).resolves.toBeUndefined();
  });
});

describe('a write', () => {
  const queue = client.queue('q');
  const writes = Object.entries<(options: never) => unknown>({
    put: (options) => kv.put('a', '', options),
    create: (options) => kv.create('a', '', options),
    replace: (options) => kv.replace('a', 0, '', options),
    update: (options) => kv.update('a', () => '', options),
    delete: (options) => kv.delete(prefix('log/'), options),
    remove: (options) => kv.remove('log/1', 1, options),
    transact: (options) => kv.transact({ then: [del('log/1')] }, options),
    'the operation put': (options) => kv.transact({ then: [put('a', '', options)] }),
    'the operation del': (options) => kv.transact({ then: [del('log/1', options)] }),
    stm: (options) => kv.stm(() => Promise.resolve(), options),
    'counter.add': (options) => client.counter('n').add(1, options),
    'lease.grant': (options) => client.lease.grant(5, options),
    lock: async (options) => (await client.lock('l', options)).release(),
    campaign: async (options) => (await client.election('e').campaign('', options)).release(),
    'barrier.hold': (options) => client.barrier('b').hold(options),
    'queue.add': (options) => queue.add('', options),
    'queue.addMany': (options: object) => queue.addMany([{ value: '', ...options }]),
    'queue.remove': (options) => queue.remove({ id: 'a' }, options),
    'queue.discardAll': (options) => queue.discardAll(options),
    'queue.work': (options) => queue.work(() => undefined, options).close(),
    'queue.schedule': async (options: object) =>
      (await queue.schedule('s', { everySeconds: 60, value: '', ...options })).close(),
    publish: (options) => client.topic('t').publish('', options),
    register: async (options: object) =>
      (await client.service('s').register({ address: 'a:1', ...options })).close(),
  });

  test.each(writes)('refuses every option that it does not know: %s', async (_name, write) => {
    const unknown = {
      ...{ version: 3, versionstamp: null, expectedModRevision: 0, overwrite: false, session: '' },
      ...{ condition: 'NX', expiration: 5, olderThan: 5, noOverlap: true, endDate: new Date() },
      ...{ requestId: 7, endpoints: ['elsewhere:2379'] },
    };
    for (const [name, value] of Object.entries(unknown))
      await expectRefused(() => write(js({ [name]: value })), `there is no option \`${name}\``);
    await expectRefused(() => write(js({ user: 'ann' })), '`{ signal: context.signal }`');
  });

  test.each(writes)('accepts undefined and shared options: %s', async (_name, write) => {
    const { signal } = new AbortController();
    const options = { version: undefined, signal, timeoutMs: 5_000, metadata: [] };
    await expect(Promise.resolve(write(js(options))).then(() => true)).resolves.toBe(true);
  });
});

test('reads accept a wider object, also those that use a transaction', async () => {
  using _warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const [queue, context] = [client.queue('q'), js({ user: 'ann' })];
  await queue.add('', { id: 'a' });
  const results = [
    (await kv.getMany(['log/1'], context)).kvs.length,
    await queue.size(context),
    (await queue.counts(context)).waiting,
    (await queue.find({ id: 'a' }, context))?.state,
    await queue.active(context),
    await queue.failed(context),
    await client.counter('n').get(context),
    await client.election('e').leader(context),
    await client.service('s').resolve(context),
    await client.topic('t').subscribers(context),
  ];
  expect(results).toEqual([1, 1, 1, 'waiting', [], [], 0, undefined, [], []]);
});

test('a read accepts a wider object, with one warning for a name that is ignored', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const context = { signal: new AbortController().signal, requestId: 7, prefix: 'log/' };
  expect(await kv.count({ prefix: context.prefix }, context)).toBe(2);
  expect(await kv.count({ prefix: context.prefix }, context)).toBe(2);
  const warnings = warn.mock.calls.map(([text]) => text);
  warn.mockRestore();
  expect(warnings).toEqual([expect.stringContaining('`requestId` is ignored')]);
});

test('an integer works as a name', async () => {
  await using lock = await client.lock(js(42));
  expect(await client.tryLock('42')).toBeUndefined();
  expect(lock.key).toMatch(/^42\//);
});

describe('what was read', () => {
  const typed = client.withCodec(json<unknown>());

  test('shows its value when it is printed, spread or cloned', async () => {
    await typed.put('user', { name: 'Ann' });
    const pair = await typed.find('user');
    expect(inspect(pair)).toMatch(/key: 'user',\s+value: { name: 'Ann' }/);
    expect(inspect(await kv.find('log/1'))).toContain(`value: 'x'`);
    expect({ ...pair }.value).toEqual({ name: 'Ann' });
    expect(structuredClone(pair)?.value).toEqual({ name: 'Ann' });
  });

  test('can be printed although its codec refuses it, and loses no bytes in JSON', async () => {
    const bad = await typed.find('log/1');
    expect(inspect(bad)).toContain(`value: 'x'`);
    expect(JSON.stringify(bad)).toContain('"value":"x"');
    expect(() => bad?.value).toThrow('cannot decode');
    expect({ ...(await typed.find('log/1', { keysOnly: true })) }).toMatchObject({ version: 1 });
    await kv.put('binary', Uint8Array.of(0xff));
    expect(JSON.stringify(await kv.find('binary'))).toContain('"valueBase64":"/w=="');
  });

  test('has identifiers that work after a trip through JSON', async () => {
    await using session = await client.lease.session(60);
    const sent = [await client.lease.grant(60), session];
    for (const [at, lease] of (JSON.parse(JSON.stringify(sent)) as { id: never }[]).entries()) {
      await kv.put('a', '', { lease });
      await kv.put('b', '', { lease: lease.id });
      expect(await client.lease.find(lease.id, { keys: true })).toMatchObject({
        id: sent[at]?.id,
        keys: { length: 2 },
      });
      await client.lease.revoke(lease.id);
    }
  });

  test.each([
    [new Map([[1, 2]])],
    [{ tags: new Set([1]) }],
    [{ count: NaN }],
    [[undefined]],
    [new Date(NaN)],
    [/a/],
    [Uint8Array.of(1)],
    [Promise.resolve(1)],
  ])('json() refuses %o, which JSON would lose', async (value) => {
    await expect(typed.put('a', value)).rejects.toMatchObject({ code: 'codec' });
    expect(await kv.find('a')).toBeUndefined();
  });

  test('json() still takes dates, instances and undefined properties', async () => {
    class User {
      name = 'Ann';
      nickname = undefined;
      since = new Date(0);
    }
    await typed.put('a', new User());
    expect((await typed.find('a'))?.value).toEqual({
      name: 'Ann',
      since: '1970-01-01T00:00:00.000Z',
    });
  });
});
