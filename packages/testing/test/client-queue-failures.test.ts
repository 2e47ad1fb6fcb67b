/** Goal: a queue stays correct and cheap when much fails, and a handler decides what follows. Method: one scenario for each, in virtual time. */
import { Client, prefix, put, text, type Job, type Queue, type WorkOptions } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import { maintenanceService } from '@kv/proto';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster, type TestCluster } from '../src/index.js';
import { intercepted, setQuota } from './client-faults.js';

let cluster: TestCluster;
let client: Client;
let queue: Queue<string, string>;
beforeEach(async () => {
  cluster = await createTestCluster();
  client = await cluster.client();
  queue = client.queue('q').withCodec(text);
});
afterEach(() => cluster.close());

const onError = (): undefined => undefined;
const jobs = (length: number): { value: string }[] =>
  Array.from({ length }, (_, at) => ({ value: String(at) }));

/** Runs one job until it is gone, and returns the seconds between its attempts. */
async function delaysOf(
  handler: (job: Job<string>) => unknown,
  options: WorkOptions<string> = {},
): Promise<number[]> {
  await queue.add('', { id: 'a' });
  const times: number[] = [];
  const worker = queue.work((job) => (times.push(cluster.nowMs), handler(job)), {
    onError,
    ttlSeconds: 3_000,
    ...options,
  });
  while ((await queue.size()) > 0) await cluster.advance('10m');
  await worker.close();
  return times.slice(1).map((time, at) => Math.round(time - (times[at] ?? 0)) / 1_000);
}

const throwing = (): never => {
  throw new Error('503');
};

describe('the delay of a retry', () => {
  test.each([
    [undefined, [2, 2, 4, 8]],
    [600, [600, 600, 1_200, 2_400]],
  ])('begins at %s, doubles, and has jitter', async (retryDelaySeconds, expected) => {
    const delays = await delaysOf(throwing, {
      attemptsMax: 5,
      ...(retryDelaySeconds && { retryDelaySeconds }),
    });
    const ratios = delays.map((delay, at) => delay / (expected[at] ?? 0));
    expect(ratios.map((ratio) => ratio >= 1 && ratio < 1.26)).toEqual([true, true, true, true]);
    expect(new Set(ratios.map((ratio) => ratio.toFixed(2))).size).toBeGreaterThan(1);
  });

  test('ends at five minutes', async () => {
    const delays = await delaysOf(throwing, { attemptsMax: 5, retryDelaySeconds: 100 });
    expect(Math.max(...delays)).toBeLessThan(300.1);
    expect(delays.at(-1)).toBeGreaterThan(299.9);
  });

  test('can be a function of the attempt and the error', async () => {
    const retryDelaySeconds = (attempt: number, error: unknown): number =>
      attempt * Number((error as Error).message);
    expect(
      (await delaysOf(throwing, { attemptsMax: 3, retryDelaySeconds })).map(Math.round),
    ).toEqual([503, 1_006]);
  });
});

describe('a handler', () => {
  test('chooses the time of a retry, with or without spending an attempt', async () => {
    const attempts: number[] = [];
    const delays = await delaysOf(
      (job) =>
        attempts.push(job.attempt) <= 2
          ? job.postpone({ delaySeconds: 7 })
          : job.retry({ delaySeconds: 30, reason: '429' }),
      { attemptsMax: 2 },
    );
    expect([attempts, delays.map(Math.round)]).toEqual([
      [1, 1, 1, 2],
      [7, 7, 30],
    ]);
    expect(await queue.failed()).toMatchObject([{ reason: '429' }]);
  });

  test('fails a job for good', async () => {
    expect(await delaysOf((job) => job.setAside('404'))).toEqual([]);
    expect(await queue.find({ id: 'a' })).toMatchObject({ state: 'failed', reason: '404' });
  });

  test('completes a job together with writes and further jobs, or not at all', async () => {
    await queue.add('', { id: 'a' });
    const lease = await client.lease.session(60);
    const stale = await queue.take({ lease });
    await lease.close();
    const job = await cluster.waitFor(queue.take());
    const writes = (by: string) => [
      put('result', by),
      queue.addOperation(by),
      queue.addOperation('own id', { id: 'a' }),
    ];
    await expect(stale.done({ writes: writes('stale') })).rejects.toMatchObject({ code: 'lost' });
    await job.done({ writes: writes('holder') });
    expect([(await client.kv.find('result'))?.text(), await queue.size()]).toEqual(['holder', 1]);
    expect((await queue.take()).value).toBe('holder');
  });

  test.each([
    ['catches the error', 2, 'by attempt 2'],
    ['does not wait', 2, 'by attempt 2'],
    ['calls `done` without them', 1, undefined],
  ])('whose writes are refused, and that %s, makes %i attempts', async (kind, count, result) => {
    await setQuota(cluster, 'results/', { bytes: 100 });
    await queue.add('');
    const errors: unknown[] = [];
    let attempts = 0;
    await using _worker = queue.work(
      async (job) => {
        attempts = job.attempt;
        const value = attempts === 1 ? 'x'.repeat(200) : `by attempt ${attempts}`;
        const done = job.done({ writes: [put('results/a', value)] }).catch(() => undefined);
        if (kind !== 'does not wait') await done;
        if (kind === 'calls `done` without them') await job.done();
      },
      { onError: (error) => errors.push(error) },
    );
    await cluster.advance('5s');
    const stored = await client.kv.find('results/a');
    expect([attempts, stored?.text(), await queue.size()]).toEqual([count, result, 0]);
    expect(errors.map(String)).toEqual(Array(count - 1).fill(expect.stringContaining('quota')));
  });
});

