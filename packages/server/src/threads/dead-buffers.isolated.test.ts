// Tests which collections are forced, on a heap that the test fills and with a simulated clock.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  limitDeadBuffers,
  MAJOR_GROWTH_BYTES,
  MINOR_GROWTH_BYTES,
  RESIDENT_GROWTH_BYTES,
} from './dead-buffers.js';

const MIB = 1024 * 1024;
const { poolSize } = Buffer;

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  Buffer.poolSize = poolSize;
});

/** Adds 1 MiB of dead buffers every 10 ms for ten seconds. A full collection takes `majorMs`. */
function flood(generation: 'young' | 'old' | 'none', majorMs = 0, residentBytes = Infinity) {
  const dead = { young: 0, old: 0, none: 0 };
  const seen = { minor: 0, major: 0, peakBytes: 0 };
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  limitDeadBuffers(
    { residentBytes },
    {
      residentBytes: () => 400 * MIB + dead.young + dead.old,
      bufferBytes: () => 100 * MIB + dead.young + dead.old,
      collect: (type) => {
        seen[type]++;
        dead.young = 0;
        if (type === 'minor') return;
        dead.old = 0;
        nowMs += majorMs;
      },
    },
  );
  for (let n = 0; n < 1000; n++) {
    dead[generation] += MIB;
    seen.peakBytes = Math.max(seen.peakBytes, dead.young + dead.old);
    nowMs += 10;
    vi.advanceTimersByTime(10);
  }
  return seen;
}

it('collects nothing while the buffers do not grow', () => {
  expect(flood('none')).toEqual({ minor: 0, major: 0, peakBytes: 0 });
});

it('needs no full collection for buffers that die young', () => {
  const { major, peakBytes } = flood('young');
  expect(major).toBe(0);
  expect(peakBytes).toBeLessThan(2 * MINOR_GROWTH_BYTES);
});

it('bounds the buffers that die old', () => {
  expect(flood('old').peakBytes).toBeLessThan(MAJOR_GROWTH_BYTES + MINOR_GROWTH_BYTES);
});

it('collects sooner while the process is large, but only if it grows', () => {
  expect(flood('none', 0, 300 * MIB).major).toBe(0);
  expect(flood('old', 0, 300 * MIB).peakBytes).toBeLessThan(2.5 * RESIDENT_GROWTH_BYTES);
});

it('spends at most a quarter of the time in full collections', () => {
  expect(flood('old', 500).major).toBe(7);
});
