/** Measures a follower of one etcd member, under the traffic of Kubernetes with real objects. */
import { setTimeout as delay } from 'node:timers/promises';
import { kvService, PutRequest, WatchRequest, watchService } from '@kv/proto';
import { ControlPlane } from '../kubernetes/control-plane.js';
import type { Acknowledged } from '../kubernetes/ledger.js';
import { processorMicros, startMeasured } from '../measured-member.js';
import { RpcClient } from '../rpc-client.js';
import { median, quantile } from '../statistics.js';
import { Pair, until, withClient, type Figure, type Plan } from './pair.js';

const MARKER_EVERY_MS = 20;
const MARKER = Buffer.from('marker');
const MARKER_WRITE: Acknowledged = {
  resource: undefined,
  key: 'marker',
  isDelete: false,
  valueBytes: 0,
  valueCrc: 0,
  lease: 0n,
};

const watchOf = (key: Uint8Array, rangeEnd?: Uint8Array): WatchRequest =>
  WatchRequest.create({
    requestUnion: { $case: 'createRequest', value: { key, ...(rangeEnd && { rangeEnd }) } },
  });

async function underTraffic(
  plan: Plan,
  measure: (pair: Pair, plane: ControlPlane) => Promise<readonly Figure[]>,
): Promise<readonly Figure[]> {
  await using pair = await Pair.create(plan);
  await startMeasured(pair.source);
  using plane = new ControlPlane({
    urls: [pair.source.clientUrl],
    revision: 1,
    pods: plan.pods,
    values: 'real',
    seed: 1,
  });
  await plane.populate();
  const figures = await measure(pair, plane);
  await pair.assertEqual();
  return figures;
}

/** Compares the source's CPU time with nothing attached, with one more watcher of all keys, and with the follower. Then it measures the lag. */
export const measureCost = (plan: Plan): Promise<readonly Figure[]> =>
  underTraffic(plan, async (pair, plane) => {
    const { rounds, perSecond, seconds, say } = plan;
    const { source, follower } = pair;
    const write = (): Promise<unknown> =>
      plane.writeSteadily(perSecond, () => delay(seconds * 1000));
    const millicores = async (): Promise<number> => {
      await plane.awaitExpiry();
      const [micros, startedMs] = [processorMicros(source), performance.now()];
      await write();
      const used = (processorMicros(source) - micros) / (performance.now() - startedMs);
      await plane.check();
      return used;
    };
    const runs: Record<'alone' | 'watched' | 'followed', number>[] = [];
    for (let round = 1; round <= rounds; round++) {
      const alone = await millicores();
      const watched = await withClient(pair.source.clientUrl, (watcher) => {
        const all = Uint8Array.of(0);
        const { path, request } = watchService.watch;
        watcher.open(path, () => undefined).send(request.encode(watchOf(all, all)));
        return millicores();
      });
      await startMeasured(follower);
      await pair.caughtUp();
      const followed = await millicores();
      if (round < rounds) await follower.stop();
      runs.push({ alone, watched, followed });
      const used = [alone, watched, followed].map(Math.round).join(', ');
      say(`round ${round}: ${used} millicores alone, with a watcher, and with the follower`);
    }
    const lags = await lagsDuring(pair, plane, write);
    const of = (name: keyof (typeof runs)[number]): number => median(runs.map((run) => run[name]));
    return [
      [`source's millicores at ${perSecond} writes/s`, of('alone')],
      ['with one more watcher of all keys', of('watched')],
      ['with the follower', of('followed')],
      ['follower beyond the watcher, %', 100 * (of('followed') / of('watched') - 1)],
      ['lag p50, ms', quantile(lags, 0.5)],
      ['lag p99, ms', quantile(lags, 0.99)],
    ];
  });

/** Writes as fast as the source accepts. A follower that cannot keep up would have a lag that grows until the end. */
export const measureSaturation = (plan: Plan): Promise<readonly Figure[]> =>
  underTraffic(plan, async (pair, plane) => {
    const { source, follower } = pair;
    await startMeasured(follower);
    await pair.caughtUp();
    const before = [processorMicros(source), processorMicros(follower)] as const;
    let writingMs = 0;
    let catchingUpMs = 0;
    const lags = await lagsDuring(pair, plane, async () => {
      const startedMs = performance.now();
      await plane.saturate(plan.writes);
      writingMs = performance.now() - startedMs;
      await pair.caughtUp();
      catchingUpMs = performance.now() - startedMs - writingMs;
    });
    const perWrite = (micros: number): number => micros / plan.writes;
    const figures: Figure[] = [
      ['writes/s at saturation', plan.writes / (writingMs / 1000)],
      ['lag p50 at saturation, ms', quantile(lags, 0.5)],
      ['longest lag at saturation, ms', quantile(lags, 1)],
      ['time to catch up after the last write, ms', catchingUpMs],
      ["source's CPU time per write, µs", perWrite(processorMicros(source) - before[0])],
      ["follower's CPU time per write, µs", perWrite(processorMicros(follower) - before[1])],
    ];
    await plane.check();
    return figures;
  });

/** Returns the sorted lags while `work` runs. A lag is the time from the source's acknowledgement of a put until a watcher of the follower has its event. */
async function lagsDuring(
  pair: Pair,
  { ledger }: ControlPlane,
  work: () => Promise<unknown>,
): Promise<Float64Array> {
  const [source, follower] = [
    new RpcClient(pair.source.clientUrl),
    new RpcClient(pair.follower.clientUrl),
  ];
  const arrivedMs = new Map<bigint, number>();
  const acknowledgedMs = new Map<bigint, number>();
  const working = new AbortController();
  const putMarkers = async (): Promise<void> => {
    while (!working.signal.aborted) {
      const { latest } = ledger;
      const { header } = await source.unary(kvService.put, PutRequest.create({ key: MARKER }));
      ledger.acknowledge(MARKER_WRITE, Number(header?.revision), latest);
      acknowledgedMs.set(header?.revision ?? 0n, performance.now());
      await delay(MARKER_EVERY_MS);
    }
  };
  try {
    await new Promise<void>((created) => {
      const watch = follower.bidi(watchService.watch, ({ events }) => {
        created();
        for (const { kv } of events) arrivedMs.set(kv?.modRevision ?? 0n, performance.now());
      });
      watch.send(watchOf(MARKER));
    });
    await Promise.all([
      putMarkers(),
      work().finally(() => {
        working.abort();
      }),
    ]);
    await until('a marker has not arrived', () =>
      Promise.resolve(arrivedMs.size >= acknowledgedMs.size),
    );
  } finally {
    source.close();
    follower.close();
  }
  return Float64Array.from(acknowledgedMs, ([revision, atMs]) =>
    Math.max(0, (arrivedMs.get(revision) ?? NaN) - atMs),
  ).sort();
}
