/**
 * Goal: a read that returns EIO, once or from then on, is never reported as damage and loses no data. Method: a preload fails seeded reads
 * of real stores during each operation, and the store is verified afterwards.
 */
import { engineNames } from '@kv/engine';
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { misjudgedReads } from './testing/read-faults.js';

const ROUNDS = {
  start: 100,
  scrub: 30,
  request: 20,
  write: 10,
  writeInThread: 10,
  snapshot: 30,
  stream: 26,
  backup: 26,
};

it.for(engineNames)(
  'condemns no store on %s',
  { ...needs(need.linux(), need.programs('cc')), timeout: 1_200_000 },
  async (engine) => {
    expect(await misjudgedReads(engine, ROUNDS)).toEqual([]);
  },
);
