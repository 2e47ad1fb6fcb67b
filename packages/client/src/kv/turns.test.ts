/** Goal: the delays between the changes of a contested key. Method: one client's calls on a clock that the test sets. */
import { expect, test } from 'vitest';
import type { RawClient } from '../calls/raw.js';
import type { KeyValue } from '../data/key-value.js';
import { Turn } from './turns.js';

const KEY = Uint8Array.of(1);

/** One of `clientCount` clients that take turns, with attempts of 1 ms. Its wall clock begins at `wallMs`. */
function rival(
  wallMs: number,
  clientCount = 16,
): (conflicts: number) => Promise<{ delayMs: number; atMs: number }> {
  let [nowMs, version] = [0, 0];
  const raw = {
    clock: { monotonicMs: () => nowMs, wallMs: () => wallMs + nowMs },
    random: () => 0,
    pause: (delayMs: number) => Promise.resolve(void (nowMs += delayMs)),
  } as unknown as RawClient;
  return async (conflicts) => {
    const turn = new Turn(raw, undefined);
    const calledAtMs = nowMs;
    await turn.waitFor(KEY);
    const start = { delayMs: nowMs - calledAtMs, atMs: wallMs + nowMs };
    for (let lost = 0; lost < conflicts; lost++) {
      nowMs += 1;
      await turn.lost();
    }
    nowMs += 1;
    version += clientCount;
    turn.won(KEY, { version, modRevision: version } as KeyValue, version + 1);
    return start;
  };
}

async function delayAfter(
  conflictsOfCalls: readonly number[],
  clientCount: number,
): Promise<number> {
  const change = rival(100, clientCount);
  for (const conflicts of conflictsOfCalls) await change(conflicts);
  return (await change(0)).delayMs;
}

test('many conflicts make a client wait longer in a crowd, and not in a small group', async () => {
  const [few, many] = [
    [4, 4, 4, 4],
    [12, 12, 12, 12],
  ];
  expect(await delayAfter(many, 16)).toBe(await delayAfter(few, 16));
  expect(await delayAfter(many, 64)).toBeGreaterThan(await delayAfter(few, 64));
});

test('clients do not begin during the quiet period, and not all at its end', async () => {
  const starts = new Set<number>();
  for (const wallMs of [1_000, 1_001, 1_002]) {
    const change = rival(wallMs);
    let atMs = 0;
    while (atMs < 2_000) ({ atMs } = await change(4));
    expect(atMs).toBeGreaterThanOrEqual(2_100);
    starts.add(atMs);
  }
  expect(starts.size).toBe(3);
});

test.each([
  [1_900, 2_025],
  [1_980, 2_030],
])('a loser whose attempt of 50 ms began at %d tries again at %d', async (beganMs, nextMs) => {
  let nowMs = 0;
  const raw = {
    clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
    random: () => 0.9,
    pause: (delayMs: number) => Promise.resolve(void (nowMs += delayMs)),
  } as unknown as RawClient;
  const turn = new Turn(raw, undefined);
  // A long first attempt causes no backoff, but makes the next one long.
  nowMs = beganMs;
  await turn.lost();
  nowMs += 50;
  await turn.lost();
  expect(nowMs).toBe(nextMs);
});
