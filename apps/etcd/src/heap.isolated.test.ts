// Goal: a small heap does not get a full collection all the time, and a large one is left to V8. Method: record which
// V8 flags are set.
import v8 from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, vi } from 'vitest';
import { countBuffers, letHeapGrow, postponeReducer, restoreReducerDelaysLater } from './heap.js';
import { floodMeter, memoryGauge } from './memory.js';

const given = vi.spyOn(v8, 'setFlagsFromString');
const MIB = 1024 * 1024;

it('lets a small heap grow, from the start on', async () => {
  vi.resetModules();
  await import('./heap.js');
  expect(given).toHaveBeenCalledWith('--heap-growing-percent=200');
});

it('counts buffers as a part of the heap, while they are few', async () => {
  vi.resetModules();
  await import('./heap.js');
  expect(given).toHaveBeenCalledWith('--external-memory-accounted-in-global-limit');
  countBuffers(193 * MIB);
  expect(given).toHaveBeenLastCalledWith('--no-external-memory-accounted-in-global-limit');
  countBuffers(192 * MIB);
  expect(given).toHaveBeenLastCalledWith('--external-memory-accounted-in-global-limit');
});

it('leaves a large heap to V8', () => {
  letHeapGrow(65 * MIB);
  expect(given).toHaveBeenLastCalledWith('--heap-growing-percent=0');
  letHeapGrow(64 * MIB);
  expect(given).toHaveBeenLastCalledWith('--heap-growing-percent=200');
});

it('looks at the size after each collection of the whole heap', async () => {
  memoryGauge(() => true);
  v8.setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  given.mockClear();
  collect();
  await vi.waitFor(() => {
    expect(given).toHaveBeenCalledWith(expect.stringMatching(/^--heap-growing-percent=/));
    expect(given).toHaveBeenCalledWith(expect.stringMatching(/external-memory-accounted/));
  });
});

it('counts as flooded only while collections follow each other closely', () => {
  const isFlooded = floodMeter();
  const every = (ms: number, fromMs: number) =>
    Array.from({ length: 16 }, (_, n) => ({ startTime: fromMs + n * ms }));
  expect(isFlooded(every(1, 0).slice(0, 15))).toBe(false);
  expect(isFlooded(every(100, 1000))).toBe(false);
  expect(isFlooded(every(50, 3000))).toBe(true);
  expect(isFlooded([{ startTime: 9000 }])).toBe(false);
});

it('postpones the memory reducer while the process is starved, but not during the start', () => {
  vi.useFakeTimers();
  restoreReducerDelaysLater();
  given.mockClear();
  postponeReducer(true);
  expect(given).not.toHaveBeenCalled();
  vi.runAllTimers();
  vi.useRealTimers();
  expect(given).toHaveBeenLastCalledWith('--memory-reducer-delay-ms=300000');
  postponeReducer(false);
  expect(given).toHaveBeenLastCalledWith('--memory-reducer-delay-ms=8000');
});
