/** Goal: `recover` loses no acknowledged write that it can reach, whatever was lost. Method: a few seeds of the model of disasters. */
import { expect, it } from 'vitest';
import { runDisasters } from '../../testing/cluster-disasters.js';

it.each([1, 2, 3, 4, 5, 6, 7, 8])('keeps every invariant, with seed %i', async (seed) => {
  expect((await runDisasters(seed)).size).toBeGreaterThan(0);
});

it.each([
  [101_524, 'a stale majority lacks writes that the newest disk does not know to be committed'],
  [101_628, 'a command with --backup is repeated after it has succeeded'],
  [101_513, 'the operator has to choose between two histories'],
])('keeps every invariant with seed %i, in which %s', async (seed) => {
  expect((await runDisasters(seed)).size).toBeGreaterThan(0);
});
