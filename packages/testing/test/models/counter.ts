/** The model of an atomic counter. Each caller adds its own power of 256, so every value shows how many additions of each caller were applied. */
import { KvError } from '@kv/client';
import { expect } from 'vitest';
import type { AppProcess, Model, World } from './world.js';

const BASE = 256;

/** Of one caller: the additions that are known to be applied, and those since then that may be. */
interface Tally {
  known: number;
  possible: number;
}

/** An acknowledged addition is applied once, a refused one never, one with an unknown outcome at most once, and the key keeps its lease. */
export async function counter(world: World): Promise<Model> {
  const lease = await world.admin.lease.grant(3_600);
  await world.admin.kv.put('hits', '0', { lease });
  const tallies = Array.from({ length: 6 }, (): Tally => ({ known: 0, possible: 0 }));
  const results = new Set<string>();
  const shareOf = (value: number, caller: number): number =>
    Math.floor(value / BASE ** caller) % BASE;
  const add = async (process: AppProcess, tally: Tally, caller: number): Promise<void> => {
    if (tally.known + tally.possible >= BASE - 2) return;
    tally.possible += 1;
    let value: number;
    try {
      value = await process.client.counter('hits').add(BASE ** caller);
    } catch (error) {
      if (error instanceof KvError && error.outcome === 'definite') tally.possible -= 1;
      throw error;
    }
    const share = shareOf(value, caller);
    const isPossible = share > tally.known && share <= tally.known + tally.possible;
    world.check(isPossible, `caller ${caller} has ${share} after ${JSON.stringify(tally)}`);
    world.check(!results.has(`${world.era} ${value}`), `two callers got ${value}`);
    results.add(`${world.era} ${value}`);
    Object.assign(tally, { known: share, possible: 0 });
  };
  return {
    start: (process, slot) => {
      const own = [...tallies.entries()].filter(([caller]) => caller % 2 === slot);
      process.loop(async () => {
        // Both processes start on the same full second, so that their writes conflict.
        await process.client.raw.pause(1_000 - (world.cluster.nowMs % 1_000));
        const added = own.map(([caller, tally]) => add(process, tally, caller));
        await Promise.allSettled(added);
        await Promise.all(added);
      });
    },
    snapshot: () => {
      const kept = structuredClone(tallies);
      return () => {
        // An addition that is under way during the restore may be applied to the restored store.
        for (const [caller, { known, possible }] of kept.entries())
          Object.assign(tallies[caller] ?? {}, { known, possible: possible + 1 });
      };
    },
    finish: async () => {
      await world.cluster.advance('10s');
      world.isStopping = true;
      await world.cluster.advance('5s');
      const value = await world.admin.counter('hits').get();
      const known = tallies.map((tally) => tally.known);
      expect(known.map((_count, caller) => shareOf(value, caller))).toEqual(known);
      expect(Math.min(...known)).toBeGreaterThan(10);
      expect((await world.admin.kv.find('hits'))?.lease).toBe(lease.id);
    },
  };
}
