/**
 * Goal: calls and streams that wait in the scheduler run or are refused exactly once, in order, and free their memory. Method: work that
 * advances a clock by its cost, in an event loop that the test turns by hand; a seed mixes clients, blocking, shedding and streams.
 */
import type { Clock } from '@kv/base';
import { MemoryBudget, SLICE_MS, Scheduler, type Client, type WorkKind } from '@kv/load';
import type { UnaryCall } from '@kv/rpc';
import { expect, it } from 'vitest';
import { FakeStreamCall, FakeUnaryCall, metadataOf } from '../../testing/fake-calls.js';
import { rpcErrorOf } from '../status.js';
import { scheduled } from './scheduled-call.js';
import { ScheduledStream } from './scheduled-stream.js';

const TIMEOUT_MS = 7000;

class World {
  nowMs = 0;
  isBlocked = false;
  readonly errors: unknown[] = [];
  readonly budget: MemoryBudget;
  readonly scheduler: Scheduler;
  #soon: (() => void)[] = [];
  #timers: { dueMs: number; callback: () => void }[] = [];

  constructor(limitBytes = Infinity) {
    const clock: Clock = {
      monotonicMs: () => this.nowMs,
      wallMs: () => this.nowMs,
      idleMs: () => 0,
      yieldCore: () => undefined,
      soon: (callback) => this.#soon.push(callback),
      after: (delayMs, callback) => {
        this.#timers.push({ dueMs: this.nowMs + delayMs, callback });
        return { cancel: () => undefined };
      },
      every: () => ({ cancel: () => undefined }),
    };
    this.budget = new MemoryBudget({ limitBytes });
    this.scheduler = new Scheduler({
      clock,
      budget: this.budget,
      userOf: () => undefined,
      isBlocked: () => this.isBlocked,
      isRaftDue: () => false,
      requestTimeoutMs: TIMEOUT_MS,
    });
  }

  get isIdle(): boolean {
    return this.#soon.length === 0;
  }

