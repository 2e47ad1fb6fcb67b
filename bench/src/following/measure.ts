/** Measures a follower of one etcd member, under the traffic of Kubernetes with real objects. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { kvService, PutRequest, RangeRequest, WatchRequest, watchService } from '@kv/proto';
import { followService, type FollowStatusResponse } from '@kv/proto/follow';
import { ControlPlane } from '../kubernetes/control-plane.js';
import type { Acknowledged } from '../kubernetes/ledger.js';
import { MemberProcess } from '../member-process.js';
import { RpcClient } from '../rpc-client.js';
import { median, quantile } from '../statistics.js';

export interface Plan {
  readonly etcd: string;
  readonly ours: string;
  readonly followerFlags: readonly string[];
  readonly directory: string;
  readonly firstPort: number;
  readonly pods: number;
  readonly perSecond: number;
  readonly seconds: number;
  readonly rounds: number;
  /** The number of revisions that are written at saturation, and that the follower keeps. */
  readonly revisions: number;
  readonly say: (line: string) => void;
}

export type Figure = readonly [name: string, value: number];

const MIB = 1024 * 1024;
const MILLION = 1_000_000;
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
/** At saturation, the source is compacted after this many writes. */
const BURST = 50_000;
const PATIENCE_MS = 600_000;

const watchOf = (key: Uint8Array, rangeEnd?: Uint8Array): WatchRequest =>
  WatchRequest.create({
    requestUnion: { $case: 'createRequest', value: { key, ...(rangeEnd && { rangeEnd }) } },
  });

class Measurement {
  readonly #plan: Plan;
  readonly #source: MemberProcess;
  readonly #follower: MemberProcess;
  readonly #sourceUrl: string;
  readonly #followerUrl: string;

