/** Every recipe and iterator of the client as a job whose size can be chosen. Each job checks its result. To add one, add an entry to `jobs`. */
import { equal, ok } from 'node:assert/strict';
import { json, prefix, put, type Client, type Held } from '@kv/client';

export interface Stage {
  /** The client that is measured. */
  readonly client: Client;
  /** A client whose traffic is not counted. */
  readonly admin: Client;
  /** Every key of the job begins with this name. */
  readonly name: string;
  readonly size: number;
}

export interface Job {
  /** What the size counts. */
  readonly unit: string;
  readonly usualSize: number;
  /** Prepares the store, and returns the work that is measured. */
  readonly prepare: (stage: Stage) => Work | Promise<Work>;
}

type Work = () => Promise<unknown>;

/** The most that a cost may grow when the job grows tenfold. */
export const GROWTH_MAX = 12;
/** No lease is renewed during a job, so its requests do not depend on how long it takes. */
const LONG = { ttlSeconds: 3_600 };
const OPERATIONS_MAX = 128;

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const each = <T>(count: number, act: (n: number) => Promise<T>): Promise<T[]> =>
  Promise.all(numbers(count).map(act));
const keyOf = (name: string, n: number): string => `${name}/${String(n).padStart(7, '0')}`;

async function fill({ admin, name, size }: Stage, suffix = ''): Promise<void> {
  const puts = numbers(size).map((n) => put(keyOf(name, n) + suffix, 'value'));
  for (let at = 0; at < size; at += OPERATIONS_MAX)
    await admin.kv.transact({ then: puts.slice(at, at + OPERATIONS_MAX) });
}

async function untilKeys({ admin, name }: Stage, count: number): Promise<void> {
  while ((await admin.kv.count(prefix(name))) < count) await admin.raw.pause(20);
}

/** Reads until the items weigh `total`. */
async function consume<T>(
  items: AsyncIterable<T>,
  total: number,
  weigh: (item: T) => number | Promise<number> = () => 1,
): Promise<void> {
  let sum = 0;
  for await (const item of items) if ((sum += await weigh(item)) >= total) break;
  equal(sum, total);
}

function job(
  unit: string,
  usualSize: number,
  run: (stage: Stage) => Promise<unknown>,
  before?: (stage: Stage) => Promise<unknown>,
): Job {
  const prepare = async (stage: Stage): Promise<Work> => {
    await before?.(stage);
    return () => run(stage);
  };
  return { unit, usualSize, prepare };
}

const overKeys = (run: (stage: Stage) => Promise<unknown>): Job => job('keys', 2_000, run, fill);

function onOneKey(increment: (client: Client, key: string) => Promise<unknown>): Job {
  return job('callers', 60, async ({ client, admin, name, size }) => {
    await each(size, () => increment(client, name));
    equal(await admin.counter(name).get(), size);
  });
}

type Acquire = (client: Client, name: string) => Promise<Held>;

/** All callers wait behind `holderCount` holders. Then each releases what it gets at once. */
function waiting(acquire: Acquire, { holderCount = 1, first = acquire, usualSize = 40 } = {}): Job {
  const prepare = async (stage: Stage): Promise<Work> => {
    const { client, admin, name, size } = stage;
    const holders = await each(holderCount, () => first(admin, name));
    return async () => {
      const done = each(size, async () => (await acquire(client, name)).release());
      await untilKeys(stage, holderCount + size);
      await Promise.all([done, ...holders.map((held) => held.release())]);
    };
  };
  return { unit: 'waiters', usualSize, prepare };
}

const addJobs = ({ admin, name, size }: Stage, delaySeconds?: number): Promise<unknown> =>
  admin
    .queue(name)
    .addMany(numbers(size).map(() => ({ value: '', ...(delaySeconds && { delaySeconds }) })));

