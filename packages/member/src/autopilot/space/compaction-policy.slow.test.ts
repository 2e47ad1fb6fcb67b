/**
 * Goal: autopilot never removes protected history, and no write is refused while the live data and the protected history fit the quota.
 * It discards only as much history as is needed, and only if that helps.
 * Method: seeded workloads on a model of a store that knows the exact age of every version, and whose compactions take time.
 */
import type { Steps } from '@kv/mvcc';
import { finishSteps } from '@kv/mvcc/internal';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ALLOWANCE_PART_MAX, CompactionPolicy } from './compaction-policy.js';

const QUOTA = 10_000_000;
const AGE_MS = 10_000;
const TICK_MS = 100;
const OVERHEAD = 64;

class Model {
  nowMs = 0;
  revision = 1;
  compactRevision = -1;
  putBytes = 0;
  usedBytes = 0;
  memoryPart = 0;
  hasAlarm = false;
  compactions = 0;
  allowanceBytes = 0;
  policy: CompactionPolicy;
  readonly #live = new Map<number, number>();
  /** The replaced versions, oldest first, with the revision and the time at which they were replaced. */
  #history: { readonly bytes: number; readonly revision: number; readonly atMs: number }[] = [];
  #removesAtMs: number | undefined;

  readonly compactionMs: number;

  readonly isEarly: boolean;

  constructor(compactionMs = 0, isEarly = true) {
    this.isEarly = isEarly;
    this.policy = new CompactionPolicy(this, QUOTA, AGE_MS, isEarly);
    this.compactionMs = compactionMs;
  }

  /** The live data and the protected history. */
  get neededBytes(): number {
    const old = this.#history.filter(({ atMs }) => this.nowMs - atMs >= AGE_MS);
    return this.usedBytes - old.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get historyBytes(): number {
    return this.#history.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  *measureHistory(revisions: readonly number[]): Steps<number[]> {
    yield;
    let [sum, at] = [0, 0];
    return revisions.map((revision) => {
      while ((this.#history[at]?.revision ?? NaN) <= revision) {
        sum += this.#history[at++]?.bytes ?? 0;
      }
      return sum;
    });
  }

  /** Returns false if the quota refuses the write. With 0 bytes, it is a deletion, which is never refused. */
  put(key: number, bytes: number): boolean {
    if (bytes > 0 && this.usedBytes + bytes + OVERHEAD >= QUOTA + this.allowanceBytes) return false;
    this.revision++;
    this.#history.push({
      bytes: this.#live.get(key) ?? 0,
      revision: this.revision,
      atMs: this.nowMs,
    });
    this.#live.set(key, bytes + OVERHEAD);
    this.putBytes += bytes;
    this.usedBytes += bytes + OVERHEAD;
    return true;
  }

  restart(): void {
    this.policy = new CompactionPolicy(this, QUOTA, AGE_MS, this.isEarly);
    this.putBytes = this.allowanceBytes = 0;
  }

  compact(revision: number): void {
    this.compactRevision = revision;
    this.#removesAtMs = this.nowMs + this.compactionMs;
  }

  tick(ms = TICK_MS): void {
    this.nowMs += ms;
    if (this.#removesAtMs !== undefined && this.nowMs >= this.#removesAtMs) {
      const removed = this.#history.filter(({ revision }) => revision <= this.compactRevision);
      this.#history = this.#history.slice(removed.length);
      for (const { bytes } of removed) this.usedBytes -= bytes;
      this.#removesAtMs = undefined;
    }
    const { nowMs, revision, compactRevision, putBytes, usedBytes, memoryPart } = this;
    const isCompacting = this.#removesAtMs !== undefined;
    const now = { nowMs, revision, compactRevision, putBytes, usedBytes, memoryPart, isCompacting };
    const decision = this.policy.observe({ ...now, hasAlarm: this.hasAlarm, isBusy: false });
    this.allowanceBytes = decision.allowanceBytes;
    const compactAt = decision.search ? finishSteps(decision.search) : decision.compactAt;
    if (compactAt === undefined) return;
    const youngest = this.#history.findLast((version) => version.revision <= compactAt);
    expect(nowMs - (youngest?.atMs ?? -Infinity)).toBeGreaterThanOrEqual(AGE_MS);
    expect(isCompacting || compactAt <= compactRevision).toBe(false);
    expect(usedBytes >= (this.isEarly ? 0.5 : 0.9) * QUOTA || memoryPart >= 0.9).toBe(true);
    this.compactions++;
    this.compact(compactAt);
  }
}

const percent = (min: number, max: number): fc.Arbitrary<number> => fc.integer({ min, max });

