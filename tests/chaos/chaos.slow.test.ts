/**
 * Kills, pauses and partitions real processes under load, and then checks the recorded history against the guarantees.
 * For a longer run with another seed: `KV_EFFORT=50 KV_SEED=7 npm test -- tests/chaos`.
 * Promises: linearizable, consistent
 */
import { Cluster } from '@kv/harness';
import { runSeed, scaled } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { violationsOf } from './check.js';
import { settle } from './faults.js';
import { countsOf, History } from './history.js';
import { leasesExpire, runUnderFaults } from './load.js';
import { Random } from './random.js';
import { Truth } from './truth.js';
import { startWatcher } from './watchers.js';

const seconds = scaled(12);

test.each([
  [3, ['sqlite', 'rocksdb', 'leveldb']],
  [5, ['leveldb', 'sqlite', 'rocksdb']],
] as const)(
  '%i processes on %s keep every promise under kills, pauses, partitions and power cuts',
  { timeout: seconds * 1000 + 330_000 },
  async (size, engines) => {
    console.log(`chaos: ${size} members, ${seconds} s, seed ${runSeed}`);
    const random = new Random(runSeed * 1000 + size);
    const history = new History();
    const members = Array.from({ length: size }, (_, n) => ({
      args: [`--storage-engine=${engines[n % engines.length] ?? ''}`],
    }));
    await using cluster = await Cluster.start({ members, hasNetworkFaults: true, warmsUp: true });
    const endpoints = cluster.members.map(({ endpoint }) => endpoint);
    await using first = await startWatcher('first', endpoints, history);
    await using second = await startWatcher('second', endpoints.toReversed(), history);
    // A run in which hardly any request succeeded would prove nothing.
    const isEnough = (): boolean => {
      const { written, read } = countsOf(history);
      return written > seconds && read > seconds;
    };
    const faults = await runUnderFaults(cluster, history, random, seconds * 1000, isEnough);

    await settle(cluster);
    await leasesExpire(endpoints, history);
    const revision = await settle(cluster);
    await Promise.all([first.sees(revision), second.sees(revision)]);
    await using late = await startWatcher('late', endpoints, history);
    await late.sees(revision);

    const truth = new Truth(history.watchers.get('late') ?? []);
    const counts = countsOf(history);
    console.log(JSON.stringify({ faults: Object.fromEntries(faults), ...counts, revision }));
    expect(truth.lastRevision).toBe(revision);
    expect(violationsOf(history, truth)).toEqual([]);
    expect(isEnough()).toBe(true);
  },
);