async function work({ client, name, size }: Stage): Promise<void> {
  let [count, done] = [0, (): void => undefined];
  const all = new Promise<void>((resolve) => (done = resolve));
  const handler = (): void => {
    if (++count === size) done();
  };
  await using worker = client.queue(name).work(handler, { ...LONG, concurrency: 16 });
  await Promise.race([all, worker.closed]);
}

/** Subscribers that all receive the same messages. */
async function subscribe(
  { client, admin, name }: Stage,
  subscriberCount: number,
  messageCount: number,
  isDurable: boolean,
): Promise<void> {
  const fromRevision = (await admin.kv.get(name)).revision + 1;
  const topic = client.topic(name);
  const received = each(subscriberCount, (n) =>
    consume(
      topic.subscribe({
        fromRevision,
        ...(isDurable && { subscriber: keyOf('s', n).replace('/', '') }),
      }),
      messageCount,
    ),
  );
  for (let n = 0; n < messageCount; n++) await admin.topic(name).publish('news');
  await received;
}

export const increments = {
  update: (client: Client, key: string): Promise<unknown> =>
    client.withCodec(json<number>()).update(key, (n = 0) => n + 1),
  stm: (client: Client, key: string): Promise<unknown> =>
    client.withCodec(json<number>()).stm(async (stm) => {
      stm.put(key, ((await stm.get(key)) ?? 0) + 1);
    }),
  counter: (client: Client, key: string): Promise<unknown> => client.counter(key).add(),
};

