/**
 * Goal: with `--autopilot`, a real member is a healthy voter again after each kind of accident, and no acknowledged write is lost.
 * Method: three daemons under load, and one accident after the other. `at-scale.release.test.ts` does the same on each engine with 100,000 keys.
 * Promise: repaired
 */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { flipInStore, wipeWhileRunning } from './accidents.js';
import { countLogged, Load, openRepairing, survive } from './loaded-cluster.js';

it('repairs a wiped leader, and then its damaged store', { timeout: 400_000 }, async () => {
  const cluster = await openRepairing();
  const load = await Load.start(cluster, 2000);
  const victim = await cluster.leader();
  await survive(cluster, victim, wipeWhileRunning);
  await survive(cluster, victim, flipInStore);
  await load.expectNothingLost();
  expect(readdirSync(join(victim.dataDir, 'member', 'set-aside'))).toHaveLength(1);
});

it(
  'says why a damaged store without cluster.json needs a new ID',
  { timeout: 400_000 },
  async () => {
    const cluster = await openRepairing();
    const load = await Load.start(cluster, 2000);
    await survive(cluster, await cluster.leader(), {
      name: 'a damaged store and a lost cluster.json',
      keepsId: false,
      async happen(victim) {
        await victim.stop();
        // A member that can still open its store would write the file again.
        writeFileSync(join(victim.dataDir, 'member', 'snap', 'db'), Buffer.alloc(8192, 'x'));
        rmSync(join(victim.dataDir, 'member', 'cluster.json'));
      },
    });
    const warning =
      'autopilot cannot keep the log and the ID, because cluster.json does not name this member';
    expect(countLogged(cluster, warning)).toBe(1);
    await load.expectNothingLost();
  },
);
