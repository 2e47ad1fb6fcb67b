/** One round of the Kubernetes workload on a new store of one side: a steady rate, saturation, a compaction, and lists. */
import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Member } from '@kv/harness';
import {
  anonymousBytes,
  diskBytes,
  residentBytes,
  residentPeakBytes,
  storeBytes,
  writtenBytes,
} from '../measured-member.js';
import { mainThreadTimesOf, type ThreadTimes } from '../proc.js';
import type { Side } from '../side.js';
import { quantile } from '../statistics.js';
import type { ListForm } from './apiserver.js';
import { ControlPlane } from './control-plane.js';
import type { Timing } from './control-plane.js';
import type { Ledger } from './ledger.js';
import { RESOURCES } from './resources.js';
import type { Values } from './write-mix.js';

export interface Plan {
  readonly pods: number;
  readonly values: Values;
  readonly steadyPerSecond: number;
  /** The length of each measured phase at the steady rate. */
  readonly steadySeconds: number;
  /** The steady writes between the phase on new processes and the one on warm processes. */
  readonly warmUpSeconds: number;
  /** Both sides make the same number of writes at saturation, so that they have the same history to store and to compact. */
  readonly saturationWrites: number;
  /** Go moves its work between threads, so etcd has no main thread to measure, and those figures are NaN. */
  readonly hasMainThread?: boolean;
}

interface SaturationFigures {
  readonly writesPerSecond: number;
  readonly saturationMicros: number;
  /** The CPU time of the leader's main thread for a write, and the rate that this allows however many cores there are. */
  readonly writeMainMicros: number;
  readonly writesCeiling: number;
  readonly generatorMicros: number;
  readonly generatorPercent: number;
  readonly writtenPerStored: number;
}

interface SteadyFigures {
  /** These two include `compactionMicros`. */
  readonly newMicros: number;
  readonly warmMicros: number;
  readonly newP99Ms: number;
  readonly warmP99Ms: number;
}

interface CompactionFigures {
  /** The CPU time of the compaction for each write in the history that it removed. */
  readonly compactionMicros: number;
  readonly compactionP99Ms: number;
  readonly compactionSeconds: number;
}

const LIST_FORMS = { smallPages: 500, largePages: 10_000, stream: 'stream' } as const;
type ListName = keyof typeof LIST_FORMS;

/** The time of a list, and the members' CPU time for each pod. */
interface ListCost {
  readonly seconds: number;
  readonly micros: number;
  readonly mainMicros: number;
}

type BesideWrites = `lists${'P99Ms' | 'GeneratorPercent' | 'RunPercent' | 'WaitPercent'}`;

/** The CPU times are for one pod. `newList` is in pages of 500, on processes that have just started. */
type ListFigures = Readonly<
  Record<
    | `${ListName | 'newList'}${'Seconds' | 'Micros'}`
    | `${'smallPages' | 'stream'}MainMicros`
    | 'listCeiling'
    | BesideWrites,
    number
  >
>;

/** Each is that of the member with the most. */
interface SizeFigures {
  readonly storeMiB: number;
  readonly compactedStoreMiB: number;
  readonly dataDirMiB: number;
  readonly anonymousMiB: number;
  readonly anonymousBetweenListsMiB: number;
  readonly anonymousPeakMiB: number;
  readonly residentMiB: number;
  readonly residentPeakMiB: number;
}

export type Figures = SaturationFigures &
  SteadyFigures &
  CompactionFigures &
  ListFigures &
  SizeFigures;

export interface RoundResult {
  readonly figures: Figures;
  readonly checked: Ledger['checked'];
}

const MEBIBYTE = 1024 * 1024;
const WARM_UP_SHARE = 0.1;
/** The watchers keep their events until they are checked, so saturation pauses for a check after this many writes. */
const UNCHECKED_WRITES_MAX = 30_000;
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
  /** How long the leader's main thread ran, and how long it waited for a core. */
  readonly mainMicros: number;
  readonly mainWaitMicros: number;
}

const percentOfCores = (micros: number, seconds: number): number =>
  (100 * micros) / (seconds * 1e6 * availableParallelism());

/** The writes of one phase at the steady rate, and the CPU time that all members used during it. */
interface SteadyPhase {
  readonly timings: readonly Timing[];
  readonly micros: number;
}

/**
 * Returns the CPU time of a compaction for each write that it removed. A real cluster compacts every write exactly once, so this is what
 * compaction adds to a write. The writes beside the compaction are subtracted at what they cost in the phase `without` one.
 */
export function compactionShare(
  during: SteadyPhase,
  without: SteadyPhase,
  removedWrites: number,
): number {
  const writesMicros = (during.timings.length * without.micros) / without.timings.length;
  return Math.max(0, during.micros - writesMicros) / removedWrites;
}

class Round {
  readonly #side: Side;
  readonly #plane: ControlPlane;
  readonly #plan: Plan;