export const jobs: Readonly<Record<string, Job>> = {
  range: overKeys(({ client, name, size }) => consume(client.range(prefix(name)), size)),
  list: overKeys(({ client, name, size }) => consume(client.kv.list(`${name}/`), size)),
  'list of folders': job(
    'folders',
    100,
    ({ client, name, size }) => consume(client.kv.list(`${name}/`), size),
    (stage) => fill(stage, '/key'),
  ),
  getMany: overKeys(async ({ client, name, size }) => {
    const { kvs } = await client.kv.getMany(numbers(size).map((n) => keyOf(name, n)));
    ok(kvs.every((kv) => kv !== undefined));
  }),
  listThenWatch: overKeys(({ client, admin, name, size }) =>
    consume(client.listThenWatch(prefix(name)), 2 * size, async (batch) => {
      if (batch.type !== 'list') return batch.events.length;
      await admin.kv.delete(prefix(name));
      return batch.kvs.length;
    }),
  ),
  cache: overKeys(async ({ client, admin, name, size }) => {
    await using cache = client.cache(prefix(name));
    await cache.ready;
    equal(cache.all().length, size);
    await admin.kv.delete(prefix(name));
    while (cache.size > 0) await cache.movedBeyond(cache.revision);
  }),
  get: job('callers', 300, ({ client, name, size }) => each(size, () => client.kv.get(name))),
  put: job('callers', 300, ({ client, name, size }) =>
    each(size, (n) => client.kv.put(keyOf(name, n), '')),
  ),
  'put with a TTL': job('callers', 100, ({ client, name, size }) =>
    each(size, (n) => client.kv.put(keyOf(name, n), '', LONG)),
  ),
  'lease.session': job('sessions', 100, async ({ client, size }) => {
    const sessions = await each(size, () => client.lease.session(LONG.ttlSeconds));
    await Promise.all(sessions.map((session) => session.close()));
  }),
  'lease.keepAlive': job('leases', 50, ({ client, size }) =>
    each(size, async () => consume(client.lease.keepAlive((await client.lease.grant(60)).id), 1)),
  ),
  update: onOneKey(increments.update),
  stm: onOneKey(increments.stm),
  counter: onOneKey(increments.counter),
  watch: job('watches', 200, async (stage) => {
    const { client, name, size } = stage;
    const watches = numbers(size).map((n) => client.watch(keyOf(name, n)));
    await Promise.all(watches.map((watch) => watch.created()));
    await fill(stage);
    await Promise.all(watches.map((watch) => consume(watch, 1)));
  }),
  lock: waiting((client, name) => client.lock(name, LONG)),
  'read lock': waiting((client, name) => client.readWriteLock(name).read(LONG), {
    first: (client, name) => client.readWriteLock(name).write(LONG),
  }),
  'write lock': waiting((client, name) => client.readWriteLock(name).write(LONG)),
  'semaphore of 2': waiting((client, name) => client.semaphore(name, 2).acquire(LONG), {
    holderCount: 2,
  }),
  'semaphore of 10': waiting((client, name) => client.semaphore(name, 10).acquire(LONG), {
    holderCount: 10,
    usualSize: 100,
  }),
  campaign: waiting((client, name) => client.election(name).campaign('me', LONG)),
  terms: job('terms', 20, ({ client, name, size }) =>
    consume(client.election(name).terms('me', LONG), size),
  ),
  observe: job(
    'observers',
    50,
    async ({ client, admin, name, size }) => {
      const observers = numbers(size).map(() => client.election(name).observe());
      await Promise.all(observers.map((observer) => observer.next()));
      await admin.kv.delete(prefix(name));
      await Promise.all(observers.map((observer) => consume(observer, 1)));
    },
    ({ admin, name }) => admin.election(name).campaign('me', LONG),
  ),
  barrier: job(
    'waiters',
    50,
    async ({ client, admin, name, size }) => {
      const passed = each(size, () => client.barrier(name).wait());
      // This read follows those of the waiters on the same connection.
      await client.kv.get(name);
      await Promise.all([passed, admin.barrier(name).release()]);
    },
    ({ admin, name }) => admin.barrier(name).hold(),
  ),
  doubleBarrier: job('participants', 30, async ({ client, name, size }) => {
    await using session = await client.lease.session(LONG.ttlSeconds);
    const barriers = numbers(size).map(() => client.doubleBarrier(name, size, session));
    await Promise.all(barriers.map((barrier) => barrier.enter()));
    const left = [];
    for (const barrier of barriers) {
      left.push(barrier.leave());
      await client.kv.get(name);
    }
    await Promise.all(left);
  }),
  service: job('instances', 30, async ({ client, name, size }) => {
    const service = client.service(name);
    const registrations = await each(size, (n) =>
      service.register({ address: `${keyOf('host', n)}:1`.replace('/', ''), ...LONG }),
    );
    equal((await service.resolve()).length, size);
    await consume(service.watch(), size, (instances) => instances.length);
    await Promise.all(registrations.map((registration) => registration.close()));
  }),
  publish: job('messages', 50, ({ client, name, size }) =>
    each(size, () => client.topic(name).publish('news')),
  ),
  subscribe: job('subscribers', 30, (stage) => subscribe(stage, stage.size, 3, false)),
  'durable subscribe': job('subscribers', 20, (stage) => subscribe(stage, stage.size, 3, true)),
  'durable messages': job('messages', 30, (stage) => subscribe(stage, 1, stage.size, true)),
  'queue.addMany': job('jobs', 300, (stage) => addJobs({ ...stage, admin: stage.client })),
  'queue.work': job('jobs', 200, work, addJobs),
  'delayed jobs': job('jobs', 200, work, async (stage) => {
    await addJobs(stage, 0.1);
    await stage.admin.raw.pause(200);
  }),
  'queue.consume': job(
    'jobs',
    40,
    ({ client, name, size }) =>
      consume(client.queue(name).consume(LONG), size, (taken) => taken.done().then(() => 1)),
    addJobs,
  ),
  'queue.schedule': job('schedules', 20, async ({ client, name, size }) => {
    const options = { everySeconds: 86_400, value: '' };
    const schedules = await each(size, (n) =>
      client.queue(name).schedule(`s${1_000 + n}`, options),
    );
    await Promise.all(schedules.map((schedule) => schedule.close()));
  }),
};
