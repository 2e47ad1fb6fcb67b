/**
 * Goal: a saturated member shares its time by identity, then by connection, and a client that asks little is served at once. Method: work
 * that advances a clock by its cost, in an event loop that the test turns by hand.
 * Promise: fair
 */
import type { Clock } from '@kv/base';
import { describe, expect, it } from 'vitest';
import { MemoryBudget } from '../budget/memory-budget.js';
import type { Peer } from '../identity.js';
import { SLICE_MS, URGENT_SLICE_MS } from '../iteration/slices.js';
import type { WorkKind } from '../queue/fair-queue.js';
import { PASSING_WRITES_MAX, Scheduler, TURN_REQUESTS_MAX, type Client } from './scheduler.js';

const TIMEOUT_MS = 7000;

interface Call {
  end?: 'ok' | 'refused';
}

class World {
  nowMs = 0;
  isBlocked = false;
  /** Whether only the number of proposals blocks writes, so that a few more are allowed. */
  hasHeadroom = false;
  isRaftDue = false;
  yields = 0;
  readonly usedMs = new Map<string, number>();
  readonly budget: MemoryBudget;
  readonly scheduler: Scheduler;
  #soon: (() => void)[] = [];
  #timers: { dueMs: number; callback: () => void }[] = [];

  constructor() {
    const clock: Clock = {
      monotonicMs: () => this.nowMs,
      wallMs: () => this.nowMs,
      idleMs: () => 0,
      yieldCore: () => (this.yields += 1),
      soon: (callback) => this.#soon.push(callback),
      after: (delayMs, callback) => {
        this.#timers.push({ dueMs: this.nowMs + delayMs, callback });
        return { cancel: () => undefined };
      },
      every: () => ({ cancel: () => undefined }),
    };
    this.budget = new MemoryBudget({ limitBytes: Infinity });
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

  call(client: Client, kind: WorkKind, handler: () => void): Call {
    const call: Call = {};
    const run = (): void => {
      handler();
      call.end = 'ok';
    };
    const startedMs = this.scheduler.begin(kind, client.peer);
    if (startedMs === undefined) {
      this.scheduler.enqueue(client, kind, {
        bytes: 2048,
        run,
        refuse: () => (call.end = 'refused'),
      });
    } else {
      run();
      this.scheduler.finish(kind, startedMs);
    }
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
  return { peer, metadata: { get: () => user, getBinary: () => undefined } };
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
    expect(call.end).toBe('ok');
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
      expect(call.end).toBe('ok');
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
      expect(call.end).toBe('ok');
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
    expect(world.call(client('a:1'), 'short', () => undefined).end).toBe('ok');
    expect([write.end, world.isIdle]).toEqual([undefined, true]);
    world.isBlocked = false;
    world.scheduler.unblock();
    world.iterate();
    expect(write.end).toBe('ok');
  });

  it('lets a few single writes pass, and no more until the others have had their turn', () => {
    const world = new World();
    world.isBlocked = world.hasHeadroom = true;
    const write = (address: string) => world.call(client(address), 'write', () => undefined);
    const done = (calls: Call[]) => calls.filter(({ end }) => end === 'ok').length;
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

  it('refuses a write after the request timeout, without running it', () => {
    const world = new World();
    world.isBlocked = true;
    const write = world.call(client('a:1'), 'write', () => expect.unreachable());
    world.iterate();
    world.nowMs += TIMEOUT_MS;
    world.iterate();
    expect(write.end).toBe('refused');
    expect([world.scheduler.waiting, world.budget.usedBytes]).toEqual([0, 0]);
  });
});
