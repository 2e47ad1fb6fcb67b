/** Goal: a schedule follows each rule that its page states. Method: one scenario for each, with replicas on a cluster in virtual time. */
import { Client, json, text, type Schedule, type ScheduleOptions } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { createTestCluster } from '../src/index.js';
import { intercepted, restoreUnnoticed, type Interceptor } from './client-faults.js';

const cluster = await createTestCluster();
const clients: Client[] = [];
let admin: Client;
/** Each test starts one second after a full minute, which is second 0. */
let originMs: number;
const wallMs = (): number => admin.raw.clock.wallMs();
const until = (second: number): Promise<void> =>
  cluster.advance(originMs + second * 1_000 - wallMs());

beforeEach(async () => {
  await cluster.reset();
  admin = await cluster.client();
  originMs = Math.ceil(wallMs() / 60_000) * 60_000;
  await until(1);
});
afterEach(() => Promise.all([admin, ...clients.splice(0)].map((client) => client.close())));
afterAll(() => cluster.close());

interface Machine {
  skewMs?: number;
  readonly intercept?: Interceptor;
}

async function open(machine: Machine = {}): Promise<Client> {
  const { clock, transport, endpoints } = cluster.connection();
  const client = await Client.open({
    endpoints,
    transport: intercepted(transport, machine.intercept ?? ((_method, send) => send())),
    clock: {
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, callback) => clock.after(delayMs, callback),
      soon: (callback) => clock.soon?.(callback),
      wallMs: () => wallMs() + (machine.skewMs ?? 0),
    },
  });
  clients.push(client);
  return client;
}

async function replica(
  options: Partial<ScheduleOptions<string>> = {},
  machine?: Machine,
): Promise<Schedule> {
  const queue = (await open(machine)).namespace('app/').queue('q').withCodec(text);
  const interval = options.cron === undefined && { everySeconds: 10 };
  return queue.schedule('s', { ...interval, value: (tick) => tick.toISOString(), ...options });
}

/** Completes the jobs that are in the queue, and returns the seconds of their ticks. */
async function drain(): Promise<number[]> {
  const queue = admin.queue('app/q');
  const seconds = [];
  while ((await queue.size()) > 0) {
    const job = await queue.take();
    expect(job.id).toBe(`s@${job.text()}`);
    seconds.push((Date.parse(job.text()) - originMs) / 1_000);
    await job.done();
  }
  return seconds;
}

test.each([{}, { cron: '*/10 * * * * *' }])(
  'three replicas add one job for each tick of %o',
  async (options) => {
    const [first] = await Promise.all([replica(options), replica(options), replica(options)]);
    expect(first.nextRun).toEqual(new Date(originMs + 10_000));
    await until(25);
    expect(await drain()).toEqual([10, 20]);
    await first.close();
    await until(45);
    expect(await drain()).toEqual([30, 40]);
  },
);

test.each([
  [1, [50, 60]],
  [3, [30, 40, 50, 60]],
])('after an outage, catchUp %i makes up the latest ticks', async (catchUp, seconds) => {
  await (await replica()).close();
  await until(55);
  await replica({ catchUp });
  await until(61);
  expect(await drain()).toEqual(seconds);
});

test('with overlap "wait", a tick waits for the previous job', async () => {
  await replica({ overlap: 'wait' });
  await until(35);
  expect(await admin.queue('app/q').size()).toBe(1);
  await (await admin.queue('app/q').take()).done();
  await until(36);
  expect(await drain()).toEqual([30]);
});

describe('a series goes on', () => {
  test('after its jobs were set aside', async () => {
    await replica({ overlap: 'wait' });
    for (const second of [11, 21]) {
      await until(second);
      await (await admin.queue('app/q').take({ attemptsMax: 1 })).fail('the database is down');
    }
    await until(31);
    expect(await drain()).toEqual([30]);
  });

  test('after the store was down for twenty minutes', async () => {
    const errors: unknown[] = [];
    await replica({ everySeconds: 60, onError: (error) => errors.push(error) });
    cluster.crash('m1');
    await until(1_205);
    await cluster.restart('m1');
    await until(1_265);
    expect(await drain()).toEqual([1_200, 1_260]);
    expect(errors).not.toEqual([]);
  });

  test('after its value could not be made', async () => {
    const errors: unknown[] = [];
    const value = (tick: Date): string => {
      if (wallMs() < originMs + 12_000) throw new Error('not yet');
      return tick.toISOString();
    };
    await replica({ value, onError: (error) => errors.push(error) });
    await until(21);
    expect(await drain()).toEqual([10, 20]);
    expect(errors[0]).toEqual(new Error('not yet'));
  });

  // Vitest fails the run for an unhandled rejection, which would end a real process.
  test('after `value` and `onError` have returned promises that reject', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const errors: unknown[] = [];
    const failure = (): Promise<never> => Promise.reject(new Error('no pager'));
    const options: object = {
      value: () => (wallMs() < originMs + 12_000 ? failure() : 'value'),
      onError: (error: unknown) => errors.push(error) > 0 && failure(),
    };
    await replica(options);
    await until(21);
    expect(await admin.queue('app/q').size()).toBe(2);
    expect(String(errors[0])).toContain('must be synchronous');
    expect(warn.mock.calls[0]?.[0]).toContain('has thrown: Error: no pager');
  });

  test('after its key was overwritten', async () => {
    const errors: unknown[] = [];
    await replica({ onError: (error) => errors.push(error) });
    await admin.kv.put('app/q/schedules/s', 'oops');
    await until(21);
    expect(await drain()).toEqual([20]);
    expect(String(errors)).toMatch(/started anew/);
  });

  test('without a second job if the response to a claim was lost', async () => {
    const intercept: Interceptor = async (method, send) => {
      const response = await send();
      if (method.endsWith('/Txn') && wallMs() > originMs + 5_000) throw new StatusError(14, 'lost');
      return response;
    };
    await replica({ onError: () => undefined }, { intercept });
    await until(10.05);
    expect(await drain()).toEqual([10]);
    await until(21);
    expect(await drain()).toEqual([20]);
  });
});

