/**
 * Goal: applications built on the client library survive outages, paused processes and certificate renewals without a
 * restart. Method: real processes behind proxies. For a run of ten minutes:
 * `KV_EFFORT=10 KV_SEED=7 npm test -- tests/outages`.
 */
import { isLong, runSeed, scaled } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { Random } from '../chaos/random.js';
import { outlive } from './campaign.js';

/** Except in a long run, a fixed seed chooses three faults: an outage, a long pause of a process, and a certificate renewal. */
const seed = isLong ? runSeed : 2;
const seconds = scaled(60);

test(
  'locks, elections, caches, services, queues and topics of other processes work after outages',
  { timeout: seconds * 1_000 + 240_000 },
  async () => {
    console.log(`outages: seed ${seed}`);
    const faultCount = isLong ? Infinity : 3;
    const ttlSeconds = isLong ? 5 : 2;
    const random = new Random(seed);
    const campaign = { seconds, faultCount, ttlSeconds, random, tell: console.log };
    expect(await outlive(campaign)).toEqual([]);
  },
);