test('one id twice in a transaction is added once, and `stm` adds a job with its writes', async () => {
  const then = [{}, {}, { delaySeconds: 9 }].map((timing) =>
    queue.addOperation('', { id: 'a', ...timing }),
  );
  const { results } = await client.kv.transact({ then });
  expect(results.map(({ succeeded }) => succeeded)).toEqual([true, false, false]);
  let runs = 0;
  await client.kv.stm(async (stm) => {
    await stm.get('order');
    if (++runs === 1) await client.kv.put('order', 'changed');
    stm.addJob(queue.addOperation(`run ${runs}`, { priority: 1 }));
  });
  expect([await queue.size(), (await queue.take()).value]).toEqual([2, 'run 2']);
});

test('a job is found by its id in every state', async () => {
  const id = queue.newId();
  const found = (): Promise<unknown> => queue.find({ id });
  await queue.add('[1,2,3]', { id, runAt: new Date('2100') });
  expect(await found()).toMatchObject({ state: 'delayed', attempts: 0, runAt: new Date('2100') });
  await queue.replace({ id }, '[1,2,3]', { delaySeconds: 0 });
  expect(await found()).toMatchObject({ state: 'waiting', attempts: 0, value: '[1,2,3]' });
  const lease = await client.lease.session(60);
  await queue.take({ lease, value: 'host' });
  expect(await found()).toMatchObject({
    state: 'active',
    attempts: 1,
    holder: 'host',
    value: '[1,2,3]',
  });
  await lease.close();
  expect(await found()).toMatchObject({ state: 'waiting', attempts: 1 });
  expect([await queue.counts(), await queue.active()]).toMatchObject([
    { waiting: 1, active: 0 },
    [],
  ]);
  await (await queue.take()).retry({ runAt: new Date('2200') });
  expect(await found()).toMatchObject({
    state: 'retrying',
    attempts: 2,
    runAt: new Date('2200'),
    value: '[1,2,3]',
  });
  expect([await queue.remove({ id }), await found()]).toEqual([true, undefined]);
  expect(await client.kv.count(prefix('q/'))).toBe(0);
});

test('failed jobs are retried and discarded in bulk, once each', async () => {
  await queue.addMany(jobs(200));
  await using _worker = queue.work((job) => job.setAside('no'), { concurrency: 50 });
  await cluster.advance('1s');
  expect(await queue.retryAll({ filter: ({ value }) => Number(value) < 150 })).toBe(150);
  await cluster.advance('1s');
  await expect(
    queue.discardAll({ filter: (() => Promise.resolve(false)) as never }),
  ).rejects.toThrow(TypeError);
  expect([await queue.discardAll(), await queue.failed()]).toEqual([200, []]);
});

test.each([{ keys: 40 }, { bytes: 4_000 }])(
  'a queue at its quota of %o drains, also if every job fails while producers take the room',
  async (limit) => {
    await setQuota(cluster, 'q/', limit);
    let addedCount = 0;
    const fill = async (): Promise<unknown> => {
      try {
        for (; ; addedCount++) await queue.add(String(addedCount));
      } catch (error) {
        return error;
      }
    };
    expect(await fill()).toMatchObject({ remedy: expect.stringContaining('workers') as unknown });
    const runs = new Map<string, number>();
    const handler = async ({ value }: Job<string>): Promise<void> => {
      runs.set(value, (runs.get(value) ?? 0) + 1);
      if (runs.size === 1) await fill();
      else await client.raw.pause(100);
      if (runs.get(value) === 1) throwing();
    };
    await using _worker = queue.work(handler, { concurrency: 8, onError, value: 'h'.repeat(200) });
    await cluster.advance('60s');
    expect([[...runs.values()], await queue.size()]).toEqual([Array(addedCount).fill(2), 0]);
  },
);

test('no refusal at a full quota advises deleting the keys of the jobs', async () => {
  await queue.add('', { id: 'a' });
  await setQuota(cluster, 'q/', { bytes: 1_000 });
  const value = 'x'.repeat(2_000);
  const errors: unknown[] = [];
  const note = (error: unknown): unknown => errors.push(error);
  await queue.add(value).catch(note);
  await queue.replace({ id: 'a' }, value).catch(note);
  await using _schedule = await queue.schedule('s', { everySeconds: 1, value, onError: note });
  await cluster.advance('2s');
  expect(errors.length).toBeGreaterThan(2);
  for (const error of errors) {
    expect(error).toMatchObject({
      message: expect.stringMatching(
        /"q\/" is limited to 1000 bytes; wait until the workers/,
      ) as unknown,
      remedy: expect.stringContaining('workers') as unknown,
    });
  }
});

