/** Requests that are more than one small key: transactions, ranges, large values, deadlines. Needs h2load. */
import { PutRequest, RangeRequest, TxnRequest, kvService } from '@kv/proto';
import { readsByH2load, VALUE_BYTES, writesByH2load } from '../generators.js';
import { sampleOf } from '../h2load.js';
import { fillByTxns, keyOf, readWithDeadlines } from '../loader.js';
import type { Workload } from '../rounds.js';
import { shapeName } from '../shape.js';
import type { Shape } from '../shape.js';

const COMMON = { section: 'larger requests', unit: 'requests/s', guessPerSecond: 500 };
const TEN = { connections: 10, streams: 1 };
const HUNDRED = { connections: 10, streams: 10 };
const RANGE_KEYS = 1000;

function writes(name: string, shape: Shape, path: string, message: Uint8Array): Workload {
  return {
    ...COMMON,
    name: `${name} ${shapeName(shape)}`,
    run: async (side, requests) =>
      sampleOf(await writesByH2load({ side, path, message, shape, requests })),
  };
}

function transactions(length: number): Workload {
  const value = Buffer.alloc(VALUE_BYTES, 'v');
  const success = Array.from({ length }, (_, n) => ({
    request: { $case: 'requestPut' as const, value: { key: keyOf(n), value } },
  }));
  const { path, request } = kvService.txn;
  return writes(
    `txn of ${String(length)} puts`,
    HUNDRED,
    path,
    request.encode(TxnRequest.create({ success })),
  );
}

const ranges: Workload = {
  ...COMMON,
  name: `range of 1,000 keys ${shapeName(TEN)}`,
  run: async (side, requests) => {
    await fillByTxns(side, 0, RANGE_KEYS);
    const range = RangeRequest.create({ key: keyOf(0), rangeEnd: keyOf(RANGE_KEYS) });
    return sampleOf(await readsByH2load({ side, shape: TEN, requests }, range, RANGE_KEYS));
  },
};

const withDeadlines: Workload = {
  ...COMMON,
  name: `get with a deadline ${shapeName(HUNDRED)}`,
  run: async (side, requests) => {
    await fillByTxns(side, 0, 1);
    return { ...(await readWithDeadlines(side, requests, HUNDRED)), operations: requests };
  },
};

export function requestWorkloads(): Workload[] {
  const { path, request } = kvService.put;
  const large = request.encode(
    PutRequest.create({ key: keyOf(0), value: Buffer.alloc(100_000, 'v') }),
  );
  const largePuts = writes('put of 100 kB', TEN, path, large);
  return [withDeadlines, transactions(4), transactions(10), ranges, largePuts];
}