describe('a wrong clock', () => {
  const YEAR_SECONDS = 365 * 86_400;

  test.each(['before', 'after'])(
    'that is a year ahead and starts %s the right one does not stop the series',
    async (order) => {
      const errors: unknown[] = [];
      const right = (): Promise<Schedule> => replica({ onError: (error) => errors.push(error) });
      if (order === 'after') await right();
      const wrong = await replica({}, { skewMs: YEAR_SECONDS * 1_000 });
      if (order === 'before') await right();
      await until(15);
      await wrong.close();
      await until(35);
      expect((await drain()).filter((second) => second < YEAR_SECONDS)).toEqual([10, 20, 30]);
      expect(String(errors)).toMatch(/clock of another replica is at least \d+ s ahead/);
    },
  );

  test('that is set back repeats no tick', async () => {
    const machine = { skewMs: 0 };
    await replica({}, machine);
    await until(25);
    expect(await drain()).toEqual([10, 20]);
    machine.skewMs = -22_000;
    await until(55);
    expect(await drain()).toEqual([30]);
  });
});

describe('a new timetable', () => {
  test('runs beside the old one until that stops, and a common tick gets one job', async () => {
    const old = await replica();
    await until(12);
    await replica({ everySeconds: 15 });
    await until(35);
    await old.close();
    await until(61);
    expect(await drain()).toEqual([10, 15, 20, 30, 45, 60]);
  });

  test('makes up a tick of the old one, but none of its own', async () => {
    await (await replica({ everySeconds: 20 })).close();
    await until(38);
    await replica({ everySeconds: 15 });
    await replica({ everySeconds: 15 }, { skewMs: -2_000 });
    await until(46);
    expect(await drain()).toEqual([20, 45]);
  });
});

test('after a restore, the ticks since the backup count as missed', async () => {
  await replica({ onError: () => undefined });
  const backup = await cluster.snapshot();
  await until(31);
  expect(await drain()).toEqual([10, 20, 30]);
  await restoreUnnoticed(cluster, backup);
  await until(55);
  expect((await drain()).slice(-2)).toEqual([40, 50]);
});

test('the signal closes a schedule', async () => {
  const stop = new AbortController();
  await replica({ signal: stop.signal });
  stop.abort();
  await until(25);
  expect(await drain()).toEqual([]);
});

test('the start has a time limit', async () => {
  cluster.crash('m1');
  const starting = replica({ timeoutMs: 2_000 });
  await expect(cluster.waitFor(starting)).rejects.toThrow(
    /schedule "s" of queue "q" did not reach the store/,
  );
});

test.each<[object, RegExp]>([
  [{}, /either `cron` or `everySeconds`/],
  [{ cron: '@daily', everySeconds: 1 }, /either/],
  [{ cron: '61 * * * *' }, /cron must be an expression/],
  [{ cron: '2030-01-01T00:00:00' }, /cron must be an expression/],
  [{ cron: '0 0 30 2 *' }, /matches no time/],
  [{ cron: '@daily', timeZone: 'Berlin' }, /timeZone must be a name/],
  [{ cron: '@daily', tz: 'Europe/Berlin' }, /called `timeZone`/],
  [{ everySeconds: 0.5 }, /everySeconds must be a whole number/],
  [{ everySeconds: 1, catchUp: 101 }, /at most 100/],
  [{ everySeconds: 1, priority: -1 }, /priority must be/],
  [{ everySeconds: 1, value: undefined }, /needs the option `value`/],
  [{ everySeconds: 1, value: async () => await Promise.resolve(1) }, /must be synchronous/],
  [{ everySeconds: 1, value: 'one' }, /cannot encode/],
])('%o is refused before anything is stored', async (options, message) => {
  const queue = admin.queue('q').withCodec(json(z.number()));
  await expect(queue.schedule('s', { value: 1, ...options })).rejects.toThrow(message);
  expect(await admin.kv.count({ all: true })).toBe(0);
});