test('`retryAll` reports which jobs it has changed itself, also if a quota then stops it', async () => {
  for (const id of ['a', 'b', 'c', 'd']) {
    await queue.add('', { id });
    await (await queue.take()).setAside('refused');
  }
  // Without its record, this job needs one more key in order to return.
  await client.kv.delete('q/failures/50000/d');
  await setQuota(cluster, 'q/', { keys: 1 });
  await queue.discard({ id: 'b', priority: 50_000 });
  const results: string[] = [];
  const onResult = ({ id }: { id: string }, isChanged: boolean): void => {
    results.push(`${id} ${isChanged}`);
  };
  await expect(queue.retryAll({ onResult })).rejects.toThrow('quota');
  expect(results).toEqual(['a true', 'c true']);

  await setQuota(cluster, 'q/', { keys: 100 });
  await queue.add('', { id: 'd' });
  expect(await queue.retryAll({ onResult })).toBe(0);
  expect(results.slice(2)).toEqual(['d false']);
});

test('a store that is full accepts completions, and the worker goes on when the alarm is gone', async () => {
  await queue.addMany(jobs(12));
  const errors: unknown[] = [];
  await using _worker = queue.work(({ value }) => client.raw.pause(1_000 + 100 * Number(value)), {
    concurrency: 8,
    onError: (error) => errors.push(error),
  });
  await cluster.advance(100);
  await client.raw.call(maintenanceService.alarm, { action: 1, memberID: 1n, alarm: 1 });
  await cluster.advance('5s');
  expect([await queue.size(), errors[0]]).toMatchObject([4, { code: 'noSpace' }]);
  await client.raw.call(maintenanceService.alarm, { action: 2, memberID: 1n, alarm: 1 });
  await cluster.advance('15s');
  expect(await queue.size()).toBe(0);
});

test('jobs that finish during an outage are completed after it', async () => {
  await queue.addMany(jobs(8));
  let runs = 0;
  await using _worker = queue.work(() => client.raw.pause(2_000).then(() => runs++), {
    concurrency: 8,
    attemptsMax: 1,
    onError,
  });
  await cluster.advance('1s');
  cluster.crash('m1', 'kept');
  await cluster.advance('15s');
  await cluster.restart('m1');
  await cluster.advance('30s');
  expect([runs, await queue.size(), await queue.failed()]).toEqual([8, 0, []]);
});

test.each([2, 10])(
  'only the job that crashes its process is set aside, with %i attempts',
  async (attemptsMax) => {
    await queue.addMany(jobs(16).toSpliced(5, 0, { value: 'poison' }));
    const finished = new Set<string>();
    for (let life = 0; life <= attemptsMax; life++) {
      let isDead = false;
      const connection = cluster.connection();
      const transport = intercepted(connection.transport, (_method, send) =>
        isDead ? Promise.reject(new StatusError(14, 'the process is gone')) : send(),
      );
      const process = await Client.open({ ...connection, transport });
      const handler = async (job: Job): Promise<void> => {
        if (job.text() === 'poison') isDead = true;
        await process.raw.pause(10);
        if (!isDead) finished.add(job.text());
      };
      process.queue('q').work(handler, { concurrency: 20, attemptsMax, ttlSeconds: 2, onError });
      await cluster.advance('1s');
      await cluster.waitFor(process.close());
      await cluster.advance('3s');
    }
    expect([finished.size, await queue.failed()]).toMatchObject([16, [{ value: 'poison' }]]);
  },
);

test('a handler that catches the error of a wrong time does not complete its job', async () => {
  await using cluster = await createTestCluster();
  const queue = (await cluster.client()).queue('q');
  await queue.addMany([{ value: 'retry' }, { value: 'postpone' }]);
  const errors: unknown[] = [];
  await using _worker = queue.work(
    (job) => job[job.text() as 'retry' | 'postpone']({ delaySeconds: NaN }).catch(() => undefined),
    { onError: (error) => errors.push(error) },
  );
  await cluster.advance('1s');
  expect(errors).toEqual([expect.any(TypeError), expect.any(TypeError)]);
  expect(await queue.counts()).toMatchObject({ retrying: 2 });
});

test('a selection that the bulk calls lack is refused, and no job is touched', async () => {
  await using cluster = await createTestCluster();
  const queue = (await cluster.client()).queue('q');
  await queue.add('x');
  await (await queue.take()).setAside('404');
  for (const options of [{ id: 'other' }, { limit: 0 }, { tenant: 'a' }] as object[]) {
    await expect(queue.discardAll(options)).rejects.toThrow(/there is no option .* takes .*filter/);
    await expect(queue.retryAll(options)).rejects.toThrow(/there is no option .* takes .*filter/);
  }
  expect(await queue.counts()).toMatchObject({ failed: 1 });
});
