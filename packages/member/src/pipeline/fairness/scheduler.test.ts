/**
 * Goal: a saturated member shares its time by identity, then by connection, and a client that asks little is served at once. Method: work
 * that advances a clock by its cost, in an event loop that the test turns by hand; a seed mixes clients, blocking, shedding and streams.
 * Promise: fair
 */
import type { Clock } from '@kv/base';
import { MemoryBudget, type Peer, type UnaryCall } from '@kv/rpc';
import { describe, expect, it } from 'vitest';
import { FakeStreamCall, FakeUnaryCall, metadataOf } from '../../testing/fake-calls.js';
import { rpcErrorOf } from '../status.js';
import type { WorkKind } from './client-queues.js';
import { scheduled } from './scheduled-call.js';
import { ScheduledStream } from './scheduled-stream.js';
import {
  PASSING_WRITES_MAX,
  Scheduler,
  TURN_REQUESTS_MAX,
  URGENT_SLICE_MS,
  type Client,
} from './scheduler.js';
import { SLICE_MS } from './slice-length.js';

const TIMEOUT_MS = 7000;

class World {
  nowMs = 0;
  isBlocked = false;
  /** Whether only the number of proposals blocks writes, so that a few more are allowed. */
  hasHeadroom = false;
  isRaftDue = false;
  yields = 0;
  readonly errors: unknown[] = [];
  readonly usedMs = new Map<string, number>();
  readonly budget: MemoryBudget;
  readonly scheduler: Scheduler;
  #soon: (() => void)[] = [];
  #timers: { dueMs: number; callback: () => void }[] = [];

