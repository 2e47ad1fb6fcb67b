/** A client that makes one small put at a time, in a thread of its own so that the load generator does not delay it. */
import { setTimeout as delay } from 'node:timers/promises';
import { workerData } from 'node:worker_threads';
import { PutRequest, kvService } from '@kv/proto';
import { serveRequests } from '@kv/threads/worker';
import { LoadConnection } from './load-connection.js';
import { framed } from './rpc-client.js';

export interface PoliteTask {
  readonly url: string;
  readonly durationMs: number;
}

/** `connect` makes a first put that is not measured. `measure` replies with the latencies of the puts that follow, in milliseconds. */
export type PoliteRequest = 'connect' | 'measure';

const PAUSE_MS = 5;

const { url, durationMs } = workerData as PoliteTask;
const { hostname, port } = new URL(url);
const { path, request } = kvService.put;
const put = PutRequest.create({ key: Buffer.from('/polite'), value: Buffer.alloc(256) });
const body = framed(request.encode(put));

/** Resolves the put that is due or in flight with its latency. */
let answer: ((latencyMs: number) => void) | undefined;
const connection = new LoadConnection({
  host: hostname,
  port: Number(port),
  path,
  streams: 1,
  nextBody: () => body,
  isDue: () => answer !== undefined,
  onAnswer: (latencyMs) => {
    answer?.(latencyMs);
    answer = undefined;
  },
});

function timePut(): Promise<number> {
  return new Promise((resolve) => {
    answer = resolve;
    connection.resume();
  });
}

async function measure(): Promise<Float64Array> {
  const latenciesMs: number[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    latenciesMs.push(await timePut());
    await delay(PAUSE_MS);
  }
  return Float64Array.from(latenciesMs);
}

serveRequests(async (step: PoliteRequest): Promise<Float64Array> => {
  const puts = step === 'measure' ? measure() : timePut().then(() => new Float64Array(0));
  // The connection never runs out of requests, so `done` only reports a failure.
  await Promise.race([puts, connection.done]);
  return puts;
});
