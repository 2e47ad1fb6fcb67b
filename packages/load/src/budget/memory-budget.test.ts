/** Goal: the budget keeps its limit, and floods pay for it instead of polite clients. Method: scenarios, and random operations against a model. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MemoryBudget } from './memory-budget.js';
import type { BudgetAccount } from './memory-budget.js';

const KIB = 1024;
const MIB = 1024 * KIB;
const LIMIT = 64 * MIB;

const reviewed = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function setUp(): {
  budget: MemoryBudget;
  shed: string[];
  open: (client: string) => BudgetAccount;
} {
  const budget = new MemoryBudget({ limitBytes: LIMIT });
  const shed: string[] = [];
  const open = (client: string): BudgetAccount =>
    budget.open({ client, what: 'a test', shed: () => shed.push(client) });
  return { budget, shed, open };
}

/** Reserves `bytes` in steps, as watchers come, until one is refused. */
function fill(account: BudgetAccount, bytes: number): void {
  for (let left = bytes; left > 0 && account.reserve(4 * KIB);) left -= 4 * KIB;
}

describe('bytes in transit', () => {
  it('are shed in the order of their last progress, and standing state is not', async () => {
    const { budget, shed, open } = setUp();
    open('h:1').reserve(20 * MIB);
    const [reading, stalled, late] = [open('h:2'), open('h:3'), open('h:4')];
    reading.hold(20 * MIB);
    stalled.hold(20 * MIB);
    reading.progress();
    late.hold(20 * MIB);
    expect(shed).toEqual([]);
    await reviewed();
    expect(shed).toEqual(['h:3']);
    expect(budget.usedBytes).toBe(60 * MIB);
  });

  it("slow down responses before an I/O thread's limit, until the stalled client is shed", async () => {
    const { budget, shed, open } = setUp();
    open('h:1').hold(LIMIT / 3 + 1);
    expect(budget.isTightForResponses).toBe(false);
    budget.setThreadLimit(LIMIT / 2);
    expect([budget.isTight, budget.isTightForResponses]).toEqual([false, true]);
    const woken: string[] = [];
    budget.whenRoomForResponses(() => woken.push('a list'));
    for (let second = 0; second < 30; second++) budget.tick();
    await reviewed();
    expect([shed, woken]).toEqual([[], []]);
    budget.tick();
    await reviewed();
    expect([shed, woken]).toEqual([['h:1'], ['a list']]);
  });

  it('of a client that holds little get no backpressure and are shed last', async () => {
    const { shed, open } = setUp();
    const [polite, rude, rudeAgain] = [open('h:1'), open('h:2'), open('h:2')];
    polite.hold(8 * KIB);
    rude.hold(LIMIT);
    expect([polite.shouldWait, rudeAgain.shouldWait]).toEqual([false, true]);
    await reviewed();
    expect(shed).toEqual(['h:2']);
  });

  it('that stall cannot keep others waiting by staying just below the limit', async () => {
    const { budget, shed, open } = setUp();
    const reading = open('h:1');
    reading.hold(MIB);
    open('h:2').hold(50 * MIB);
    let rooms = 0;
    budget.whenRoom(() => (rooms += 1));
    for (let tick = 0; tick < 6; tick++) {
      await reviewed();
      expect(rooms).toBe(0);
      reading.progress();
      budget.tick();
    }
    await reviewed();
    expect([shed, rooms]).toEqual([['h:2'], 1]);
  });

  it('that are pinned cause backpressure, but no shedding', async () => {
    const { budget, shed, open } = setUp();
    open('h:1').hold(40 * MIB);
    budget
      .open({ client: 'h:1', what: '', isPinned: true, shed: () => shed.push('') })
      .hold(40 * MIB);
    await reviewed();
    expect([budget.isTight, shed]).toEqual([true, []]);
  });

  it('that stall are left alone while there is room', async () => {
    const { budget, shed, open } = setUp();
    open('h:1').hold(40 * MIB);
    for (let tick = 0; tick < 100; tick++) budget.tick();
    await reviewed();
    expect(shed).toEqual([]);
  });
});

