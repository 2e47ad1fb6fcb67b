/**
 * What a polite client gets beside a heavy one, and what the heavy one loses by it. Both clients do as little as they can: they share the
 * cores with the server, and the time that a thread waits for a core would count as the server's latency.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { RequestThread } from '@kv/threads';
import { PutRequest, RangeRequest, kvService } from '@kv/proto';
import type { Comparison } from '../comparison.js';
import { VALUE_BYTES } from '../generators.js';
import { LoadConnection, type LoadConnectionOptions } from '../load-connection.js';
import { fillByTxns, keyOf } from '../loader.js';
import { compact } from '../maintenance.js';
import type { PoliteRequest, PoliteTask } from '../polite-thread.js';
import { inTurn, type Setting } from '../rounds.js';
import { framed } from '../rpc-client.js';
import type { Side } from '../side.js';
import { quantile } from '../statistics.js';

const KEYS = 100_000;
const PUTS_IN_FLIGHT = 5000;
/** A p99 needs some hundreds of requests, so a round is this many times as long as those of other suites. */
const ROUND_FACTOR = 4;
const WARM_UP_MS = 1000;

interface HeavyClient {
  readonly name: string;
  /** Makes requests until the signal is aborted, and calls `done` after each. */
  run(side: Side, signal: AbortSignal, done: () => void): Promise<void>;
}

/** Keeps `streams` calls in flight until the signal is aborted. */
async function load(
  { endpoint }: Side,
  signal: AbortSignal,
  options: Pick<LoadConnectionOptions, 'path' | 'streams' | 'nextBody' | 'onAnswer'>,
): Promise<void> {
  const [host = '', port] = endpoint.split(':');
  const nextBody = (): Uint8Array | undefined => (signal.aborted ? undefined : options.nextBody());
  const connection = new LoadConnection({ ...options, host, port: Number(port), nextBody });
  await connection.done.finally(() => {
    connection.close();
  });
}

const HEAVY_CLIENTS: readonly HeavyClient[] = [
  {
    name: `ranges of ${KEYS.toLocaleString('en-US')} keys in a loop`,
    run: async (side, signal, done) => {
      const { path, request } = kvService.range;
      const range = RangeRequest.create({ key: keyOf(0), rangeEnd: keyOf(KEYS) });
      const body = framed(request.encode(range));
      let leastBytes = Infinity;
      const onAnswer = (_latencyMs: number, bytes: number): void => {
        leastBytes = Math.min(leastBytes, bytes);
        done();
      };
      await load(side, signal, { path, streams: 1, nextBody: () => body, onAnswer });
      if (leastBytes < KEYS * VALUE_BYTES) {
        throw new Error(`a range has only ${String(leastBytes)} bytes`);
      }
    },
  },
  {
    name: `${PUTS_IN_FLIGHT.toLocaleString('en-US')} puts in flight`,
    run: (side, signal, done) => {
      const { path, request } = kvService.put;
      const value = Buffer.alloc(VALUE_BYTES);
      let count = 0;
      const nextBody = (): Uint8Array =>
        framed(request.encode(PutRequest.create({ key: keyOf(count++ % KEYS), value })));
      return load(side, signal, { path, streams: PUTS_IN_FLIGHT, nextBody, onAnswer: done });
    },
  },
];

interface Result {
  readonly politeP99Ms: number;
  readonly alonePerSecond: number;
  readonly besidePerSecond: number;
}

/** The heavy client runs throughout: first alone, then beside the polite one. */
async function measure(side: Side, heavy: HeavyClient, durationMs: number): Promise<Result> {
  const stop = new AbortController();
  const finishedMs: number[] = [];
  const perSecondSince = (first: number): number =>
    (1000 * (finishedMs.length - 1 - first)) /
    ((finishedMs.at(-1) ?? 0) - (finishedMs[first] ?? 0));
  const observe = async (): Promise<Result> => {
    await delay(WARM_UP_MS);
    const firstAlone = finishedMs.length;
    await delay(durationMs);
    const alonePerSecond = perSecondSince(firstAlone);
    const workerData: PoliteTask = { url: side.url, durationMs };
    const polite = new RequestThread<PoliteRequest, Float64Array>({
      module: new URL('../polite-thread.js', import.meta.url),
      name: 'the polite client',
      workerData,
    });
    await polite.request('connect');
    const firstBeside = finishedMs.length;
    const latenciesMs = await polite.request('measure');
    const besidePerSecond = perSecondSince(firstBeside);
    await polite.terminate();
    return { politeP99Ms: quantile(latenciesMs, 0.99), alonePerSecond, besidePerSecond };
  };
  const [result] = await Promise.all([
    observe().finally(() => {
      stop.abort();
    }),
    heavy.run(side, stop.signal, () => finishedMs.push(performance.now())),
  ]);
  await compact(side);
  return result;
}

/** Both sides run and are empty. */
export async function compareFairness(setting: Setting): Promise<Comparison[]> {
  const { ours, theirs, rounds, seconds, say } = setting;
  for (const side of [ours, theirs]) await fillByTxns(side, 0, KEYS);
  const rows: Comparison[] = [];
  for (const heavy of HEAVY_CLIENTS) {
    const results = new Map<Side, Result[]>([ours, theirs].map((side) => [side, []]));
    for (let round = 0; round < rounds; round += 1) {
      for (const side of inTurn(setting, round)) {
        const result = await measure(side, heavy, 1000 * ROUND_FACTOR * seconds);
        results.get(side)?.push(result);
        const who = side === ours ? 'ours' : 'etcd';
        say(`p99 beside ${heavy.name}, ${who}: ${result.politeP99Ms.toFixed(1)} ms`);
      }
    }
    const row = (name: string, unit: string, valueOf: (result: Result) => number): Comparison => ({
      section: 'a polite client beside a heavy one',
      name: `${heavy.name}: ${name}`,
      unit,
      better: unit === 'ms' ? 'less' : 'more',
      ours: { values: (results.get(ours) ?? []).map(valueOf) },
      theirs: { values: (results.get(theirs) ?? []).map(valueOf) },
    });
    rows.push(
      row("the polite client's p99", 'ms', (result) => result.politeP99Ms),
      row('the heavy client alone', 'requests/s', (result) => result.alonePerSecond),
      row(
        'what it keeps of that',
        '%',
        (result) => (100 * result.besidePerSecond) / result.alonePerSecond,
      ),
    );
  }
  return rows;
}
