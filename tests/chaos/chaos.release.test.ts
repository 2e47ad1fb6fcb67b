/**
 * Kills, pauses and partitions real processes under load, and then checks the recorded history against the guarantees.
 * For a longer run with another seed: `KV_CHAOS_SECONDS=600 KV_CHAOS_SEED=7 npm test -- etcd e2e/chaos`.
 * Promises: linearizable, consistent
 */
import { expect, test } from 'vitest';
import { ChaosCluster } from './chaos-cluster.js';
import { violationsOf } from './check.js';
import { countsOf, History } from './history.js';
import { leasesExpire, runUnderFaults } from './load.js';
import { Random } from './random.js';
import { Truth } from './truth.js';
import { startWatcher } from './watchers.js';

const seconds = Number(process.env['KV_CHAOS_SECONDS'] ?? '12');
const seed = Number(process.env['KV_CHAOS_SEED'] ?? '1');

test.each([
  [3, ['sqlite', 'rocksdb', 'leveldb']],
  [5, ['leveldb', 'sqlite', 'rocksdb']],
] as const)(
  '%i processes on %s keep every promise under kills, pauses, partitions and power cuts',
  { timeout: seconds * 1000 + 330_000 },
  async (size, engines) => {
    console.log(`chaos: ${size} members, ${seconds} s, seed ${seed}`);
    const random = new Random(seed * 1000 + size);
    const history = new History();
    await using cluster = await ChaosCluster.open({ size, engines });
    const endpoints = cluster.members.map(({ endpoint }) => endpoint);
    await using first = await startWatcher('first', endpoints, history);
    await using second = await startWatcher('second', endpoints.toReversed(), history);
    // A run in which hardly any request succeeded would prove nothing.
    const isEnough = (): boolean => {
      const { written, read } = countsOf(history);
      return written > seconds && read > seconds;
    };
    const faults = await runUnderFaults(cluster, history, random, seconds * 1000, isEnough);

    await cluster.settle();
    await leasesExpire(endpoints, history);
    const revision = await cluster.settle();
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
