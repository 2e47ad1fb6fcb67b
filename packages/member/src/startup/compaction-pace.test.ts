/**
 * Goal: no batch of a compaction blocks requests for long, and the compaction as a whole runs at the configured speed.
 */
import { expect, it } from 'vitest';
import { compactionPace } from './compaction-pace.js';

const paceOf = (compactionBatchLimit: number, compactionSleepIntervalMs: number) =>
  compactionPace({ compactionBatchLimit, compactionSleepIntervalMs });

it('large slices are examined in several turns, which share the pause', () => {
  expect(paceOf(1000, 10)).toEqual({ recordsMax: 250, pauseMs: 2 });
  expect(paceOf(100_000, 0)).toEqual({ recordsMax: 250, pauseMs: 0 });
});

it('small ones stay as they were set', () => {
  expect(paceOf(3, 10)).toEqual({ recordsMax: 3, pauseMs: 10 });
});