  /** Runs one iteration of the simulated event loop. */
  iterate(): void {
    const due = this.#timers.filter(({ dueMs }) => dueMs <= this.nowMs);
    this.#timers = this.#timers.filter((timer) => !due.includes(timer));
    for (const { callback } of due) callback();
    for (const callback of this.#soon.splice(0)) callback();
  }

  call(client: Client, kind: WorkKind, run: (call: UnaryCall) => void, bytes = 1): FakeUnaryCall {
    const call = Object.assign(new FakeUnaryCall(new Uint8Array(bytes).fill(7)), client);
    const handler = (running: UnaryCall): void => {
      run(running);
      running.reply(running.request);
    };
    scheduled(this.scheduler, kind, handler, (failed, error) => {
      this.errors.push(error);
      failed.fail(rpcErrorOf('stopped'));
    })(call);
    return call;
  }
}

const client = (address: string): Client => ({ peer: { address }, metadata: metadataOf({}) });

it('drops the work of cancelled calls and streams at once, and keeps the order of the rest', () => {
  const world = new World();
  world.isBlocked = true;
  const owner = client('a:1');
  const ran: number[] = [];
  const writes = [0, 1, 2, 3, 4].map((n) => world.call(owner, 'write', () => ran.push(n)));
  const call = Object.assign(new FakeStreamCall(), owner);
  const stream = new ScheduledStream(call, world.scheduler, 'write', () => expect.unreachable());
  stream.onMessage(() => expect.unreachable());
  let isHandlerTold = false;
  stream.onCancel(() => (isHandlerTold = true));
  for (let n = 0; n < 3; n++) call.send(new Uint8Array(1));
  expect(world.scheduler.waiting).toBe(8);

  call.cancel();
  for (const n of [0, 2, 4]) writes[n]?.cancel();
  expect([world.scheduler.waiting, isHandlerTold]).toEqual([2, true]);
  world.isBlocked = false;
  world.scheduler.unblock();
  world.iterate();
  expect([ran, world.budget.usedBytes]).toEqual([[1, 3], 0]);
});

it('refuses a blocked write after the request timeout, without running it', () => {
  const world = new World();
  world.isBlocked = true;
  const write = world.call(client('a:1'), 'write', () => expect.unreachable());
  world.iterate();
  world.nowMs += TIMEOUT_MS;
  world.iterate();
  expect(write.end).toEqual({ type: 'failed', error: rpcErrorOf('tooManyRequests') });
  expect([world.scheduler.waiting, world.budget.usedBytes]).toEqual([0, 0]);
});

it('reports a queued handler that throws, and goes on', () => {
  const world = new World();
  world.call(client('a:1'), 'short', () => {
    world.nowMs += SLICE_MS;
  });
  const error = new Error('a defect');
  world.call(client('a:1'), 'short', () => {
    throw error;
  });
  const next = world.call(client('a:1'), 'short', () => undefined);
  world.iterate();
  expect([world.errors, next.end]).toEqual([[error], { type: 'ok' }]);
});

it.each(Array.from({ length: 20 }, (_, n) => n + 1))(
  'runs or refuses everything once and in order, and frees its memory (seed %i)',
  async (seed) => {
    let state = seed;
    const random = (below: number): number => (state = (state * 48_271) % 2_147_483_647) % below;
    const world = new World(100_000);
    const clients = ['a:1', 'a:2', 'b:1', 'unix'].map((address) => client(address));
    const calls: { call: FakeUnaryCall; runs: number }[] = [];
    const latest = new Map<string, number>();
    const streams = clients.map((owner) => {
      const call = Object.assign(new FakeStreamCall(), owner);
      const stream = new ScheduledStream(call, world.scheduler, 'short', () =>
        expect.unreachable(),
      );
      const seen = { call, sent: 0, received: [] as number[], isOver: false };
      stream.onMessage((message) => seen.received.push(Buffer.from(message).readUInt16BE()));
      stream.onHalfClose(() => (seen.isOver = seen.received.length === seen.sent));
      stream.onCancel(() => (seen.isOver = true));
      return seen;
    });
    let steps = 0;
    for (let n = 0; n < 3000; n++) {
      const at = random(clients.length);
      const [owner, stream] = [clients[at], streams[at]];
      if (owner === undefined || stream === undefined) throw new Error('no such client');
      const action = random(100);
      if (action < 2) {
        world.iterate();
        await Promise.resolve();
      } else if (action < 3) world.isBlocked = !world.isBlocked;
      else if (action < 6) calls[random(calls.length + 1)]?.call.cancel();
      else if (action < 10) {
        steps += 1;
        world.scheduler.step(owner, () => (steps -= 1));
      } else if (action < 40 && !stream.call.paused) {
        const message = Buffer.alloc(2);
        message.writeUInt16BE(stream.sent++);
        stream.call.send(message);
        message.fill(0xff);
      } else {
        const kind = (['write', 'short', 'urgent'] as const)[random(3)] ?? 'short';
        const entry = { runs: 0 };
        const run = ({ request }: UnaryCall): void => {
          entry.runs += request.every((byte) => byte === 7) ? 1 : NaN;
          if (n < (latest.get(`${at} ${kind}`) ?? 0)) entry.runs = NaN;
          if (kind === 'write' && world.isBlocked) entry.runs = NaN;
          latest.set(`${at} ${kind}`, n);
          world.nowMs += random(20) / 100;
        };
        const call = world.call(owner, kind, run, 1 + random(500));
        // The transport may reuse a request's bytes once the handler returns, so a queued call must have copied them.
        call.request.fill(0);
        calls.push(Object.assign(entry, { call }));
      }
    }
    for (const { call } of streams) call.halfClose();
    world.isBlocked = false;
    world.scheduler.unblock();
    while (!world.isIdle) world.iterate();

    expect([steps, world.scheduler.waiting, world.budget.usedBytes]).toEqual([0, 0, 0]);
    for (const { call, runs } of calls) {
      expect(call.end).toBeDefined();
      expect(runs).toBe(call.end?.type === 'ok' ? 1 : 0);
    }
    for (const { received, isOver } of streams) {
      expect(received).toEqual(received.map((_, n) => n));
      expect(isOver).toBe(true);
    }
  },
);