  constructor(side: Side, plane: ControlPlane, plan: Plan) {
    this.#side = side;
    this.#plane = plane;
    this.#plan = plan;
  }

  async run(): Promise<Figures> {
    const plane = this.#plane;
    const { steadySeconds, warmUpSeconds } = this.#plan;
    const anonymous = (): number => this.#mostMiB(anonymousBytes);
    const store = (): number => this.#mostMiB(storeBytes);
    await plane.populate();
    const initialWrites = plane.written.writes;
    await this.#restart();
    // The kernel keeps the peak of the resident memory, but not that of its anonymous part.
    let anonymousPeakMiB = 0;
    using _sampling = setInterval(() => {
      try {
        // A process that is exiting has no memory figures, which gives NaN.
        anonymousPeakMiB = Math.max(anonymousPeakMiB, anonymous() || 0);
      } catch {
        // The member is restarting, or it has exited, which its apiserver reports.
      }
    }, MEMORY_SAMPLE_MS);

    const onNew = await this.#steadily(() => delay(steadySeconds * 1000));
    await this.#steadily(() => delay(warmUpSeconds * 1000));
    const onWarm = await this.#steadily(() => delay(steadySeconds * 1000));
    const atSaturation = await this.#saturation();
    const storeMiB = store();
    const compaction = await this.#compaction(onWarm, plane.written.writes - initialWrites);
    const perWrite = ({ micros, timings }: SteadyPhase): number =>
      micros / timings.length + compaction.compactionMicros;
    const sizes = {
      storeMiB,
      compactedStoreMiB: store(),
      dataDirMiB: this.#mostMiB(diskBytes),
      anonymousMiB: anonymous(),
      residentMiB: this.#mostMiB(residentBytes),
    };
    const besideWrites = await this.#listsBesideWrites();
    await this.#steadily(() => delay(steadySeconds * 1000));
    const anonymousBetweenListsMiB = anonymous();
    await plane.awaitExpiry();
    const alone = await this.#listInEveryForm();
    const residentPeakMiB = this.#mostMiB(residentPeakBytes);
    for (const resource of RESOURCES) if (resource !== 'pods') await plane.list(resource, 500);
    await this.#restart();
    const newList = await this.#list(LIST_FORMS.smallPages);
    await plane.check();
    return {
      newMicros: perWrite(onNew),
      warmMicros: perWrite(onWarm),
      newP99Ms: p99Within(onNew.timings, 0, Infinity),
      warmP99Ms: p99Within(onWarm.timings, 0, Infinity),
      ...atSaturation,
      ...compaction,
      ...besideWrites,
      smallPagesMicros: alone.smallPages.micros,
      largePagesMicros: alone.largePages.micros,
      streamMicros: alone.stream.micros,
      smallPagesMainMicros: alone.smallPages.mainMicros,
      streamMainMicros: alone.stream.mainMicros,
      listCeiling: 1e6 / alone.stream.mainMicros,
      newListSeconds: newList.seconds,
      newListMicros: newList.micros,
      ...sizes,
      anonymousBetweenListsMiB,
      anonymousPeakMiB: Math.max(anonymousPeakMiB, sizes.anonymousMiB, anonymousBetweenListsMiB),
      residentPeakMiB,
    };
  }

