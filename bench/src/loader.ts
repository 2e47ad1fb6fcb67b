/** Fills a store with distinct keys: one by one as the load that is measured, or in transactions where only the result matters. */
import { PutRequest, RangeRequest, RequestOp, TxnRequest, kvService } from '@kv/proto';
import type { Sample } from './comparison.js';
import { KEY_BYTES, VALUE_BYTES } from './generators.js';
import { LoadConnection } from './load-connection.js';
import { framed } from './rpc-client.js';
import type { Shape } from './shape.js';
import type { Side } from './side.js';
import { quantile } from './statistics.js';
import { withRevisionCheck } from './verified.js';

/** etcd's default bound is 128 operations. */
const OPERATIONS_PER_TXN = 100;
const TXNS_IN_FLIGHT = 8;

/** The key of a number: as long as every other, in the order of numbers. */
export function keyOf(number: number): Buffer {
  return Buffer.from(`/bench/${String(number).padStart(KEY_BYTES - 7, '0')}`);
}

const value = Buffer.alloc(VALUE_BYTES, 'v');

/** A prime: steps of so many keys visit all of them in an order like that of chance. */
const SCATTERING_STEP = 7_368_787;
const STEADY_IN_FLIGHT_MAX = 200;

export interface LoadSample extends Sample {
  /** The slowest call. */
  readonly maxMs: number;
}

/** Puts keys 0 to `count` - 1, one request each; the revision must rise by `count`. */
export function loadByPuts(side: Side, count: number, shape: Shape): Promise<LoadSample> {
  return withRevisionCheck(
    side,
    () => putAll(side.endpoint, count, shape),
    () => count,
  );
}

function putAll(endpoint: string, count: number, shape: Shape): Promise<LoadSample> {
  const { path, request } = kvService.put;
  const template = framed(request.encode(PutRequest.create({ key: keyOf(0), value })));
  return callEach({ endpoint, path, template, numberOf: (n) => n }, count, shape);
}

/** Overwrites scattered keys below `keys` at a fixed rate, for as long as `work` takes. Resolves with the milliseconds of the slowest put. */
export async function putSteadily(
  side: Side,
  keys: number,
  perSecond: number,
  work: () => Promise<void>,
): Promise<number> {
  const { path, request } = kvService.put;
  const [host = '', port] = side.endpoint.split(':');
  let [begun, slowestMs, isOver] = [0, 0, false];
  const put = async (): Promise<void> => {
    const startedMs = performance.now();
    const connection = new LoadConnection({
      host,
      port: Number(port),
      path,
      streams: STEADY_IN_FLIGHT_MAX,
      isDue: () => isOver || begun * 1000 < (performance.now() - startedMs) * perSecond,
      nextBody: () => {
        if (isOver) return undefined;
        const key = keyOf((begun++ * SCATTERING_STEP) % keys);
        return framed(request.encode(PutRequest.create({ key, value })));
      },
      onAnswer: (latencyMs) => {
        slowestMs = Math.max(slowestMs, latencyMs);
      },
    });
    const pace = setInterval(() => {
      connection.resume();
    }, 1);
    try {
      await Promise.all([connection.done, work().finally(() => (isOver = true))]);
    } finally {
      clearInterval(pace);
      connection.close();
    }
  };
  await withRevisionCheck(side, put, () => begun);
  return slowestMs;
}

/** Reads so many keys below `keys` in an order like that of chance. The member answers from what it has. */
export function readScattered(
  { endpoint }: Side,
  keys: number,
  count: number,
  shape: Shape,
): Promise<Sample> {
  const { path, request } = kvService.range;
  const template = framed(
    request.encode(RangeRequest.create({ key: keyOf(0), serializable: true })),
  );
  const numberOf = (n: number): number => (n * SCATTERING_STEP) % keys;
  return callEach({ endpoint, path, template, numberOf }, count, shape);
}

/** Reads key 0 again and again, linearizably, each time with a deadline. */
export function readWithDeadlines(
  { endpoint }: Side,
  count: number,
  shape: Shape,
): Promise<Sample> {
  const { path, request } = kvService.range;
  const template = framed(request.encode(RangeRequest.create({ key: keyOf(0) })));
  const calls = { endpoint, path, template, numberOf: () => 0, withDeadlines: true };
  return callEach(calls, count, shape);
}

interface Calls {
  readonly endpoint: string;
  readonly path: string;
  /** Framed, with the key of 0, in whose place that of each call is written. */
  readonly template: Buffer;
  /** The key of the nth call. */
  readonly numberOf: (n: number) => number;
  readonly withDeadlines?: boolean;
}

async function callEach(
  { endpoint, path, template, numberOf, withDeadlines = false }: Calls,
  count: number,
  shape: Shape,
): Promise<LoadSample> {
  const [host = '', port] = endpoint.split(':');
  const latenciesMs = new Float64Array(count);
  const keyAt = template.indexOf(keyOf(0));
  let [begun, answered] = [0, 0];
  const nextBody = (): Buffer | undefined => {
    if (begun === count) return undefined;
    const body = Buffer.from(template);
    body.set(keyOf(numberOf(begun)), keyAt);
    begun += 1;
    return body;
  };
  const onAnswer = (latencyMs: number): void => {
    latenciesMs[answered] = latencyMs;
    answered += 1;
  };
  const startedMs = performance.now();
  const { streams } = shape;
  const connections = Array.from(
    { length: shape.connections },
    () =>
      new LoadConnection({
        host,
        port: Number(port),
        path,
        streams,
        nextBody,
        onAnswer,
        withDeadlines,
      }),
  );
  try {
    await Promise.all(connections.map((connection) => connection.done));
  } finally {
    for (const connection of connections) connection.close();
  }
  const perSecond = (answered / (performance.now() - startedMs)) * 1000;
  return {
    perSecond,
    p50Ms: quantile(latenciesMs, 0.5),
    p99Ms: quantile(latenciesMs, 0.99),
    maxMs: quantile(latenciesMs, 1),
  };
}

/** Puts keys `from` to `to` - 1 in transactions of a hundred. */
export async function fillByTxns(side: Side, from: number, to: number): Promise<void> {
  let next = from;
  const work = async (): Promise<void> => {
    while (next < to) {
      const first = next;
      next = Math.min(to, first + OPERATIONS_PER_TXN);
      const success = Array.from({ length: next - first }, (_, i) =>
        RequestOp.create({
          request: {
            $case: 'requestPut',
            value: PutRequest.create({ key: keyOf(first + i), value }),
          },
        }),
      );
      await side.client.unary(kvService.txn, TxnRequest.create({ success }));
    }
  };
  await Promise.all(Array.from({ length: TXNS_IN_FLIGHT }, work));
}
