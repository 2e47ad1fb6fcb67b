/** Puts values that are much larger than keys, and that do not compress: a key of its own for each. */
import { randomBytes } from 'node:crypto';
import { PutRequest, kvService } from '@kv/proto';
import type { Sample } from './comparison.js';
import { keyOf } from './loader.js';
import { RpcClient } from './rpc-client.js';
import type { Side } from './side.js';
import { quantile } from './statistics.js';

export const LARGE_VALUE_BYTES = 100_000;
const CONNECTIONS = 8;
const ATTEMPTS_MAX = 20;
const POOL_BYTES = 16 * 1024 * 1024;

/** A member that was held up for seconds gives a put up; a client repeats it, and its time counts from the first attempt. */
async function putOnce(client: RpcClient, request: PutRequest): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await client.unary(kvService.put, request);
      return;
    } catch (error) {
      const isGivenUp = error instanceof Error && error.message.includes('request timed out');
      if (!isGivenUp || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Puts `count` values, one at a time on each of eight connections. */
export async function loadLarge(side: Side, count: number): Promise<Sample> {
  const pool = randomBytes(POOL_BYTES);
  const latenciesMs: number[] = [];
  const startedMs = performance.now();
  let begun = 0;
  const work = async (): Promise<void> => {
    const client = new RpcClient(side.url);
    try {
      while (begun < count) {
        const number = begun++;
        const at = (number * 65_537) % (POOL_BYTES - LARGE_VALUE_BYTES);
        const value = pool.subarray(at, at + LARGE_VALUE_BYTES);
        const putMs = performance.now();
        await putOnce(client, PutRequest.create({ key: keyOf(number), value }));
        latenciesMs.push(performance.now() - putMs);
      }
    } finally {
      client.close();
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, work));
  const perSecond = (latenciesMs.length / (performance.now() - startedMs)) * 1000;
  const sorted = Float64Array.from(latenciesMs);
  return {
    perSecond,
    p50Ms: quantile(sorted, 0.5),
    p99Ms: quantile(sorted, 0.99),
  };
}
