/**
 * Goal: applications built on the client library survive outages, paused processes and certificate renewals without a
 * restart. Method: real processes behind proxies. For a run of ten minutes:
 * `KV_OUTAGES_SECONDS=600 KV_OUTAGES_SEED=7 npm test -- tests/outages`.
 */
import { expect, test } from 'vitest';
import { Random } from '../chaos/random.js';
import { outlive } from './campaign.js';

/** By default the test runs three faults: an outage, a long pause of a process, and a certificate renewal. */
const { KV_OUTAGES_SECONDS, KV_OUTAGES_SEED = '2' } = process.env;
const isShort = KV_OUTAGES_SECONDS === undefined;
const seconds = Number(KV_OUTAGES_SECONDS ?? '60');
const seed = Number(KV_OUTAGES_SEED);

test(
  'locks, elections, caches, services, queues and topics of other processes work after outages',
  { timeout: seconds * 1_000 + 240_000 },
  async () => {
    console.log(`outages: seed ${seed}`);
    const faultCount = isShort ? 3 : Infinity;
    const ttlSeconds = isShort ? 2 : 5;
    const random = new Random(seed);
    const campaign = { seconds, faultCount, ttlSeconds, random, tell: console.log };
    expect(await outlive(campaign)).toEqual([]);
  },
);