  constructor(limitBytes = Infinity) {
    const clock: Clock = {
      monotonicMs: () => this.nowMs,
      wallMs: () => this.nowMs,
      yieldCore: () => (this.yields += 1),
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
      userOf: ({ metadata }) => metadata.get('user'),
      isBlocked: (_kind, extra = 0) => this.isBlocked && !(this.hasHeadroom && extra > 0),
      isRaftDue: () => this.isRaftDue,
      requestTimeoutMs: TIMEOUT_MS,
    });
  }

  get isIdle(): boolean {
    return this.#soon.length === 0;
  }

  /** Runs one iteration of the simulated event loop, and returns how long it took. */
  iterate(): number {
    const startedMs = this.nowMs;
    const due = this.#timers.filter(({ dueMs }) => dueMs <= this.nowMs);
    this.#timers = this.#timers.filter((timer) => !due.includes(timer));
    for (const { callback } of due) callback();
    for (const callback of this.#soon.splice(0)) callback();
    return this.nowMs - startedMs;
  }

  spend(name: string, costMs: number): void {
    this.nowMs += costMs;
    this.usedMs.set(name, (this.usedMs.get(name) ?? 0) + costMs);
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

  /** Keeps `inFlight` requests outstanding, by sending a new one after each has run. */
  flood(name: string, client: Client, kind: WorkKind, costMs: number, inFlight: number): void {
    const send = (): void => {
      this.call(client, kind, () => {
        this.spend(name, costMs);
        this.#soon.push(send);
      });
    };
    for (let n = 0; n < inFlight; n++) send();
  }

  /** Starts a long request that runs in steps and never ends. */
  list(name: string, client: Client, costMs: number): void {
    this.scheduler.step(client, () => {
      this.spend(name, costMs);
      this.list(name, client, costMs);
    });
  }

  /** Runs many iterations, and returns the fraction of the time that each named workload got. */
  shares(): Record<string, number> {
    this.usedMs.clear();
    const startedMs = this.nowMs;
    for (let n = 0; n < 300; n++) this.iterate();
    const totalMs = this.nowMs - startedMs;
    return Object.fromEntries([...this.usedMs].map(([name, ms]) => [name, ms / totalMs]));
  }
}

function client(address: string, { user, commonName }: Record<string, string> = {}): Client {
  const peer: Peer = commonName === undefined ? { address } : { address, commonName };
  return { peer, metadata: metadataOf(user === undefined ? {} : { user }) };
}

const about = (part: number): unknown => expect.closeTo(part, 1);

describe('a step of a long request', () => {
  it('lets the Raft loop go first, but never twice in a row', () => {
    const world = new World();
    world.list('list', client('a:1'), 1);
    const iterations = () => Array.from({ length: 4 }, () => world.iterate());
    expect(iterations()).toEqual([1, 1, 1, 1]);
    world.isRaftDue = true;
    expect(iterations()).toEqual([0, 1, 0, 1]);
  });

  it('yields the core after a response, and at most once in a slice', () => {
    const world = new World();
    world.list('list', client('a:1'), 1);
    world.shares();
    expect(world.yields).toBe(0);
    for (let n = 0; n < 5 * SLICE_MS; n++) {
      world.call(client('b:1'), 'short', () => undefined);
      world.iterate();
    }
    expect(world.yields).toBe(5);
  });

  it('holds back no queued request for the Raft loop', () => {
    const world = new World();
    world.isRaftDue = true;
    world.isBlocked = true;
    const call = world.call(client('b:1'), 'write', () => undefined);
    world.list('list', client('a:1'), 1);
    world.isBlocked = false;
    world.iterate();
    expect(call.end?.type).toBe('ok');
  });
});

describe("a connection's turn", () => {
  /** Queues 40 writes of each of two connections, and returns the lengths of the first turns. */
  function turnsOf(run: (world: World, ran: number) => void): number[] {
    const world = new World();
    let order = '';
    world.isBlocked = true;
    for (const name of 'ab'.repeat(40)) {
      world.call(client(`host:${name}`), 'write', () => {
        order += name;
        run(world, order.length);
      });
    }
    world.isBlocked = false;
    for (let n = 0; n < 10; n++) world.iterate();
    return (order.match(/a+|b+/g) ?? []).slice(0, 3).map((turn) => turn.length);
  }

  it('has several cheap requests, so that their responses share a socket write', () => {
    expect(turnsOf(() => undefined)).toEqual(Array(3).fill(TURN_REQUESTS_MAX));
  });

  it('has one request that takes long', () => {
    expect(
      turnsOf((world) => {
        world.spend('any', 0.25);
      }),
    ).toEqual([1, 1, 1]);
  });

  it('ends when the proposal window is full', () => {
    expect(turnsOf((world, ran) => (world.isBlocked = ran >= 3))).toEqual([3]);
  });
});

describe('with spare capacity', () => {
  it('runs every request as it arrives, however many there have been', () => {
    const world = new World();
    for (let n = 0; n < 1000; n++) {
      const call = world.call(client('a:1'), 'write', () => {
        world.spend('a', 0.05);
      });
      expect(call.end).toEqual({ type: 'ok' });
      world.iterate();
    }
    expect(world.isIdle).toBe(true);
  });

  it('gives a lone client a whole slice in every iteration', () => {
    const world = new World();
    world.flood('a', client('a:1'), 'short', 0.1, 1000);
    for (let n = 0; n < 50; n++) expect(world.iterate()).toBeGreaterThan(0.9 * SLICE_MS);
  });
});

describe('a saturated member', () => {
  it('shares its time by identity, whatever the connections, requests in flight and cost', () => {
    const world = new World();
    for (let port = 1; port <= 20; port++) {
      world.flood('address', client(`10.0.0.1:${port}`), 'short', 0.1, 100);
      world.flood('user', client(`10.0.1.${port}:1`, { user: 'u' }), 'short', 1, 10);
      world.list('certificate', client(`10.0.2.${port}:1`, { commonName: 'c' }), 1);
    }
    world.flood(
      'other user',
      client('10.0.0.1:1', { user: 'v', commonName: 'c' }),
      'short',
      0.2,
      200,
    );
    expect(world.shares()).toEqual({
      address: about(0.25),
      user: about(0.25),
      certificate: about(0.25),
      'other user': about(0.25),
    });
  });

  it("shares an identity's time by connection", () => {
    const world = new World();
    world.flood('deep', client('a:1'), 'short', 0.1, 5000);
    world.flood('shallow', client('a:2'), 'short', 0.1, 200);
    world.flood('other', client('b:1'), 'short', 0.1, 200);
    expect(world.shares()).toEqual({ deep: about(0.25), shallow: about(0.25), other: about(0.5) });
  });

  it('charges a client for the cost that its requests declare', () => {
    const world = new World();
    world.flood('cheap', client('a:1'), 'short', 0.1, 200);
    let deletions = 0;
    for (let n = 0; n < 1000; n++) {
      world.call(client('b:1'), 'short', () => {
        deletions += 1;
        world.scheduler.addCost(50);
      });
    }
    world.shares();
    expect(50 * deletions).toBeLessThan(1.2 * (world.usedMs.get('cheap') ?? 0));
  });

  it('ends a slice by the time that responses will take to send', () => {
    const world = new World();
    let built = 0;
    for (let n = 0; n < 100; n++) {
      world.call(client('a:1'), 'short', () => {
        built += 1;
        world.scheduler.addResponseTime(1);
      });
    }
    expect(built).toBe(SLICE_MS);
    world.iterate();
    expect(built).toBe(2 * SLICE_MS);
  });

  it.each([
    ['another identity', client('b:1')],
    ['another connection', client('a:2')],
    ['the same connection', client('a:1')],
  ])('serves a small write of %s in the next iteration, beside lists and reads', (_, polite) => {
    const world = new World();
    for (let n = 0; n < 100; n++) world.list('lists', client('a:1'), 1);
    world.flood('reads', client('a:1'), 'short', 0.1, 5000);
    for (let n = 0; n < 100; n++) {
      const call = world.call(polite, 'write', () => {
        world.spend('polite', 0.01);
      });
      expect(world.iterate()).toBeLessThan(2 * SLICE_MS + 2);
      expect(call.end).toEqual({ type: 'ok' });
    }
  });

  it('gives renewals a share of their own, and no more', () => {
    const world = new World();
    for (let n = 0; n < 100; n++) world.flood('rest', client(`h${n}:1`), 'short', 0.1, 10);
    world.flood('renewals', client('a:1'), 'urgent', 0.1, 1000);
    const part = URGENT_SLICE_MS / (URGENT_SLICE_MS + SLICE_MS);
    expect(world.shares()).toEqual({ renewals: about(part), rest: about(1 - part) });
  });
});

describe('while the log takes no more proposals', () => {
  it('serves reads, and afterwards the writes', () => {
    const world = new World();
    world.isBlocked = true;
    const write = world.call(client('a:1'), 'write', () => undefined);
    world.iterate();
    expect(world.call(client('a:1'), 'short', () => undefined).end).toEqual({ type: 'ok' });
    expect([write.end, world.isIdle]).toEqual([undefined, true]);
    world.isBlocked = false;
    world.scheduler.unblock();
    world.iterate();
    expect(write.end).toEqual({ type: 'ok' });
  });

  it('lets a few single writes pass, and no more until the others have had their turn', () => {
    const world = new World();
    world.isBlocked = world.hasHeadroom = true;
    const write = (address: string) => world.call(client(address), 'write', () => undefined);
    const done = (calls: FakeUnaryCall[]) => calls.filter(({ end }) => end?.type === 'ok').length;
    for (let round = 0; round < 2; round++) {
      const heavy = [write('a:1'), write('a:1')];
      const light = Array.from({ length: 2 * PASSING_WRITES_MAX }, (_, n) => {
        const call = write(`b:${n}`);
        world.iterate();
        return call;
      });
      expect([done(heavy), done(light)]).toEqual([0, PASSING_WRITES_MAX]);
      world.isBlocked = false;
      world.scheduler.unblock();
      world.iterate();
      expect([done(heavy), done(light)]).toEqual([2, light.length]);
      world.isBlocked = true;
    }
  });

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

  it('refuses a write after the request timeout, without running it', () => {
    const world = new World();
    world.isBlocked = true;
    const write = world.call(client('a:1'), 'write', () => expect.unreachable());
    world.iterate();
    world.nowMs += TIMEOUT_MS;
    world.iterate();
    expect(write.end).toEqual({ type: 'failed', error: rpcErrorOf('tooManyRequests') });
    expect([world.scheduler.waiting, world.budget.usedBytes]).toEqual([0, 0]);
  });
});

it('reports a queued handler that throws, and goes on', () => {
  const world = new World();
  world.call(client('a:1'), 'short', () => {
    world.spend('a', SLICE_MS);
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
          world.spend('any', random(20) / 100);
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
