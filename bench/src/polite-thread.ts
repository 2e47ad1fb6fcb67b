/** A client that makes one small put at a time, in a thread of its own so that the load generator does not delay it. */
import { setTimeout as delay } from 'node:timers/promises';
import { workerData } from 'node:worker_threads';
import { PutRequest, kvService } from '@kv/proto';
import { serveRequests } from '@kv/threads/worker';
import { RpcClient } from './rpc-client.js';

export interface PoliteTask {
  readonly url: string;
  readonly durationMs: number;
}

/** `connect` makes a first put that is not measured. `measure` replies with the latencies of the puts that follow, in milliseconds. */
export type PoliteRequest = 'connect' | 'measure';

const PAUSE_MS = 5;

const { url, durationMs } = workerData as PoliteTask;
const client = new RpcClient(url);
const request = PutRequest.create({ key: Buffer.from('/polite'), value: Buffer.alloc(256) });

async function measure(): Promise<Float64Array> {
  const latenciesMs: number[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    const startedMs = performance.now();
    await client.unaryBytes(kvService.put, request);
    latenciesMs.push(performance.now() - startedMs);
    await delay(PAUSE_MS);
  }
  client.close();
  return Float64Array.from(latenciesMs);
}

serveRequests(async (step: PoliteRequest): Promise<Float64Array> => {
  if (step === 'measure') return measure();
  await client.unaryBytes(kvService.put, request);
  return new Float64Array(0);
});
