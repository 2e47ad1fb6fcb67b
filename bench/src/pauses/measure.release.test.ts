/**
 * Goal: no turn of a member takes half a heartbeat, whatever it does to its store. Method: the short form of `pauses`, by processor time,
 * since other tests share cores and disk. The store is large enough that work on all of it in one turn would take several times the bound.
 */
import { expect, it, vi } from 'vitest';
import { measurePauses } from './measure.js';

// The member that is measured starts as those of users do.
vi.stubEnv('KV_WARM_UP', undefined);

const turnMsMax = 50;

/**
 * Time that the host takes from a virtual machine counts as CPU time, so each phase is judged by its best measurement. An iteration that is
 * long by itself is long in every round.
 */
const ROUNDS = 3;

it(
  'keeps every turn short from load to defragmentation',
  { timeout: ROUNDS * 300_000 },
  async () => {
    const bestMs = new Map<string, number>();
    for (let round = 0; round < ROUNDS; round++) {
      const phases = measurePauses({ keys: 200_000, putsPerSecond: 2000 });
      for await (const { name, turnProcessorMs } of phases) {
        bestMs.set(name, Math.min(turnProcessorMs, bestMs.get(name) ?? Infinity));
      }
    }
    expect([...bestMs.keys()]).toEqual([
      'load',
      'restart',
      'snapshot',
      'space for top',
      'compaction',
      'defragmentation',
    ]);
    for (const [name, ms] of bestMs) {
      expect(ms, name).toBeGreaterThan(0);
      expect(ms, name).toBeLessThan(turnMsMax);
    }
  },
);
