/** One round of the Kubernetes workload on a new store of one side: load, saturation, a steady rate with a compaction, and lists. */
import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { MemberProcess } from '../member-process.js';
import type { Side } from '../side.js';
import { quantile } from '../statistics.js';
import type { ListForm } from './apiserver.js';
import { ControlPlane } from './control-plane.js';
import type { Timing } from './control-plane.js';
import type { Ledger } from './ledger.js';
import { RESOURCES } from './resources.js';

export interface Plan {
  readonly pods: number;
  /** Both sides make the same number of writes at saturation, so that they have the same history to compact. */
  readonly saturationWrites: number;
  readonly steadyPerSecond: number;
  /** The steady phase is longer if its compaction needs more time. */
  readonly steadySeconds: number;
  /** Release 0.2.0 refuses a response of more than 64 MiB. Without pages of 10,000, their figure is NaN. */
  readonly skipsLargePages?: boolean;
}

interface SaturationFigures {
  readonly writesPerSecond: number;
  readonly saturationMicros: number;
  readonly generatorMicros: number;
  readonly generatorPercent: number;
  readonly writtenPerStored: number;
}

interface SteadyFigures {
  readonly steadyMicros: number;
  readonly steadyP99Ms: number;
  readonly compactionP99Ms: number;
  readonly compactionSeconds: number;
}

interface ListFigures {
  readonly smallPagesSeconds: number;
  readonly largePagesSeconds: number;
  readonly streamSeconds: number;
  readonly listsP99Ms: number;
  readonly listsGeneratorPercent: number;
}

/** Each is that of the member with the most. */
interface SizeFigures {
  readonly storeMiB: number;
  readonly dataDirMiB: number;
  readonly anonymousMiB: number;
  readonly anonymousPeakMiB: number;
  readonly residentMiB: number;
  readonly residentPeakMiB: number;
}

export type Figures = SaturationFigures & SteadyFigures & ListFigures & SizeFigures;

export interface RoundResult {
  readonly figures: Figures;
  readonly checked: Ledger['checked'];
}

const MEBIBYTE = 1024 * 1024;
const WARM_UP_SHARE = 0.25;
/** The compaction begins after this share of the steady phase. */
const COMPACTION_START_SHARE = 0.1;
const MEMORY_SAMPLE_MS = 100;

/** Returns the p99 of the writes that were due or in flight at some time in the interval. */
export function p99Within(timings: readonly Timing[], fromMs: number, toMs: number): number {
  const within = timings.filter(({ dueMs, doneMs }) => dueMs <= toMs && doneMs >= fromMs);
  return quantile(
    Float64Array.from(within, ({ dueMs, doneMs }) => doneMs - dueMs),
    0.99,
  );
}

interface Usage {
  readonly seconds: number;
  readonly serverMicros: number;
  readonly generatorMicros: number;
  /** The generator's share of all cores. */
  readonly generatorPercent: number;
}

async function usageOf(side: Side, work: () => Promise<void>): Promise<Usage> {
  const [serverBefore, generatorBefore] = [side.processorMicros(), process.cpuUsage()];
  const startedMs = performance.now();
  await work();
  const seconds = (performance.now() - startedMs) / 1000;
  const { user, system } = process.cpuUsage(generatorBefore);
  return {
    seconds,
    serverMicros: side.processorMicros() - serverBefore,
    generatorMicros: user + system,
    generatorPercent: (100 * (user + system)) / (seconds * 1e6 * availableParallelism()),
  };
}

async function saturation(side: Side, plane: ControlPlane, plan: Plan): Promise<SaturationFigures> {
  const writes = plan.saturationWrites;
  const diskWrites = (): number =>
    side.members.reduce((sum, member) => sum + member.writtenBytes(), 0) / side.members.length;
  const [writtenBefore, storedBefore] = [diskWrites(), plane.written.bytes];
  await plane.saturate(Math.ceil(writes * WARM_UP_SHARE));
  const usage = await usageOf(side, () => plane.saturate(writes));
  // The faster side has more leases left, whose expiry would count towards the next phase. The wait also lets deferred disk writes finish.
  await plane.awaitExpiry();
  return {
    writesPerSecond: writes / usage.seconds,
    saturationMicros: usage.serverMicros / writes,
    generatorMicros: usage.generatorMicros / writes,
    generatorPercent: usage.generatorPercent,
    writtenPerStored: (diskWrites() - writtenBefore) / (plane.written.bytes - storedBefore),
  };
}

