/**
 * A long run under faults and continuous compaction. Goal: memory, open files and latency do not grow, and every
 * guarantee holds. It runs for ten minutes, or for as many as `KV_EFFORT` says if that is more.
 */
import { Cluster } from '@kv/harness';
import { effort, runSeed } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { violationsOf } from './check.js';
import { settle } from './faults.js';
import { History } from './history.js';
import { runUnderFaults } from './load.js';
import { Random } from './random.js';
import { Sampler } from './resources.js';
import { Truth } from './truth.js';
import { startWatcher } from './watchers.js';

const minutes = Math.max(10, effort);
const SAMPLE_MS = 5_000;
/**
 * A measurement in the last third of the run may exceed that in the middle third by this factor, which allows for the
 * noise of a shared machine.
 */
const GROWTH_MAX = 1.25;
const DESCRIPTORS_NOISE = 8;
const LATENCY_NOISE_MS = 5;
/**
 * The compaction retention must exceed the lag of the watcher that records the reference list of events. Otherwise
 * events would be compacted before that watcher has received them.
 */
const compaction = ['--auto-compaction-mode=periodic', '--auto-compaction-retention=1m'];

test('nothing grows, and nothing breaks', { timeout: (minutes + 5) * 60_000 }, async () => {
  const random = new Random(runSeed);
  const history = new History();
  await using cluster = await Cluster.start({
    args: ['--storage-engine=sqlite', ...compaction],
    hasNetworkFaults: true,
    warmsUp: true,
  });
  const endpoints = cluster.members.map(({ endpoint }) => endpoint);
  await using watcher = await startWatcher('first', endpoints, history);
  const sampler = new Sampler(cluster, history);
  const sampling = setInterval(() => {
    sampler.take();
  }, SAMPLE_MS);
  const faults = await runUnderFaults(cluster, history, random, minutes * 60_000);
  clearInterval(sampling);
  await watcher.sees(await settle(cluster));

  const resident = sampler.trend('residentMib');
  const descriptors = sampler.trend('descriptors');
  const latency = sampler.trend('medianMs');
  const figures = { resident, descriptors, latency, p99: sampler.trend('p99Ms') };
  const answers = sampler.trend('answers');
  console.log(
    JSON.stringify({
      seed: runSeed,
      minutes,
      faults: Object.fromEntries(faults),
      ...figures,
      answers,
    }),
  );
  const truth = new Truth(history.watchers.get('first') ?? []);
  // Leases may still be running at this point. The chaos test checks that they expire.
  expect(violationsOf(history, truth).filter((text) => !text.includes('never expired'))).toEqual(
    [],
  );
  expect(resident.end).toBeLessThan(resident.middle * GROWTH_MAX);
  expect(descriptors.end).toBeLessThan(descriptors.middle * GROWTH_MAX + DESCRIPTORS_NOISE);
  expect(latency.end).toBeLessThan(latency.middle * GROWTH_MAX + LATENCY_NOISE_MS);
});
