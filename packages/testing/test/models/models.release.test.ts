/** Goal: every recipe keeps its promises through faults. Method: each runs in the world of `world.ts`, beside a model of what it promises. */
import { KvError, type Cache, type Held, type Registration } from '@kv/client';
import { scaled } from '@kv/harness/campaign';
import { describe, expect, test } from 'vitest';
import { counter } from './counter.js';
import { delayedJobs } from './delayed-jobs.js';
import { getMany } from './get-many.js';
import { readWriteLock } from './read-write-lock.js';
import { schedule } from './schedule.js';
import { TTL_SECONDS, World, type AppProcess, type Model } from './world.js';

type Acquire = (process: AppProcess, name: string) => Promise<Held | undefined>;

/** At most `permits` owners at a time, tokens that rise, no caller that starves, and no key left behind. */
function exclusion(world: World, permits: number, acquire: Acquire): Model {
  const owners = new Map<Held, AppProcess>();
  const served = new Map<AppProcess, Set<number>>();
  let last = { era: 0, token: 0 };
  const hold = async (process: AppProcess, caller: number): Promise<void> => {
    const { era } = world;
    await using held = await acquire(process, 'cron');
    if (held === undefined) return;
    owners.set(held, process);
    served.get(process)?.add(caller);
    for (const [other, { isDead }] of owners) if (isDead || !other.isHeld) owners.delete(other);
    world.check(owners.size <= permits, `${owners.size} owners`);
    if (permits === 1 && era === world.era && held.isHeld) {
      world.check(
        era > last.era || held.token > last.token,
        `token ${held.token} after ${last.token}`,
      );
      last = { era, token: held.token };
    }
    await process.pause(500);
    await held.put('work', String(held.token));
  };
  return {
    start: (process) => {
      for (const caller of [0, 1, 2]) process.loop(() => hold(process, caller));
    },
    // Another name with the same prefix is always taken, and must not block ours.
    step: async () => {
      await world.admin.tryLock('cron/eu', { ttlSeconds: 60 });
    },
    finish: async () => {
      for (const process of world.processes) served.set(process, new Set());
      await world.cluster.advance('30s');
      expect([...served.values()].map(({ size }) => size)).toEqual([3, 3]);
      world.isStopping = true;
      await world.cluster.advance('15s');
      const { kvs } = await world.admin.kv.get({ prefix: 'cron/' });
      expect(kvs.map((kv) => kv.keyText()).filter((key) => !key.startsWith('cron/eu/'))).toEqual(
        [],
      );
    },
  };
}

function election(world: World): Model {
  const observed = new Map<AppProcess, string | undefined>();
  const model = exclusion(world, 1, async (process, name) =>
    process.client.election(name).campaign('me', await process.leaseOptions()),
  );
  return {
    ...model,
    start: (process, slot) => {
      model.start(process, slot);
      process.loop(async () => {
        for await (const leader of process.client.election('cron').observe())
          observed.set(process, leader?.key);
      });
    },
    finish: async () => {
      await model.finish();
      await using last = await world.admin.election('cron').campaign('last');
      await world.cluster.advance('1s');
      expect(world.processes.map((process) => observed.get(process))).toEqual([last.key, last.key]);
    },
  };
}

