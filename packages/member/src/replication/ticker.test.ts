// Goal: an idle follower wakes rarely, and its election timeout passes exactly when it would with a tick in every interval.
import { describe, expect, it } from 'vitest';
import { Ticker } from './ticker.js';

/** A clock in whole milliseconds. Timers that became due during a stall run once, like Node's. */
function setUp({ intervalMs = 100, electionTicks = 10, silenceMs = Infinity } = {}) {
  const timers = new Set<{ periodMs: number; dueMs: number; callback: () => void }>();
  const soon: (() => void)[] = [];
  let heardMs = 0;
  const state = {
    nowMs: 0,
    isCalm: true,
    isQuiet: true,
    ticks: 0,
    elapsed: 0,
    lateMs: 0,
    deadlineMs: Infinity,
  };
  const ticker = new Ticker({
    clock: {
      monotonicMs: () => state.nowMs,
      soon: (callback) => void soon.push(callback),
      after(delayMs, callback) {
        const timer = { periodMs: Infinity, dueMs: state.nowMs + delayMs, callback };
        timers.add(timer);
        return { cancel: () => void timers.delete(timer) };
      },
      every(periodMs, callback) {
        const timer = { periodMs, dueMs: state.nowMs + periodMs, callback };
        timers.add(timer);
        return { cancel: () => void timers.delete(timer) };
      },
    },
    intervalMs,
    electionTicks,
    isQuietFollower: () => state.isCalm,
    makeUp: (ticks) => (state.elapsed += ticks),
  });
  ticker.start({
    isQuiet: () => state.isQuiet,
    deadlineMs: () => Math.min(heardMs + silenceMs, state.deadlineMs),
    tick(lateMs) {
      state.ticks++;
      state.elapsed++;
      state.lateMs = Math.max(state.lateMs, lateMs);
    },
  });
  const hear = (): void => {
    state.elapsed = 0;
    heardMs = state.nowMs;
    ticker.receivedFromLeader();
  };
  const step = (ms: number, hears: boolean): void => {
    state.nowMs += ms;
    for (const timer of timers) {
      if (timer.dueMs > state.nowMs) continue;
      timer.dueMs = state.nowMs + timer.periodMs;
      if (timer.periodMs === Infinity) timers.delete(timer);
      timer.callback();
    }
    if (hears) hear();
    for (const callback of soon.splice(0)) callback();
  };
  /** Returns the ticks within this time. The leader is heard in each interval, `phaseMs` after the follower's own tick. */
  const run = (ms: number, phaseMs?: number): number => {
    const before = state.ticks;
    for (let n = 0; n < ms; n++) step(1, (state.nowMs + 1) % intervalMs === phaseMs);
    return state.ticks - before;
  };
  return { ticker, state, run, step, timers };
}

describe('a ticker', () => {
  it('ticks twice a second on an idle follower that receives heartbeats, without reporting a delay', () => {
    const { run, state } = setUp();
    run(1000, 30);
    expect(run(10_000, 30)).toBe(20);
    expect(state.lateMs).toBe(0);
  });

  it.each([
    { intervalMs: 100, electionTicks: 10 },
    { intervalMs: 250, electionTicks: 10 },
    { intervalMs: 20, electionTicks: 11 },
    { intervalMs: 10, electionTicks: 100 },
  ])('lets the election timeout pass neither early nor late, with %o', (timing) => {
    const { intervalMs, electionTicks } = timing;
    for (let heardTicks = 60; heardTicks < 110; heardTicks += 1) {
      for (const phaseMs of [1, intervalMs / 2, intervalMs - 1]) {
        const { run, state } = setUp(timing);
        run(heardTicks * intervalMs, phaseMs);
        while (state.elapsed < electionTicks) run(1);
        expect(state.nowMs).toBe((heardTicks - 1 + electionTicks) * intervalMs);
      }
    }
  });

  it('stays idle while messages move the deadline, and ticks exactly at one that is reached', () => {
    for (let heardMs = 5031; heardMs < 6000; heardMs += 100) {
      const { run, state } = setUp({ silenceMs: 250 });
      run(heardMs - 4000, 30);
      expect(run(4000, 30)).toBe(8);
      run(248);
      expect(run(1)).toBe(1);
      expect(run(400)).toBeGreaterThanOrEqual(4);
      while (state.elapsed < 10) run(1);
      expect(state.nowMs - (heardMs - 1)).toBeGreaterThanOrEqual(900);
      expect(state.nowMs - (heardMs - 1)).toBeLessThanOrEqual(1100);
      expect(state.lateMs).toBe(0);
    }
  });

  it('follows a deadline that has moved closer', () => {
    const { run, state, ticker } = setUp({ silenceMs: 250 });
    run(2050, 30);
    state.deadlineMs = 2100;
    ticker.watchDeadline();
    expect([run(49), run(1)]).toEqual([0, 1]);
  });

  it('reports a stall that delays a deadline', () => {
    const { run, step, state } = setUp({ silenceMs: 250 });
    run(2050, 30);
    step(400, false);
    expect(state.lateMs).toBeGreaterThanOrEqual(170);
    expect(state.elapsed).toBe(1);
  });

  it('counts its own stall as one tick', () => {
    const { run, step, state } = setUp();
    run(2050, 30);
    step(60_000, false);
    expect(state.elapsed).toBe(1);
    expect(run(500)).toBe(5);
  });

  it('makes up for nothing if a message of the leader was waiting', () => {
    const { run, step, state } = setUp();
    run(2050, 30);
    run(449);
    step(1, true);
    expect(state.elapsed).toBe(0);
  });

  it.each(['isCalm', 'isQuiet'] as const)(
    'resumes all ticks at the next message if %s is false',
    (name) => {
      const { run, state } = setUp();
      run(2000, 30);
      state[name] = false;
      expect(run(1030, 30)).toBe(10);
    },
  );

  it('resumes all ticks when the role changes', () => {
    const { run, state, ticker } = setUp();
    run(2000, 30);
    state.isCalm = false;
    ticker.wake();
    expect(run(400)).toBe(4);
  });

  it('skips no ticks with a short election timeout', () => {
    expect(setUp({ electionTicks: 9 }).run(5000, 30)).toBe(50);
  });

  it('leaves no timer when it is closed, and starts none', () => {
    const { run, ticker, timers } = setUp({ silenceMs: 250 });
    run(2000, 30);
    ticker.close();
    ticker.wake();
    expect(timers.size).toBe(0);
  });
});