it.each([true, false])(
  'overwrites of ten times the quota are never refused while live data and protected history fit, early: %s',
  async (isEarly) => {
    const workload = fc.tuple(percent(1, 80), percent(30, 98), fc.integer({ min: 0, max: 500 }));
    await fc.assert(
      fc.property(workload, ([livePercent, restPercent, compactionMs]) => {
        const model = new Model(compactionMs, isEarly);
        const liveBytes = (QUOTA * livePercent) / 100;
        const bytesPerTick = ((QUOTA - liveBytes) * restPercent * TICK_MS) / 100 / AGE_MS;
        const bytes = Math.floor(bytesPerTick / 2) - OVERHEAD;
        const keys = Math.max(1, Math.floor(liveBytes / (bytes + OVERHEAD)));
        for (let n = 0; model.putBytes < 10 * QUOTA; n++) {
          if (n % 2 === 0) model.tick();
          if (!model.put(n % keys, bytes)) expect(model.neededBytes + bytes).toBeGreaterThan(QUOTA);
        }
      }),
      { seed: 1, numRuns: 40 },
    );
  },
);

it.each([true, false])(
  'protected history survives bursts, restarts, stalls and the compactions of others, early: %s',
  async (isEarly) => {
    const step = fc.tuple(percent(0, 99), fc.nat(30), fc.nat(200_000));
    let compactions = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1500, maxLength: 1500 }), (steps) => {
        const model = new Model(300, isEarly);
        for (const [kind, key, bytes] of steps) {
          if (kind < 50) model.put(key, kind < 5 ? 0 : bytes);
          else if (kind < 97) model.tick(kind < 95 ? TICK_MS : bytes / 10);
          else if (kind === 97) model.memoryPart = key / 30;
          else if (kind === 98 && key < 8) model.restart();
          else if (key < 4 && model.revision - key > model.compactRevision) {
            model.compact(model.revision - key);
          }
          expect(model.usedBytes).toBeLessThan((1.001 + ALLOWANCE_PART_MAX) * QUOTA);
        }
        compactions += model.compactions;
      }),
      { seed: 2, numRuns: 20 },
    );
    expect(compactions).toBeGreaterThan(50);
  },
);

it('live data alone are refused at the quota, and deleting them makes room', () => {
  const model = new Model(200);
  let keys = 0;
  for (; model.put(keys, 10_000); keys++) model.tick();
  expect(model.usedBytes).toBeGreaterThan(0.99 * QUOTA);
  expect(model.usedBytes).toBeLessThan(1.01 * QUOTA);
  expect(model.compactions).toBe(0);
  for (let key = 0; key < keys; key++) model.put(key, 0);
  for (let ms = 0; ms < AGE_MS + 2000; ms += TICK_MS) model.tick();
  expect(model.usedBytes).toBeLessThan(0.9 * QUOTA);
});

it.each([5, 40, 70, 85, 92].flatMap((live) => [[live, false] as const, [live, true] as const]))(
  'history keeps half of the room that live data of %i %% leave, early: %s',
  (livePercent, isEarly) => {
    const model = new Model(200, isEarly);
    model.put(0, (livePercent * QUOTA) / 100);
    const fitsBytes = QUOTA - model.usedBytes;
    let leastBytes = Infinity;
    while (model.compactions < 10) {
      expect(model.put(1, Math.floor(fitsBytes / 1000))).toBe(true);
      model.tick();
      if (model.compactions > 0) leastBytes = Math.min(leastBytes, model.historyBytes);
    }
    expect(leastBytes).toBeGreaterThan(fitsBytes / 2);
  },
);

it('a few large versions among many small ones are not discarded together', () => {
  const model = new Model(0, false);
  for (let n = 0; n < 20_000; n++) model.put(0, 1);
  while (model.usedBytes < 0.9 * QUOTA) model.put(1, QUOTA / 100);
  const burst = model.revision;
  for (let n = 0; n < 2000; n++) model.put(0, 1);
  model.compact(20_001);
  model.tick();
  while (model.usedBytes < 0.9 * QUOTA) model.put(2, QUOTA / 100);
  for (let n = 0; n < 3; n++) model.tick(AGE_MS);
  expect(model.compactRevision).toBeLessThan(burst);
  expect(model.usedBytes).toBeGreaterThan(0.835 * QUOTA);
  expect(model.usedBytes).toBeLessThan(0.85 * QUOTA);
});

it.each([
  [88, true],
  [92, false],
])('during an alarm beside live data of %i %%, history goes to end it: %s', (livePercent, ends) => {
  const model = new Model();
  model.put(0, (livePercent * QUOTA) / 100);
  while (model.usedBytes < 0.95 * QUOTA) model.put(1, 10_000);
  for (let n = 0; n < 3; n++) model.tick(AGE_MS);
  expect(model.compactions).toBe(0);
  model.hasAlarm = true;
  for (let n = 0; n < 3; n++) model.tick(AGE_MS);
  expect([model.compactions > 0, model.usedBytes < 0.9 * QUOTA]).toEqual([ends, ends]);
});

it('a store that its live data fill is not compacted for a little history', () => {
  const model = new Model();
  model.put(0, 0.95 * QUOTA);
  for (let ms = 0; ms < 10 * AGE_MS; ms += TICK_MS) {
    model.put(1, 10);
    model.tick();
  }
  expect(model.compactions).toBe(0);
});

it('a store far below its quota is compacted only when memory is short', () => {
  const model = new Model();
  model.put(0, 10);
  for (let n = 0; n < 3; n++) model.tick(AGE_MS);
  expect(model.compactions).toBe(0);
  model.memoryPart = 0.95;
  model.tick();
  expect(model.compactions).toBe(1);
});
