/** Goal: a queue's worker completes, fails, times out and drains, whatever the store does meanwhile. Method: one scenario for each, in virtual time. */
import { Client, json, prefix, text, type Job, type Queue, type WorkOptions } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { intercepted, type Interceptor } from './client-faults.js';

const cluster = await createTestCluster();
let client: Client;
let queue: Queue<string, string>;
let errors: [message: string, id: string | undefined][];
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
  queue = client.queue('q').withCodec(text);
  errors = [];
});
afterEach(() => client.close());
afterAll(() => cluster.close());

const onError: WorkOptions<string>['onError'] & {} = (error, job) => {
  errors.push([error instanceof Error ? error.message : String(error), job?.id]);
};
const never = new Promise<never>(() => undefined);
const NO_JOBS = { waiting: 0, active: 0, retrying: 0, delayed: 0, failed: 0 };

function add(...ids: string[]): Promise<boolean[]> {
  return queue.addMany(ids.map((id) => ({ id, value: id })));
}

function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at));
}

/** Stands for a handler's work, in virtual time. */
function workFor(ms: number): Promise<void> {
  return new Promise((resolve) => client.raw.clock.after(ms, resolve));
}

function faultyClient(intercept: Interceptor): Promise<Client> {
  const connection = cluster.connection();
  return Client.open({ ...connection, transport: intercepted(connection.transport, intercept) });
}