describe('a full standing share', () => {
  it('refuses the client that has filled it, and admits a newcomer from the same address', async () => {
    const { shed, open } = setUp();
    open('h:1').reserve(16 * KIB);
    const rude = open('h:2');
    fill(rude, Infinity);
    await reviewed();
    expect(shed).toEqual([]);
    expect(open('h:3').reserve(16 * KIB)).toBe(true);
    await reviewed();
    expect(shed).toEqual(['h:2']);
  });

  it.each([16 * KIB, 512 * KIB, 8 * MIB])(
    'makes a flood of connections with %i bytes each displace itself, not the API server that was there before',
    async (bytes) => {
      const { budget, shed, open } = setUp();
      fill(open('h:apiserver'), 20 * MIB);
      fill(open('h:watcher'), 20 * KIB);
      for (let port = 0; port * bytes < LIMIT; port++) fill(open(`h:${port}`), bytes);
      expect(open('h:newcomer').reserve(16 * KIB)).toBe(true);
      await reviewed();
      expect(shed.length).toBeGreaterThan(0);
      expect(shed.filter((client) => !/^h:\d+$/.test(client))).toEqual([]);
      expect(budget.reservedBytes).toBeLessThanOrEqual(LIMIT / 2);
    },
  );

  it('keeps a new connection while a flood of connections with a few streams each displaces itself', async () => {
    const { shed, open } = setUp();
    const bytes = 80 * KIB;
    for (let port = 0; port * bytes < 2 * LIMIT; port++) {
      if (port === 500) expect(open('h:newcomer').reserve(20 * KIB)).toBe(true);
      fill(open(`h:${port}`), bytes);
    }
    await reviewed();
    expect(shed).toContain('h:501');
    expect(shed).not.toContain('h:newcomer');
  });

  it('lets a large client grow at the cost of a host that has much more', async () => {
    const { shed, open } = setUp();
    for (let port = 0; port < 32; port++) fill(open(`flood:${port}`), MIB);
    const apiserver = open('other:1');
    for (let n = 0; n < 1024; n++) expect(apiserver.reserve(4 * KIB)).toBe(true);
    await reviewed();
    expect(shed).not.toContain('other:1');
  });

  it('gives up idle state first, but not a connection that has only just arrived', async () => {
    const { budget, shed, open } = setUp();
    const [idle, large] = [open('h:1'), open('h:2')];
    idle.reserve(16 * KIB);
    idle.setIdle(true);
    fill(large, Infinity);
    await reviewed();
    expect(shed).toEqual([]);
    budget.tick();
    budget.tick();
    expect(large.reserve(4 * KIB)).toBe(true);
    await reviewed();
    expect(shed).toEqual(['h:1']);
  });

  it.each([1, 50])(
    'keeps a new connection during a flood of empty streams on %d connections',
    async (connections) => {
      const { shed, open } = setUp();
      const openIdle = (client: string, bytes: number): void => {
        const account = open(client);
        account.reserve(bytes);
        account.setIdle(true);
      };
      openIdle('h:1', 16 * KIB);
      for (let n = 0; n < LIMIT / (4 * KIB); n++) openIdle(`h:${2 + (n % connections)}`, 4 * KIB);
      await reviewed();
      expect(new Set(shed).size).toBe(connections);
      expect(shed).not.toContain('h:1');
    },
  );

  it('keeps a new connection during a flood of connections from another host', async () => {
    const { shed, open } = setUp();
    fill(open('polite:2'), 8 * MIB);
    for (let n = 0; n < LIMIT / (8 * KIB); n++) {
      const account = open(n === 0 ? 'polite:1' : `rude:${n}`);
      account.reserve(8 * KIB);
      account.setIdle(true);
    }
    await reviewed();
    expect(shed).toContain('rude:1');
    expect(shed).not.toContain('polite:1');
  });
});

it('always equals the sum of its open accounts, keeps its limits, and returns to zero', async () => {
  const operation = fc.record({
    type: fc.constantFrom(
      'hold',
      'reserve',
      'release',
      'progress',
      'idle',
      'close',
      'tick',
      'wait',
    ),
    slot: fc.nat(15),
    bytes: fc.oneof(fc.nat(64 * KIB), fc.nat(24 * MIB)),
  });
  const clients = ['a:1', 'a:1', 'a:2', 'a:3', 'b:1', '[::1]:1', 'unix', 'unix'];
  const property = fc.property(
    fc.array(operation, { minLength: 30, maxLength: 150 }),
    async (operations) => {
      const budget = new MemoryBudget({ limitBytes: LIMIT });
      const model = new Map<number, { account: BudgetAccount; held: number; reserved: number }>();
      for (const { type, slot, bytes } of operations) {
        const shed = (): void => {
          expect(model.delete(slot)).toBe(true);
        };
        const holder = { client: clients[slot % clients.length] ?? '', what: '', shed };
        const one = model.get(slot) ?? { account: budget.open(holder), held: 0, reserved: 0 };
        model.set(slot, one);
        const { account } = one;
        if (type === 'hold') account.hold((one.held = bytes));
        else if (type === 'reserve') one.reserved += account.reserve(bytes) ? bytes : 0;
        else if (type === 'release') {
          const released = Math.min(bytes, one.reserved);
          one.reserved -= released;
          account.release(released);
        } else if (type === 'progress') account.progress();
        else if (type === 'idle') account.setIdle(bytes % 2 === 0);
        else if (type === 'tick') budget.tick();
        else if (type === 'wait') budget.whenRoom(() => undefined);
        else {
          account.close();
          model.delete(slot);
          account.hold(bytes);
          expect(account.reserve(bytes)).toBe(false);
        }
        await Promise.resolve();
        const open = [...model.values()];
        expect(budget.reservedBytes).toBe(open.reduce((sum, { reserved }) => sum + reserved, 0));
        expect(budget.usedBytes).toBe(open.reduce((sum, a) => sum + a.held + a.reserved, 0));
        expect(budget.reservedBytes).toBeLessThanOrEqual(LIMIT / 2);
        expect(budget.usedBytes).toBeLessThanOrEqual(LIMIT);
      }
      for (const { account } of model.values()) account.close();
      expect(budget.usedBytes).toBe(0);
    },
  );
  await fc.assert(property, { seed: 20_261_226, numRuns: 100 });
});
