/** The short form of `failed-reads.release.test.ts`. */
import { engineNames } from '@kv/engine';
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { misjudgedReads } from './testing/read-faults.js';

const ROUNDS = { start: 6, scrub: 3, request: 2, write: 1, snapshot: 1 };

it.for(engineNames)(
  'condemns no store on %s',
  { ...needs(need.linux(), need.programs('cc')), timeout: 120_000 },
  async (engine) => {
    expect(await misjudgedReads(engine, ROUNDS)).toEqual([]);
  },
);
