// Goal: V8 compiles less only while the process is quiet or starved. Method: feed the meter with times, and record the V8 flags that are set.
import v8 from 'node:v8';
import { afterEach, expect, it, vi } from 'vitest';
import { SAMPLE_MS, paceCompilers } from './starvation.js';

const setFlagsFromString = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue();
const changed = vi.fn();
afterEach(() => {
  vi.useRealTimers();
  vi.clearAllMocks();
});

/** Starts the watch, and returns a function that runs samples and then returns all flags that have been set. */
function watch(
  flag = 'minimum-invocations',
): (samples: number, lateMs: number, coreShare: number, idleShare?: number) => unknown[] {
  vi.useFakeTimers();
  let now = { monotonicMs: 0, cpuMs: 0, idleMs: 0 };
  paceCompilers(changed, () => now);
  return (samples, lateMs, coreShare, idleShare = 1 - coreShare) => {
    const passedMs = SAMPLE_MS + lateMs;
    for (let n = 0; n < samples; n++) {
      now = {
        monotonicMs: now.monotonicMs + passedMs,
        cpuMs: now.cpuMs + coreShare * passedMs,
        idleMs: now.idleMs + idleShare * passedMs,
      };
      vi.advanceTimersByTime(SAMPLE_MS);
    }
    return vi
      .mocked(setFlagsFromString)
      .mock.calls.flat()
      .filter((set) => set.includes(flag));
  };
}

const LESS = '--minimum-invocations-before-optimization=20000';
const USUAL = '--minimum-invocations-before-optimization=2';

it('does not count a process as starved that is idle, or late because it is busy', () => {
  const run = watch();
  expect(run(100, 1, 0.01)).toEqual([]);
  // The timers of an idle process are this late on a busy host.
  expect(run(100, 8, 0.01)).toEqual([]);
  expect(run(100, 80, 0.9)).toEqual([]);
});

it('gives TurboFan one sample in forty while the process is quiet, and all while it is busy', () => {
  const run = watch('battery');
  const [off, on] = ['--battery-saver-mode', '--no-battery-saver-mode'];
  expect(run(39, 0, 0.3)).toEqual([off]);
  expect(run(2, 0, 0.01)).toEqual([off, on, off]);
  expect(run(100, 0, 0.5)).toEqual([off, on, off, on]);
});

it('gives TurboFan no sample for single bursts, but at once when a recent load returns', () => {
  const run = watch('battery');
  const [off, on] = ['--battery-saver-mode', '--no-battery-saver-mode'];
  for (let burst = 0; burst < 5; burst++) {
    run(1, 0, 0.9);
    expect(run(2, 0, 0.01)).toEqual([off]);
  }
  expect(run(100, 0, 0.9)).toEqual([off, on]);
  run(3, 0, 0.01);
  expect(run(1, 0, 0.9)).toEqual([off, on, off, on]);
  run(12, 0, 0.01);
  expect(run(1, 0, 0.9)).toEqual([off, on, off, on, off]);
});

it('counts a process as busy that has work all the time, but only a part of a core', () => {
  const run = watch();
  run(1, 0, 0.3, 0.1);
  expect(changed.mock.calls).toEqual([['busy']]);
  run(1, 0, 0.3, 0.5);
  expect(changed.mock.calls).toEqual([['busy'], ['quiet']]);
});

it('holds the compilers back within two seconds, and not only for the samples that are late', () => {
  const run = watch();
  expect(run(6, 40, 0.04)).toEqual([LESS]);
  expect(run(3, 0, 0.04)).toEqual([LESS]);
  expect(run(30, 0, 0.04)).toEqual([LESS, USUAL]);
  expect(changed.mock.calls).toEqual([['starved'], ['quiet']]);
});

it('forgets a long pause within five seconds, and at once if there is work and CPU time', () => {
  const run = watch();
  expect(run(1, 600_000, 0)).toEqual([LESS]);
  expect(run(15, 0, 0.01)).toEqual([LESS, USUAL]);
  run(1, 600_000, 0);
  expect(run(1, 0, 0.9)).toEqual([LESS, USUAL, LESS, USUAL]);
});
