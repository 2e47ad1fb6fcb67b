/**
 * Goal: on each storage engine, a member with 100,000 keys is repaired after each kind of accident, and no acknowledged write is lost.
 * Method: three daemons with default settings under load. The test prints how long each repair took from the member's start.
 */
import { stdout } from 'node:process';
import { it } from 'vitest';
import { ACCIDENTS } from './accidents.js';
import { Load, openRepairing, survive } from './loaded-cluster.js';

it.each(['sqlite', 'rocksdb', 'leveldb'])(
  'repairs members on %s',
  { timeout: 900_000 },
  async (engine) => {
    const cluster = await openRepairing(`--storage-engine=${engine}`);
    const load = await Load.start(cluster, 100_000);
    for (const [n, accident] of ACCIDENTS.entries()) {
      const victim = cluster.member(n % 3);
      const seconds = await survive(cluster, victim, accident);
      stdout.write(
        `${engine}, ${accident.name}: ${seconds.toFixed(1)} s, ${load.acknowledged} keys\n`,
      );
    }
    await load.expectNothingLost();
  },
);
