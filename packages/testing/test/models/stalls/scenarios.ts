/** Every way in which an application waits for the store. To add one, add an entry to `scenarios`. */
import { KvError, prefix, type Client, type Held, type Job } from '@kv/client';
import { loop, type Call, type Scenario, type Stage } from './scenario.ts';

/** The lease of what `admin` holds outlasts the run. */
const LONG = { ttlSeconds: 3_600 };
/** A watch that has fallen behind a compaction says so. */
const reports = ['compacted'];

type Acquire = (
  client: Client,
  name: string,
  options: Stage['lease'] & { readonly signal?: AbortSignal },
) => Promise<Held>;

function handOver(acquire: Acquire, first: Acquire = acquire): Scenario {
  return async ({ client, admin, name, lease }) => {
    const held = await first(admin, name, LONG);
    return {
      start: (signal) => acquire(client, name, { ...lease, signal }),
      fulfil: () => held.release(),
    };
  };
}

/** Returns a promise, and the function that resolves it. */
function gate(): readonly [Promise<void>, () => void] {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return [opened, open];
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    const abort = (): void => {
      reject(signal.reason as Error);
    };
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
  });
}

/** One caller repeats `act` without a pause and with a shorter round trip, and another must get its turn all the same. */
function rivalry(act: (client: Client, name: string) => Promise<unknown>): Scenario {
  return ({ name, connect }): Call => {
    const [begun, begin] = gate();
    return {
      start: async (signal) => {
        await Promise.race([begun, aborted(signal)]);
        await using greedy = await connect(10);
        await using modest = await connect(25);
        const repeat = async (): Promise<void> => {
          while (!greedy.raw.isClosed) await act(greedy, name).catch(() => undefined);
        };
        await act(greedy, name);
        void repeat();
        await Promise.race([act(modest, name), aborted(signal)]);
      },
      fulfil: () => {
        begin();
        return begun;
      },
    };
  };
}

const next = (text = '0'): string => String(Number(text) + 1);
const textOf = (value: Uint8Array | undefined): string | undefined =>
  value && Buffer.from(value).toString();