describe('a worker', () => {
  test('runs jobs by priority and age, also those that come later, and leaves no key', async () => {
    const seen: string[] = [];
    await add(...numbers(50));
    await queue.add('last', { priority: 60_000 });
    await queue.add('delayed', { delaySeconds: 3 });
    const worker = queue.work(async ({ value }) => {
      seen.push(value);
      if (value === '9') await queue.add('urgent', { priority: 1 });
    });
    await cluster.advance('5s');
    await queue.add('late');
    await cluster.advance(10);
    expect(seen).toEqual([...numbers(50).toSpliced(10, 0, 'urgent'), 'last', 'delayed', 'late']);
    await worker.close();
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  });

  test('claims no more jobs than it runs, and names itself in the claims', async () => {
    await add(...numbers(10));
    const worker = queue.work(() => never, { concurrency: 3, value: 'host-1' });
    await cluster.advance('1s');
    expect(await queue.counts()).toEqual({ ...NO_JOBS, waiting: 7, active: 3 });
    expect(await queue.active()).toEqual(
      numbers(3).map((id) => ({ id, priority: 50_000, attempt: 1, holder: 'host-1' })),
    );
    await cluster.waitFor(worker.close({ timeoutMs: 0 }));
  });

  test('retries a job that throws, and sets it aside with the error and its cause', async () => {
    await add('bad', 'good');
    const seen: string[] = [];
    await using _worker = queue.work(
      ({ id, attempt }) => {
        seen.push(`${id} ${attempt}`);
        if (id === 'bad') throw new Error('no mail', { cause: { status: 502 } });
      },
      { attemptsMax: 3, onError },
    );
    await cluster.advance('1s');
    expect(await queue.counts()).toEqual({ ...NO_JOBS, retrying: 1 });
    await cluster.advance('6s');
    expect(seen).toEqual(['bad 1', 'good 1', 'bad 2', 'bad 3']);
    expect(await queue.failed()).toMatchObject([
      { reason: 'Error: no mail; caused by {"status":502}' },
    ]);
    expect(errors).toEqual(Array(3).fill(['no mail', 'bad']));
  });

  test('records the errors inside an AggregateError', async () => {
    await add('bad');
    const cause = new AggregateError([new Error('::1 refused'), new Error('127.0.0.1 refused')]);
    const error = new TypeError('fetch failed', { cause });
    await using _worker = queue.work(() => Promise.reject(error), { attemptsMax: 1, onError });
    await cluster.advance('1s');
    expect((await queue.failed())[0]?.reason).toBe(
      'TypeError: fetch failed; caused by AggregateError (Error: ::1 refused, Error: 127.0.0.1 refused)',
    );
  });

  // Vitest fails the run for an unhandled rejection, which would end a real process.
  test('survives an asynchronous hook that passes on the error of a job', async () => {
    const onJobRun = async (_info: unknown, run: () => unknown): Promise<void> => {
      await run();
    };
    const hooks: object = { onJobRun };
    await using hooked = await Client.open({ ...cluster.connection(), hooks });
    await add('bad');
    await using _worker = hooked
      .queue('q')
      .withCodec(text)
      .work(() => Promise.reject(new Error('no mail')), { attemptsMax: 1, onError });
    await cluster.advance('1s');
    expect(errors).toEqual([['no mail', 'bad']]);
  });

  test('warns of a failed attempt unless it has `onError`', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    await add('bad');
    await using _worker = queue.work(() => Promise.reject(new Error('no mail')), {
      attemptsMax: 1,
    });
    await cluster.advance('1s');
    expect(warn.mock.calls).toMatchObject([
      { 0: expect.stringContaining('attempt 1 of job "bad" failed: Error: no mail') as unknown },
    ]);
  });

  test('aborts an attempt at its time limit, and refuses its later writes', async () => {
    await add('slow', 'next');
    const jobs: Job<string>[] = [];
    const handler = (job: Job<string>): unknown => jobs.push(job) === 1 && workFor(5_000);
    await using _worker = queue.work(handler, { timeoutMs: 2_000, attemptsMax: 1, onError });
    await cluster.advance(1_900);
    expect(jobs.map(({ signal }) => signal.aborted)).toEqual([false]);
    await cluster.advance('10s');
    expect(jobs.map(({ id }) => id)).toEqual(['slow', 'next']);
    expect(jobs[0]?.signal.reason).toMatchObject({ code: 'deadline' });
    await expect(jobs[0]?.put('late', '')).rejects.toMatchObject({
      code: 'lost',
      remedy: expect.stringContaining('`job.signal`') as unknown,
    });
    expect((await queue.failed())[0]?.reason).toContain('did not finish within 2000 ms');
    expect(errors).toHaveLength(1);
  });

  test('lets a handler call `done` or `fail` itself, and write through a codec', async () => {
    await add('done', 'fail');
    await using _worker = queue.work(
      async (job) => {
        await job.withCodec(json).put(job.id, { attempt: job.attempt });
        await (job.id === 'done' ? job.done() : job.fail('refused'));
      },
      { attemptsMax: 1, onError },
    );
    await cluster.advance('1s');
    expect(await queue.counts()).toEqual({ ...NO_JOBS, failed: 1 });
    expect((await client.kv.find('done'))?.text()).toBe('{"attempt":1}');
    expect(errors).toEqual([]);
  });

  test('blames its own pause for the jobs that it has lost', async () => {
    await add('a');
    await using _worker = queue.work(
      ({ attempt, signal }) => (attempt > 1 || signal.aborted ? undefined : workFor(20_000)),
      { onError },
    );
    await cluster.advance('1s');
    cluster.pause(client);
    await cluster.advance('30s');
    cluster.resume(client);
    await cluster.advance('5s');
    const pause = expect.stringContaining('this process was frozen') as string;
    expect(errors).toContainEqual([pause, 'a']);
    expect(errors.map(([message]) => message)).toEqual(errors.map(() => pause));
  });

  test('sets aside a job that has crashed its consumers', async () => {
    await add('bad', 'good');
    const lease = await client.lease.session(10);
    await queue.take({ lease });
    await lease.close();
    const seen: string[] = [];
    await using _worker = queue.work(({ id }) => seen.push(id), { attemptsMax: 1 });
    await cluster.advance('1s');
    expect([seen, await queue.counts()]).toEqual([['good'], { ...NO_JOBS, failed: 1 }]);
  });

  test.each([
    ['its keys are deleted', () => client.kv.delete(prefix('q/')).then(() => add('a'))],
    ['its lease is revoked', async () => client.lease.revoke((await client.lease.list())[0] ?? 0n)],
  ])('aborts a job when %s, and runs it again', async (name, lose) => {
    await add('a');
    const attempts: number[] = [];
    await using _worker = queue.work(
      async ({ attempt, signal }) => {
        attempts.push(attempt);
        if (attempts.length === 1)
          await new Promise((resolve) => {
            signal.addEventListener('abort', resolve);
          });
      },
      { onError },
    );
    await cluster.advance(100);
    await lose();
    await cluster.advance('15s');
    expect([attempts, await queue.size()]).toEqual([[1, name.includes('lease') ? 2 : 1], 0]);
    expect(errors).toContainEqual(['job "a" is no longer held', 'a']);
  });

  test.each([
    { concurrency: 0 },
    { concurrency: 1.5 },
    { timeoutMs: -1 },
    { concurency: 2 },
    { value: 1 },
  ])('refuses the options %o', (options) => {
    expect(() => queue.work(() => undefined, options as never)).toThrow();
  });
});