  constructor(plan: Plan) {
    const url = (n: number): string => `http://127.0.0.1:${plan.firstPort + n}`;
    this.#plan = plan;
    this.#sourceUrl = url(0);
    this.#followerUrl = url(2);
    this.#source = new MemberProcess({
      name: 'source',
      executable: plan.etcd,
      dataDir: join(plan.directory, 'source'),
      clientUrl: url(0),
      peerUrl: url(1),
      initialCluster: `source=${url(1)}`,
    });
    this.#follower = new MemberProcess({
      name: 'follower',
      executable: plan.ours,
      dataDir: join(plan.directory, 'follower'),
      clientUrl: url(2),
      peerUrl: url(3),
      initialCluster: '',
      flags: [`--follow=${url(0)}`, '--quota-backend-bytes=-1', ...plan.followerFlags],
    });
  }

  async run(): Promise<readonly Figure[]> {
    try {
      await this.#source.start();
      const { pods } = this.#plan;
      using plane = new ControlPlane({
        urls: [this.#sourceUrl],
        revision: 1,
        pods,
        values: 'real',
        seed: 1,
      });
      await plane.populate();
      return [...(await this.#sourceCost(plane)), ...(await this.#saturation(plane))];
    } finally {
      await Promise.all([this.#follower.stop('SIGKILL'), this.#source.stop('SIGKILL')]);
    }
  }

  /** Compares the source's CPU time with nothing attached, with one more watcher of all keys, and with the follower. */
  async #sourceCost(plane: ControlPlane): Promise<readonly Figure[]> {
    const { rounds, perSecond, seconds, say } = this.#plan;
    const cores = { alone: [] as number[], watcher: [] as number[], follower: [] as number[] };
    const steady = async (into: number[]): Promise<void> => {
      await plane.awaitExpiry();
      const [micros, startedMs] = [this.#source.processorMicros(), performance.now()];
      await plane.writeSteadily(perSecond, () => delay(seconds * 1000));
      into.push((this.#source.processorMicros() - micros) / (performance.now() - startedMs));
      await plane.check();
    };
    for (let round = 1; round <= rounds; round++) {
      await steady(cores.alone);
      const watcher = new RpcClient(this.#sourceUrl);
      const all = Uint8Array.of(0);
      watcher
        .open(watchService.watch.path, () => undefined)
        .send(watchService.watch.request.encode(watchOf(all, all)));
      await steady(cores.watcher);
      watcher.close();
      await this.#follower.start();
      await this.#caughtUp();
      await steady(cores.follower);
      await this.#follower.stop();
      say(
        `round ${round}: ${Object.entries(cores)
          .map(([name, each]) => `${name} ${Math.round(each.at(-1) ?? 0)}`)
          .join(', ')} millicores`,
      );
    }
    await this.#follower.start();
    await this.#caughtUp();
    const lags = await this.#lags(plane);
    const [alone, watcher, follower] = [
      median(cores.alone),
      median(cores.watcher),
      median(cores.follower),
    ];
    return [
      [`source's millicores at ${perSecond} writes/s`, alone],
      ['with one more watcher of all keys', watcher],
      ['with the follower', follower],
      ['follower beyond the watcher, %', 100 * (follower / watcher - 1)],
      ['lag p50, ms', quantile(lags, 0.5)],
      ['lag p99, ms', quantile(lags, 0.99)],
    ];
  }

  /** The lag is the time from the source's acknowledgement of a put until a watcher of the follower has its event. */
  async #lags(plane: ControlPlane): Promise<Float64Array> {
    const { perSecond, seconds } = this.#plan;
    const [source, follower] = [new RpcClient(this.#sourceUrl), new RpcClient(this.#followerUrl)];
    const arrivedMs = new Map<bigint, number>();
    const acknowledgedMs = new Map<bigint, number>();
    try {
      await new Promise<void>((created) => {
        const watch = follower.bidi(watchService.watch, ({ events }) => {
          created();
          for (const { kv } of events) arrivedMs.set(kv?.modRevision ?? 0n, performance.now());
        });
        watch.send(watchOf(MARKER));
      });
      await plane.writeSteadily(perSecond, async () => {
        for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs;) {
          const { latest } = plane.ledger;
          const { header } = await source.unary(kvService.put, PutRequest.create({ key: MARKER }));
          plane.ledger.acknowledge(MARKER_WRITE, Number(header?.revision), latest);
          acknowledgedMs.set(header?.revision ?? 0n, performance.now());
          await delay(MARKER_EVERY_MS);
        }
      });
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

  async #saturation(plane: ControlPlane): Promise<readonly Figure[]> {
    const { revisions, say } = this.#plan;
    const follower = this.#follower;
    const restart = async (signal: 'SIGTERM' | 'SIGKILL'): Promise<number> => {
      await follower.stop(signal);
      const startedMs = performance.now();
      await follower.start();
      return (performance.now() - startedMs) / 1000;
    };
    const sizes = async () => {
      const restartSeconds = await restart('SIGTERM');
      const revision = Number((await this.#caughtUp()).header?.revision);
      return {
        revision,
        restartSeconds,
        disk: follower.storeBytes(),
        memory: follower.residentBytes(),
      };
    };
    const before = await sizes();
    let writingMs = 0;
    let behindMsMax = 0;
    for (let written = 0; written < revisions; written += BURST) {
      const startedMs = performance.now();
      await plane.saturate(Math.min(BURST, revisions - written));
      const endedMs = performance.now();
      await this.#caughtUp();
      writingMs += endedMs - startedMs;
      behindMsMax = Math.max(behindMsMax, performance.now() - endedMs);
      await plane.compact(await plane.check());
      say(
        `${Math.min(written + BURST, revisions)} revisions, ${Math.round(follower.residentBytes() / MIB)} MiB resident`,
      );
    }
    await plane.awaitExpiry();
    const status = await this.#caughtUp();
    const runningBytes = follower.residentBytes();
    const { difference } = await this.#call((client) => client.unary(followService.compare, {}));
    if (difference !== undefined || status.differences.length + status.keptFiles.length > 0) {
      throw new Error(
        `the follower differs or needed a new store: ${difference?.text ?? status.problem}`,
      );
    }
    const crashSeconds = await restart('SIGKILL');
    const after = await sizes();
    const millions = (after.revision - before.revision) / MILLION;
    return [
      ['writes/s at saturation', revisions / (writingMs / 1000)],
      ['longest time to catch up after a burst, ms', behindMsMax],
      ['longest lag that the follower measured, ms', Number(status.lagMaxMs)],
      ['revisions kept', after.revision - Number(status.oldestRevision)],
      ['disk per million revisions, MiB', (after.disk - before.disk) / MIB / millions],
      [
        'memory per million revisions after a restart, MiB',
        (after.memory - before.memory) / MIB / millions,
      ],
      [
        'restart per million revisions, s',
        (after.restartSeconds - before.restartSeconds) / millions,
      ],
      ['memory at the end of the writes, MiB', runningBytes / MIB],
      ['restart after a stop, s', after.restartSeconds],
      ['restart after a kill, s', crashSeconds],
    ];
  }

  /** Waits until the follower has the revision that the source has now. */
  async #caughtUp(): Promise<FollowStatusResponse> {
    const read = RangeRequest.create({ key: MARKER });
    const { header } = await this.#call(
      (client) => client.unary(kvService.range, read),
      this.#sourceUrl,
    );
    return this.#call(async (client) => {
      const status = (): Promise<FollowStatusResponse> => client.unary(followService.status, {});
      await until('the follower has not caught up', async () => {
        const found = await status();
        return (
          found.state === 'following' && (found.header?.revision ?? 0n) >= (header?.revision ?? 0n)
        );
      });
      return status();
    });
  }

  async #call<T>(use: (client: RpcClient) => Promise<T>, url = this.#followerUrl): Promise<T> {
    const client = new RpcClient(url);
    try {
      return await use(client);
    } finally {
      client.close();
    }
  }
}

async function until(problem: string, holds: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`${problem} within ${PATIENCE_MS / 1000} s`);
    await delay(10);
  }
}

export const measureFollowing = (plan: Plan): Promise<readonly Figure[]> =>
  new Measurement(plan).run();