/** One consumer per item at a time; a good item is done once, and an item that always fails is set aside. */
function queue(world: World): Model {
  const attemptsMax = 4;
  let added: string[] = [];
  let addedCount = 0;
  let done = new Set<string>();
  /** Items whose `done` was sent, whatever its outcome. */
  const finished = new Set<string>();
  const working = new Map<string, { readonly job: Held; readonly process: AppProcess }>();
  const work = async (process: AppProcess): Promise<void> => {
    const options = { ...(await process.leaseOptions()), attemptsMax, retryDelaySeconds: 1 };
    await using job = await process.client.queue('mails').take(options);
    const other = working.get(job.id);
    world.check(
      other === undefined || other.process.isDead || !other.job.isHeld,
      `${job.id} has two consumers`,
    );
    world.check(!done.has(job.id), `${job.id} was taken after it was done`);
    world.check(job.attempt <= attemptsMax, `attempt ${job.attempt} at ${job.id}`);
    working.set(job.id, { job, process });
    await process.pause(800);
    if (job.text() === 'bad') return;
    finished.add(job.id);
    await job.done();
    done.add(job.id);
  };
  return {
    start: (process) => {
      for (let caller = 0; caller < 3; caller++) process.loop(() => work(process));
    },
    step: async () => {
      for (const kind of [world.pick(['good', 'bad']), 'good']) {
        const id = `${kind}-${addedCount++}`;
        await world.admin.queue('mails').add(kind, { id, priority: world.pick([1, 2]) });
        added.push(id);
      }
    },
    snapshot: () => {
      const kept = { added: [...added], done: new Set(done) };
      return () => {
        ({ added, done } = kept);
      };
    },
    finish: async () => {
      await world.cluster.advance('60s');
      const mails = world.admin.queue('mails');
      const failed = (await mails.failed()).map(({ id }) => id);
      // Crashes may use up the attempts of a good item too, but no item vanishes.
      expect(added.filter((id) => !finished.has(id) && !failed.includes(id))).toEqual([]);
      expect(failed.filter((id) => done.has(id) || !added.includes(id))).toEqual([]);
      expect(failed.filter((id) => id.startsWith('good')).length).toBeLessThan(added.length / 4);
      // A job that was set aside keeps its item and the record of its failure.
      const { kvs } = await world.admin.kv.get({ prefix: 'mails/' });
      expect(kvs.filter((kv) => !kv.keyText().includes('/idle/'))).toHaveLength(2 * failed.length);
    },
  };
}

/** Each durable subscriber handles every message of the surviving history, in order, and is told of no gap but the restore. */
function topic(world: World): Model {
  let published: { readonly text: string; readonly revision: number }[] = [];
  let publishedCount = 0;
  const handled = new Map<string, Set<string>>();
  const listen = async (
    { client }: AppProcess,
    subscriber: string,
    texts: Set<string>,
  ): Promise<void> => {
    let last = { era: world.era, revision: 0 };
    try {
      for await (const message of client.topic('news').subscribe({ subscriber })) {
        world.check(
          world.era > last.era || message.revision > last.revision,
          `${subscriber} went back`,
        );
        last = { era: world.era, revision: message.revision };
        if (world.random() < 0.15) return; // The handler fails.
        texts.add(message.text());
      }
    } catch (error) {
      if (!(error instanceof KvError) || error.reason !== 'futureRevision') throw error;
    }
  };
  return {
    start: (process, slot) => {
      for (const subscriber of [`a${slot}`, `b${slot}`]) {
        const texts = handled.get(subscriber) ?? new Set();
        handled.set(subscriber, texts);
        process.loop(() => listen(process, subscriber, texts));
      }
    },
    step: async () => {
      const publish = async (): Promise<(typeof published)[number]> => {
        const text = `message ${publishedCount++}`;
        return { text, revision: await world.admin.topic('news').publish(text) };
      };
      const batch = await Promise.all(Array.from({ length: world.pick([0, 0, 1, 3]) }, publish));
      published.push(...batch.sort((a, b) => a.revision - b.revision));
    },
    snapshot: () => {
      const kept = [...published];
      return () => {
        published = kept;
      };
    },
    finish: async () => {
      await world.cluster.advance('30s');
      for (const texts of handled.values())
        expect(published.filter(({ text }) => !texts.has(text))).toEqual([]);
    },
  };
}