describe('a worker that closes', () => {
  test('finishes its jobs and starts no others', async () => {
    await add(...numbers(5));
    const stop = new AbortController();
    const worker = queue.work(() => workFor(3_000), { concurrency: 2, signal: stop.signal });
    await cluster.advance('1s');
    stop.abort();
    await cluster.waitFor(worker.closed);
    expect(await worker.close()).toBe(true);
    expect([await queue.counts(), await client.lease.list()]).toEqual([
      { ...NO_JOBS, waiting: 3 },
      [],
    ]);
  });

  test('aborts its jobs at the time limit, and gives their attempts back', async () => {
    await add('a');
    let signal: AbortSignal | undefined;
    const worker = queue.work((job) => ((signal = job.signal), never), { attemptsMax: 1 });
    await cluster.advance('1s');
    const startMs = cluster.nowMs;
    void worker.close();
    expect(await cluster.waitFor(worker.close({ timeoutMs: 2_000 }))).toBe(false);
    expect(cluster.nowMs - startMs).toBeLessThan(2_100);
    expect(signal?.reason).toMatchObject({ code: 'closed' });
    expect((await queue.take()).attempt).toBe(1);
  });

  test.each([
    { limits: [undefined, 60_000], isDrained: true },
    { limits: [60_000, undefined], isDrained: true },
    { limits: [Infinity, undefined], isDrained: true },
    { limits: [30_000, 60_000], isDrained: false },
    { limits: [undefined, undefined], isDrained: false },
  ])('uses the default limit only if no call gives one: $limits', async ({ limits, isDrained }) => {
    await add('a');
    const worker = queue.work(() => workFor(40_000));
    await cluster.advance('1s');
    const closing = limits.map((timeoutMs) =>
      worker.close(timeoutMs === undefined ? {} : { timeoutMs }),
    );
    await cluster.advance('45s');
    expect(await Promise.all(closing)).toEqual([isDrained, isDrained]);
  });

  test('keeps its time limit while the store is down', async () => {
    await add('a');
    const worker = queue.work(() => workFor(2_000), { onError });
    await cluster.advance('1s');
    cluster.crash('m1');
    const startMs = cluster.nowMs;
    expect(await cluster.waitFor(worker.close({ timeoutMs: 3_000 }))).toBe(false);
    expect(cluster.nowMs - startMs).toBeLessThan(5_100);
    await cluster.restart('m1');
  });

  test('with its client aborts its jobs, and reports nothing', async () => {
    await add('a');
    let signal: AbortSignal | undefined;
    const worker = queue.work((job) => ((signal = job.signal), never), { concurrency: 2, onError });
    await cluster.advance(100);
    await client.close();
    await cluster.waitFor(worker.closed);
    expect([signal?.aborted, errors]).toEqual([true, []]);
    expect(() => queue.work(() => undefined)).toThrow('the client is closed');
  });
});

describe('a worker whose store has trouble', () => {
  test.each([2, 3, 4])(
    'runs each job once if the response to transaction %i is lost',
    async (lostCount) => {
      await add(...numbers(6));
      let count = 0;
      await using faulty = await faultyClient(async (method, send) => {
        const response = await send();
        if (method.endsWith('/Txn') && ++count === lostCount) throw new StatusError(2, 'lost');
        return response;
      });
      const seen: string[] = [];
      await using _worker = faulty
        .queue('q')
        .work(({ id }) => seen.push(id), { concurrency: 2, onError: () => undefined });
      await cluster.advance('5s');
      expect([seen.toSorted(), await queue.size()]).toEqual([numbers(6), 0]);
    },
  );

  test('reports an outage, and goes on after it', async () => {
    const seen: string[] = [];
    await using _worker = queue.work(({ id }) => seen.push(id), { onError });
    await cluster.advance('1s');
    cluster.crash('m1');
    await cluster.advance('2m');
    expect(errors.length).toBeGreaterThan(0);
    expect(errors.length).toBeLessThan(5);
    await cluster.restart('m1');
    await cluster.waitFor(add('a'));
    await cluster.advance('30s');
    expect(seen).toEqual(['a']);
  });
});

describe('several workers', () => {
  test('leave no job waiting while one of them is idle', async () => {
    const running: string[] = [];
    const workers = numbers(8).map(() => queue.work(({ id }) => (running.push(id), never)));
    for (const ids of [['a'], ['b'], ['c', 'd', 'e', 'f', 'g', 'h']]) {
      await cluster.advance(100);
      await add(...ids);
    }
    await cluster.advance(100);
    expect(running).toHaveLength(8);
    await cluster.waitFor(Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 }))));
  });

  test('do not wait for the lease of an idle one that has crashed', async () => {
    const lease = await client.lease.grant(600);
    await client.kv.put('q/idle/dead', '', { lease });
    const seen: string[] = [];
    await using _worker = queue.work(({ id }) => seen.push(id));
    await cluster.advance(100);
    await add('a');
    await cluster.advance('1s');
    await add('b');
    await cluster.advance(10);
    expect(seen).toEqual(['a', 'b']);
  });

  test('take the share of one that is stuck, while new jobs keep coming', async () => {
    await add(...numbers(300));
    let newCount = 0;
    const overtaken = new Map<string, number>();
    const stuck = queue.work(() => never);
    const workers = numbers(3).map(() =>
      queue.work(async ({ id }) => {
        if (id.length < 4) overtaken.set(id, newCount);
        else newCount += 1;
        await workFor(20);
        if (newCount < 600) await queue.add('');
      }),
    );
    await cluster.advance('10s');
    expect(overtaken.size).toBe(299);
    expect(Math.max(...overtaken.values())).toBeLessThan(400);
    await cluster.waitFor(
      Promise.all([stuck, ...workers].map((worker) => worker.close({ timeoutMs: 0 }))),
    );
  });
});
