/**
 * Goal: no turn of a member takes half a heartbeat, whatever it does to its store. Method: the short form of `pauses`, by processor time,
 * since other tests share cores and disk. The store is large enough that work on all of it in one turn would take several times the bound.
 */
import { expect, it, vi } from 'vitest';
import { measurePauses } from './measure.js';

// The member that is measured starts as those of users do.
vi.stubEnv('KV_WARM_UP', undefined);

const turnMsMax = 50;

// What the host takes from a virtual machine counts as processor time; a turn that is long by itself is so each time.
it(
  'keeps every turn short from load to defragmentation',
  { retry: 2, timeout: 300_000 },
  async () => {
    const names: string[] = [];
    for await (const phase of measurePauses({
      keys: 200_000,
      putsPerSecond: 2000,
      firstPort: 22_930,
    })) {
      names.push(phase.name);
      expect(phase.turnProcessorMs, phase.name).toBeGreaterThan(0);
      expect(phase.turnProcessorMs, phase.name).toBeLessThan(turnMsMax);
    }
    expect(names).toEqual(['load', 'restart', 'snapshot', 'compaction', 'defragmentation']);
  },
);