/** The service consists of the registrations of the live processes, also after their keys were deleted, and every watcher sees that. */
function service(world: World): Model {
  const registered = new Map<AppProcess, Map<Registration, string>>();
  const seen = new Map<AppProcess, readonly string[]>();
  let addressCount = 0;
  const register = async (process: AppProcess, own: Map<Registration, string>): Promise<void> => {
    const first = `host-${addressCount++}:1`;
    await using registration = await process.client
      .service('pay')
      .register({ address: first, ttlSeconds: TTL_SECONDS });
    own.set(registration, first);
    try {
      while (world.isStopping || world.random() < 0.8) {
        await process.pause(4_000);
        if (world.isStopping) continue;
        const address = `host-${addressCount++}:1`;
        own.set(registration, address);
        await registration.update(address);
      }
    } finally {
      own.delete(registration);
    }
  };
  return {
    start: (process) => {
      const own = new Map<Registration, string>();
      registered.set(process, own);
      for (let caller = 0; caller < 2; caller++) process.loop(() => register(process, own));
      process.loop(async () => {
        for await (const endpoints of process.client.service('pay').watch()) {
          seen.set(process, endpoints.map(({ address }) => address).sort());
        }
      });
    },
    step: async () => {
      if (world.random() < 0.3) await world.admin.kv.delete({ prefix: 'pay/' });
    },
    finish: async () => {
      await world.admin.service('pay/eu').register({ address: 'other:1' });
      await world.cluster.advance('10s');
      world.isStopping = true;
      await world.admin.kv.delete({ prefix: 'pay/' });
      await world.cluster.advance('15s');
      const expected = world.processes
        .flatMap((process) => [...(registered.get(process)?.values() ?? [])])
        .sort();
      expect(expected).not.toEqual([]);
      expect(
        (await world.admin.service('pay').resolve()).map(({ address }) => address).sort(),
      ).toEqual(expected);
      expect(world.processes.map((process) => seen.get(process))).toEqual([expected, expected]);
    },
  };
}

/** After `sync` a cache equals the model, and so does a copy that was built from its change notifications. */
function cache(world: World): Model {
  let model = new Map<string, string>();
  let valueCount = 0;
  const caches = new Map<
    AppProcess,
    readonly { readonly cache: Cache; readonly copy: Map<string, string> }[]
  >();
  const compare = async (): Promise<void> => {
    for (const { cache, copy } of world.processes.flatMap((process) => caches.get(process) ?? [])) {
      await world.cluster.waitFor(
        Promise.all([cache.sync({ timeoutMs: 30_000 }), cache.sync({ timeoutMs: 30_000 })]),
      );
      expect(new Map(cache.all().map((kv) => [kv.keyText(), kv.text()]))).toEqual(model);
      expect(copy).toEqual(model);
    }
  };
  const open = ({ client }: AppProcess): { cache: Cache; copy: Map<string, string> } => {
    const opened = { cache: client.cache({ prefix: 'flags/' }), copy: new Map<string, string>() };
    opened.cache.onChange(({ changes }) => {
      for (const { key, before, after } of changes) {
        const name = Buffer.from(key).toString();
        world.check(opened.copy.get(name) === before?.text(), `a change of ${name} was skipped`);
        if (after === undefined) opened.copy.delete(name);
        else opened.copy.set(name, after.text());
      }
    });
    return opened;
  };
  return {
    start: (process) => caches.set(process, [open(process), open(process)]),
    step: async () => {
      for (let count = world.pick([1, 2, 5]); count > 0; count--) {
        const [key, value] = [`flags/${world.pick(['a', 'b', 'c', 'd'])}`, String(valueCount++)];
        const kind = world.pick(['put', 'put', 'leased', 'delete']);
        if (kind === 'delete') model.delete(key);
        else model.set(key, value);
        if (kind === 'delete') await world.admin.kv.delete(key);
        else await world.admin.kv.put(key, value, kind === 'leased' ? { ttlSeconds: 3_600 } : {});
      }
      if (world.random() < 0.7) await compare();
    },
    snapshot: () => {
      const kept = new Map(model);
      return () => {
        model = kept;
      };
    },
    finish: compare,
  };
}

const models: Readonly<Record<string, (world: World) => Model | Promise<Model>>> = {
  lock: (world) =>
    exclusion(world, 1, async (process, name) => {
      const options = await process.leaseOptions();
      return world.random() < 0.2
        ? process.client.tryLock(name, options)
        : process.client.lock(name, options);
    }),
  semaphore: (world) =>
    exclusion(world, 2, async (process, name) =>
      process.client.semaphore(name, 2).acquire(await process.leaseOptions()),
    ),
  election,
  queue,
  topic,
  service,
  cache,
  'read-write lock': readWriteLock,
  'delayed jobs': delayedJobs,
  schedule,
  counter,
  getMany,
};

describe.each(Object.entries(models))('%s follows its model', (_name, modelOf) => {
  // Each model also asserts how much its seed has reached, so the seeds are fixed.
  test.each(Array.from({ length: scaled(1) }, (_, n) => n + 1))('seed %d', (seed) =>
    World.run(seed, modelOf),
  );
});