/** Workers that wait for the job with the id `job`. */
function worker({ client, admin, name }: Stage, count: number): Call {
  return {
    start: async (signal) => {
      let onRun = (): void => undefined;
      const hasRun = new Promise<void>((resolve) => (onRun = resolve));
      const handler = ({ id }: Job): void => {
        if (id === 'job') onRun();
      };
      const options = { ttlSeconds: 5, signal, onError: () => undefined };
      const workers = Array.from({ length: count }, () =>
        client.queue(name).work(handler, options),
      );
      await Promise.race([hasRun, ...workers.map(({ closed }) => closed)]);
      await Promise.all(workers.map((each) => each.close({ timeoutMs: 2_000 })));
      signal.throwIfAborted();
    },
    fulfil: () => admin.queue(name).add('job', { id: 'job' }),
  };
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  lock: handOver((client, name, options) => client.lock(name, options)),
  campaign: handOver((client, name, options) => client.election(name).campaign('me', options)),
  semaphore: handOver((client, name, options) => client.semaphore(name, 1).acquire(options)),
  readLock: handOver(
    (client, name, options) => client.readWriteLock(name).read(options),
    (client, name, options) => client.readWriteLock(name).write(options),
  ),
  writeLock: handOver(
    (client, name, options) => client.readWriteLock(name).write(options),
    (client, name, options) => client.readWriteLock(name).read(options),
  ),
  lossOfLock: ({ client, admin, name, lease }) => {
    const [settled, settle] = gate();
    return {
      start: async (signal) => {
        await using lock = await client.lock(name, { ...lease, signal }).finally(settle);
        await Promise.race([aborted(lock.signal).catch(() => undefined), aborted(signal)]);
      },
      fulfil: () => settled.then(() => admin.kv.delete(prefix(name))),
    };
  },
  terms: async ({ client, admin, name, lease }) => {
    const held = await admin.election(name).campaign('old', LONG);
    return loop({
      open: (signal) => client.election(name).terms('me', { ...lease, signal }),
      isAwaited: () => true,
      fulfil: () => held.release(),
    });
  },
  observe: async ({ client, admin, name }) => {
    const held = await admin.election(name).campaign('old', LONG);
    return loop({
      open: (signal) => client.election(name).observe({ signal }),
      isAwaited: (leader) => leader === undefined,
      fulfil: () => held.release(),
    });
  },
  barrier: async ({ client, admin, name }) => {
    await admin.barrier(name).hold();
    return {
      start: (signal) => client.barrier(name).wait({ signal }),
      fulfil: () => admin.barrier(name).release(),
    };
  },
  doubleBarrier: ({ client, admin, name }) => {
    const over = new AbortController();
    const pass = async (on: Client, signal: AbortSignal): Promise<void> => {
      await using session = await sessionOf(on, signal);
      const barrier = on.doubleBarrier(name, 2, session);
      await barrier.enter({ signal });
      await barrier.leave({ signal });
    };
    return {
      start: (signal) =>
        pass(client, signal).finally(() => {
          over.abort();
        }),
      fulfil: () => Promise.resolve(void pass(admin, over.signal).catch(() => undefined)),
    };
  },
  take: ({ client, admin, name, lease }) => ({
    start: (signal) => client.queue(name).take({ ...lease, signal }),
    fulfil: () => admin.queue(name).add('job', { id: 'job' }),
  }),
  delayedJob: ({ client, admin, name, lease }) => ({
    start: (signal) => client.queue(name).take({ ...lease, signal }),
    fulfil: () => admin.queue(name).add('job', { id: 'job', delaySeconds: 0.5 }),
  }),
  consume: ({ client, admin, name, lease }) =>
    loop({
      open: (signal) => client.queue(name).consume({ ...lease, signal }),
      isAwaited: () => true,
      fulfil: () => admin.queue(name).add('job', { id: 'job' }),
      isUntouched: async () => ((await admin.queue(name).find({ id: 'job' }))?.attempts ?? 0) === 0,
    }),
  worker: (stage) => worker(stage, 1),
  // Several workers meet at the first job, and then wait behind each other.
  workers: async (stage) => {
    await stage.admin.queue(stage.name).add('first');
    return worker(stage, 3);
  },
  // The application's schedule must add a job after the time at which `fulfil` is called.
  schedule: ({ client, admin, name }) => {
    let sinceMs = Infinity;
    const nowMs = (): number => admin.raw.clock.wallMs();
    return {
      start: async (signal) => {
        const options = { everySeconds: 2, value: '', signal, onError: () => undefined };
        await using schedule = await client.queue(name).schedule('s', options);
        for await (const batch of client.listThenWatch(prefix(`${name}/values/`), { signal })) {
          if (batch.type !== 'list' && nowMs() > sinceMs) return schedule.name;
        }
        return undefined;
      },
      fulfil: () => Promise.resolve((sinceMs = nowMs())),
    };
  },
  subscribe: async ({ client, admin, name }) => {
    const { revision } = await admin.kv.get(name);
    return loop({
      open: (signal) => client.topic(name).subscribe({ fromRevision: revision + 1, signal }),
      isAwaited: () => true,
      fulfil: () => admin.topic(name).publish('news'),
    });
  },
  durableSubscriber: async ({ client, admin, name }) => {
    const options = { subscriber: 'a', fromRevision: (await admin.kv.get(name)).revision + 1 };
    return loop({
      open: (signal) => client.topic(name).subscribe({ ...options, signal }),
      isAwaited: () => true,
      fulfil: () => admin.topic(name).publish('news'),
    });
  },
  serviceWatch: ({ client, admin, name }) =>
    loop({
      open: (signal) => client.service(name).watch({ signal }),
      isAwaited: (instances) => instances.length > 0,
      fulfil: () => admin.kv.put(`${name}/a`, JSON.stringify({ Addr: 'a:1' })),
    }),
  registration: ({ client, admin, name }) => {
    const [settled, settle] = gate();
    const [deleted, afterDeletion] = gate();
    return {
      start: async (signal) => {
        const options = { address: 'a:1', ttlSeconds: 5, signal };
        await using registration = await client.service(name).register(options).finally(settle);
        // A registration reports its end through this promise, for example after a login that a change of the password has overtaken.
        const refused = registration.refused.then((reason) => {
          throw reason;
        });
        await Promise.race([deleted, aborted(signal), refused]);
        while ((await admin.kv.count(registration.key)) === 0)
          await Promise.race([admin.raw.pause(200, signal), refused]);
      },
      fulfil: () => settled.then(() => admin.kv.delete(prefix(name))).then(afterDeletion),
    };
  },
  watch: async ({ client, admin, name }) => {
    const { revision } = await admin.kv.get(name);
    return loop({
      open: (signal) => client.watch(name, { afterRevision: revision, signal }),
      isAwaited: ({ events }) => events.length > 0,
      fulfil: () => admin.kv.put(name, 'on'),
      reports,
    });
  },
  listThenWatch: ({ client, admin, name }) =>
    loop({
      open: (signal) => client.listThenWatch(prefix(name), { signal }),
      isAwaited: (batch) => (batch.type === 'list' ? batch.kvs : batch.events).length > 0,
      fulfil: () => admin.kv.put(name, 'on'),
    }),
  cache: ({ client, admin, name }) => ({
    start: async (signal) => {
      await using cache = client.cache(prefix(name));
      await cache.movedBeyond(0, { signal });
      while (!cache.has(name)) await cache.movedBeyond(cache.revision, { signal });
    },
    fulfil: () => admin.kv.put(name, 'on'),
  }),
  freshness: ({ client, admin, name }) => ({
    start: async (signal) => {
      await using cache = client.cache(prefix(name));
      await cache.movedBeyond(0, { signal });
      while (!cache.has(name)) await cache.movedBeyond(cache.revision, { signal });
      while (!cache.freshness.isCurrent) await client.raw.pause(100, signal);
    },
    fulfil: () => admin.kv.put(name, 'on'),
  }),
  keepAlive: async ({ client, admin }) => {
    const { id } = await admin.lease.grant(9);
    return {
      start: async (signal) => {
        for await (const { ttlSeconds } of client.lease.keepAlive(id, { signal }))
          if (ttlSeconds !== 9) throw new Error(`the lease was renewed for ${ttlSeconds} s`);
      },
      fulfil: () => admin.lease.revoke(id).catch(unless('leaseNotFound')),
      // Before the first renewal, a login that times out is reported as for any call.
      reports: ['deadline'],
    };
  },
  pages: ({ client, admin, name }) => ({
    start: async (signal) => {
      while ((await client.range(prefix(name), { signal }).toArray()).length === 0)
        await client.raw.pause(1_000, signal);
    },
    fulfil: () => admin.kv.put(name, 'on'),
    reports: ['deadline', 'connectionLost', 'noLeader', 'leaderChanged'],
  }),
  greedyUpdate: rivalry((client, name) => client.kv.update(name, (value) => next(textOf(value)))),
  greedyStm: rivalry((client, name) =>
    client.kv.stm(async (stm) => {
      stm.put(name, next(textOf(await stm.get(name))));
    }),
  ),
  greedyCounter: rivalry((client, name) => client.counter(name).add()),
  greedyLock: rivalry(async (client, name) =>
    (await client.lock(name, { ttlSeconds: 5 })).release(),
  ),
};

/** `lease.session` is a single request, which an application repeats. */
export async function sessionOf(
  client: Client,
  signal?: AbortSignal,
): ReturnType<Client['lease']['session']> {
  for (;;) {
    try {
      return await client.lease.session(10, signal === undefined ? {} : { signal });
    } catch (error) {
      if (!(error instanceof KvError) || error.code === 'closed') throw error;
      await client.raw.pause(50, signal);
    }
  }
}

function unless(code: string): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof KvError) || error.code !== code) throw error;
  };
}
