/** Goal: no accepted job vanishes or is left waiting, also during an upgrade from the previous release. Method: the seeded search of `jobs.ts`. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Client } from '@kv/client';
import { need, needs, releaseFolder } from '@kv/harness';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { afterAll, describe, expect, test } from 'vitest';
import { createTestCluster } from '../../dist/index.js';
import { clusterOptionsOf, searchJobs } from './jobs.ts';

function releasedClient(): typeof Client {
  const entry = join(releaseFolder(), 'packages/client/dist/index.js');
  return (createRequire(import.meta.url)(entry) as { Client: typeof Client }).Client;
}

let acceptedCount = 0;
// A single seed may lose the response to every `add`.
afterAll(() => {
  expect(acceptedCount).toBeGreaterThan(0);
});

async function search(seed: number, released?: typeof Client): Promise<void> {
  await using cluster = await createTestCluster(clusterOptionsOf(seed));
  const result = await searchJobs(cluster, seed, released);
  expect(result.violations).toEqual([]);
  acceptedCount += result.acceptedCount;
}

const seeds = fixedThenNewSeeds(20, 20);

test.each(seeds)('no job vanishes in seed %d', (seed) => search(seed));

describe('beside a client of the previous release', needs(need.release()), () => {
  test.each(seeds)('no job vanishes in seed %d', (seed) => search(seed, releasedClient()));
});
