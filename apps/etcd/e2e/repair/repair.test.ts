/**
 * Goal: with `--autopilot`, a real member is a healthy voter again after each kind of accident, and no acknowledged write is lost.
 * Method: three daemons under load, and one accident after the other. `at-scale.test.ts` does the same on each engine with 100,000 keys.
 * Promise: repaired
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { flipInStore, wipeWhileRunning } from './accidents.js';
import { Load, openRepairing, survive } from './loaded-cluster.js';

it('repairs a wiped leader, and then its damaged store', { timeout: 400_000 }, async () => {
  const cluster = await openRepairing();
  const load = await Load.start(cluster, 2000);
  const victim = await cluster.leader();
  await survive(cluster, victim, wipeWhileRunning);
  await survive(cluster, victim, flipInStore);
  await load.expectNothingLost();
  expect(readdirSync(join(victim.dataDir, 'member', 'set-aside'))).toHaveLength(1);
});