async function steady(
  side: Side,
  plane: ControlPlane,
  plan: Plan,
  compactionRevision: number,
): Promise<SteadyFigures> {
  let [fromMs, toMs] = [0, 0];
  const compact = async (): Promise<void> => {
    await delay(plan.steadySeconds * 1000 * COMPACTION_START_SHARE);
    fromMs = performance.now();
    await plane.compact(compactionRevision);
    toMs = performance.now();
  };
  const before = side.processorMicros();
  const timings = await plane.writeSteadily(plan.steadyPerSecond, async () => {
    await Promise.all([compact(), delay(plan.steadySeconds * 1000)]);
  });
  return {
    steadyMicros: (side.processorMicros() - before) / timings.length,
    steadyP99Ms: p99Within(timings, 0, Infinity),
    compactionP99Ms: p99Within(timings, fromMs, toMs),
    compactionSeconds: (toMs - fromMs) / 1000,
  };
}

async function lists(side: Side, plane: ControlPlane, plan: Plan): Promise<ListFigures> {
  const seconds = { smallPagesSeconds: 0, largePagesSeconds: 0, streamSeconds: 0 };
  const list = async (form: ListForm): Promise<number> =>
    (await usageOf(side, () => plane.list('pods', form))).seconds;
  let timings: Timing[] = [];
  const usage = await usageOf(side, async () => {
    timings = await plane.writeSteadily(plan.steadyPerSecond, async () => {
      seconds.smallPagesSeconds = await list(500);
      seconds.largePagesSeconds = plan.skipsLargePages === true ? NaN : await list(10_000);
      seconds.streamSeconds = await list('stream');
    });
  });
  return {
    ...seconds,
    listsP99Ms: p99Within(timings, 0, Infinity),
    listsGeneratorPercent: usage.generatorPercent,
  };
}

/** Starts the side, and rejects if an event or a list differs from what was acknowledged. The caller stops the side. */
export async function runRound(side: Side, plan: Plan, seed: number): Promise<RoundResult> {
  await side.start();
  const mostMiB = (bytesOf: (member: MemberProcess) => number): number =>
    Math.max(...side.members.map(bytesOf)) / MEBIBYTE;
  const anonymous = (): number => mostMiB((member) => member.anonymousBytes());
  const revision = await side.revision();
  using plane = new ControlPlane({ urls: side.urls, revision, pods: plan.pods, seed });
  // The kernel keeps the peak of the resident memory, but not that of its anonymous part.
  let anonymousPeakMiB = 0;
  using _sampling = setInterval(() => {
    try {
      anonymousPeakMiB = Math.max(anonymousPeakMiB, anonymous());
    } catch {
      // The member has exited, which its apiserver reports.
    }
  }, MEMORY_SAMPLE_MS);

  await plane.populate();
  const atSaturation = await saturation(side, plane, plan);
  const atSteadyRate = await steady(side, plane, plan, await plane.check());
  const sizes = {
    storeMiB: mostMiB((member) => member.storeBytes()),
    dataDirMiB: mostMiB((member) => member.diskBytes()),
    anonymousMiB: anonymous(),
    residentMiB: mostMiB((member) => member.residentBytes()),
  };
  await plane.check();
  const duringLists = await lists(side, plane, plan);
  const peaks = {
    anonymousPeakMiB: Math.max(anonymousPeakMiB, sizes.anonymousMiB, anonymous()),
    residentPeakMiB: mostMiB((member) => member.residentPeakBytes()),
  };
  for (const resource of RESOURCES) if (resource !== 'pods') await plane.list(resource, 500);
  await plane.check();
  return {
    figures: { ...atSaturation, ...atSteadyRate, ...duringLists, ...sizes, ...peaks },
    checked: plane.ledger.checked,
  };
}