  async #usageOf(work: () => Promise<unknown>): Promise<Usage> {
    const side = this.#side;
    const mainTimes = (): ThreadTimes =>
      this.#plan.hasMainThread === true
        ? mainThreadTimesOf(side.leader.process.pid)
        : { runMicros: NaN, waitMicros: NaN };
    const [serverBefore, generatorBefore] = [side.processorMicros(), process.cpuUsage()];
    const mainBefore = mainTimes();
    const startedMs = performance.now();
    await work();
    const seconds = (performance.now() - startedMs) / 1000;
    const { user, system } = process.cpuUsage(generatorBefore);
    const main = mainTimes();
    return {
      seconds,
      serverMicros: side.processorMicros() - serverBefore,
      generatorMicros: user + system,
      mainMicros: main.runMicros - mainBefore.runMicros,
      mainWaitMicros: main.waitMicros - mainBefore.waitMicros,
    };
  }

  #mostMiB(bytesOf: (member: Member) => number): number {
    return Math.max(...this.#side.members.map(bytesOf)) / MEBIBYTE;
  }

  #restart(): Promise<void> {
    return this.#plane.reconnect(async () => {
      await this.#side.stop();
      await this.#side.start();
      return this.#side.urls;
    });
  }

  /** Writes at the steady rate until `work` is done, and then checks what has been received. */
  async #steadily(work: () => Promise<void>): Promise<SteadyPhase> {
    const before = this.#side.processorMicros();
    const timings = await this.#plane.writeSteadily(this.#plan.steadyPerSecond, work);
    const micros = this.#side.processorMicros() - before;
    await this.#plane.check();
    return { timings, micros };
  }

  async #saturation(): Promise<SaturationFigures> {
    const [side, plane] = [this.#side, this.#plane];
    const diskWrites = (): number =>
      side.members.reduce((sum, member) => sum + writtenBytes(member), 0) / side.members.length;
    const [writtenBefore, storedBefore] = [diskWrites(), plane.written.bytes];
    // Large batches run code that the steady rate has seldom run.
    const warmUpWrites = Math.floor(this.#plan.saturationWrites * WARM_UP_SHARE);
    await plane.saturate(warmUpWrites);
    const writes = this.#plan.saturationWrites - warmUpWrites;
    const serverBefore = side.processorMicros();
    let [seconds, generatorMicros, mainMicros] = [0, 0, 0];
    for (let left = writes; left > 0; left -= UNCHECKED_WRITES_MAX) {
      const usage = await this.#usageOf(() => plane.saturate(Math.min(left, UNCHECKED_WRITES_MAX)));
      seconds += usage.seconds;
      generatorMicros += usage.generatorMicros;
      mainMicros += usage.mainMicros;
      await plane.check();
    }
    // What a member defers into the pauses counts too.
    const serverMicros = side.processorMicros() - serverBefore;
    // The faster side has more leases left, whose expiry would count towards the next phase. The wait also lets deferred disk writes finish.
    await plane.awaitExpiry();
    return {
      writesPerSecond: writes / seconds,
      saturationMicros: serverMicros / writes,
      writeMainMicros: mainMicros / writes,
      writesCeiling: (1e6 * writes) / mainMicros,
      generatorMicros: generatorMicros / writes,
      generatorPercent: percentOfCores(generatorMicros, seconds),
      writtenPerStored: (diskWrites() - writtenBefore) / (plane.written.bytes - storedBefore),
    };
  }

  /** Removes the whole history, while the steady writes go on. */
  async #compaction(without: SteadyPhase, historyWrites: number): Promise<CompactionFigures> {
    const revision = await this.#plane.check();
    const steadyMs = this.#plan.steadySeconds * 1000;
    let [fromMs, toMs] = [0, 0];
    const during = await this.#steadily(async () => {
      await delay(steadyMs / 10);
      fromMs = performance.now();
      await this.#plane.compact(revision);
      toMs = performance.now();
      // The response shows only that one member is done. The others, and any work that a store defers, get as long again.
      await delay(Math.max(toMs - fromMs, steadyMs / 3));
    });
    return {
      compactionMicros: compactionShare(during, without, historyWrites),
      compactionP99Ms: p99Within(during.timings, fromMs, toMs),
      compactionSeconds: (toMs - fromMs) / 1000,
    };
  }

  async #listsBesideWrites(): Promise<Pick<ListFigures, `${ListName}Seconds` | BesideWrites>> {
    let lists: Record<ListName, ListCost> | undefined;
    let usage: Usage | undefined;
    const { timings } = await this.#steadily(async () => {
      usage = await this.#usageOf(async () => (lists = await this.#listInEveryForm()));
    });
    const {
      seconds = NaN,
      generatorMicros = NaN,
      mainMicros = NaN,
      mainWaitMicros = NaN,
    } = usage ?? {};
    return {
      smallPagesSeconds: lists?.smallPages.seconds ?? NaN,
      largePagesSeconds: lists?.largePages.seconds ?? NaN,
      streamSeconds: lists?.stream.seconds ?? NaN,
      listsP99Ms: p99Within(timings, 0, Infinity),
      listsGeneratorPercent: percentOfCores(generatorMicros, seconds),
      listsRunPercent: mainMicros / (seconds * 1e4),
      listsWaitPercent: mainWaitMicros / (seconds * 1e4),
    };
  }

  async #listInEveryForm(): Promise<Record<ListName, ListCost>> {
    return {
      smallPages: await this.#list(LIST_FORMS.smallPages),
      largePages: await this.#list(LIST_FORMS.largePages),
      stream: await this.#list(LIST_FORMS.stream),
    };
  }

  async #list(form: ListForm): Promise<ListCost> {
    let pods = 0;
    const { seconds, serverMicros, mainMicros } = await this.#usageOf(
      async () => (pods = await this.#plane.list('pods', form)),
    );
    return { seconds, micros: serverMicros / pods, mainMicros: mainMicros / pods };
  }
}

/** Starts the side, and rejects if an event or a list differs from what was acknowledged. The caller stops the side. */
export async function runRound(side: Side, plan: Plan, seed: number): Promise<RoundResult> {
  await side.start();
  const { pods, values } = plan;
  const revision = await side.revision();
  using plane = new ControlPlane({ urls: side.urls, revision, pods, values, seed });
  return { figures: await new Round(side, plane, plan).run(), checked: plane.ledger.checked };
}
