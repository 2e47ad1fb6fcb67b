/**
 * Goal: one sick member costs the clients nothing, and several break no promise. Method: each seed begins with a trial of availability, and
 * then adds ailments to its other faults. `npm run sim -- --sickness --count 1000` tries more seeds.
 * Promise: available
 */
import { expect, it } from 'vitest';
import { simulate, Statistics } from '../index.js';

const SEEDS = 12;

it(`clusters with sick members keep every promise in ${SEEDS} seeds`, async () => {
  const total = new Statistics();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violation, lines, statistics } = await simulate(seed, { sickness: true });
    expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
    total.add(statistics);
  }
  expect(total.outbreaks).toBeGreaterThan(SEEDS);
}, 600_000);
