/** `npm run sim -- --search`: divides a given time among all campaigns, and runs their seeds in one process per core. */
import { exitCodes } from '../../index.js';
import { commandFor } from '../options.js';
import { sumOf, type Counts } from '../simulators.js';
import { campaigns as allCampaigns, type Campaign } from './campaigns.js';
import { WorkerProcess, type Job, type Report } from './worker-process.js';

const MS_PER_SECOND = 1000;
/** The slowest seeds take about ten seconds on an idle machine. */
const SEED_TIMEOUT_MS = 300_000;
const PROGRESS_EVERY_MS = 60_000;
/** A running seed is charged this much until its real time is known, so that idle workers do not all choose the same campaign. */
const ADVANCE_MS = 1000;
const INTERRUPTED_EXIT_CODE = 130;

export interface SearchSettings {
  /** Every campaign counts its seeds up from this one. */
  readonly firstSeed: number;
  /** The search begins no further seed after this many, or after `durationMs`. */
  readonly count: number;
  readonly durationMs: number;
  /** The number of worker processes. */
  readonly jobs: number;
  /** Interrupts the search. The running seeds are abandoned, and the summary is printed. */
  readonly signal: AbortSignal;
  readonly print: (line: string) => void;
  /** Tests replace the campaigns, the worker's script, and the time after which a seed counts as hanging. */
  readonly campaigns?: readonly Campaign[];
  readonly script?: string | URL;
  readonly seedTimeoutMs?: number;
}

interface Progress {
  readonly campaign: Campaign;
  started: number;
  finished: number;
  failed: number;
  spentMs: number;
  cpuMs: number;
}

/** Returns the exit code: that of the first failure, or else 130 after an interrupt and 0 otherwise. */
export function search(settings: SearchSettings): Promise<number> {
  return new Search(settings).run();
}

class Search {
  readonly #settings: SearchSettings;
  readonly #progress: readonly Progress[];
  readonly #startMs = performance.now();
  /** The sums of the counts, by simulator. */
  readonly #counts = new Map<string, Counts>();
  /** The command that repeats each failure. */
  readonly #repeats: string[] = [];
  #exitCode = 0;
  #isInterrupted = false;

  constructor(settings: SearchSettings) {
    this.#settings = settings;
    this.#progress = (settings.campaigns ?? allCampaigns).map((campaign) => {
      return { campaign, started: 0, finished: 0, failed: 0, spentMs: 0, cpuMs: 0 };
    });
  }

  async run(): Promise<number> {
    const { firstSeed, jobs, print } = this.#settings;
    print(`Searching from seed ${firstSeed} in ${jobs} processes.`);
    const timer = setInterval(() => {
      print(this.#status());
    }, PROGRESS_EVERY_MS);
    await Promise.all(Array.from({ length: jobs }, () => this.#work()));
    clearInterval(timer);
    this.#printSummary();
    return this.#exitCode || (this.#isInterrupted ? INTERRUPTED_EXIT_CODE : 0);
  }

  async #work(): Promise<void> {
    const { script = new URL('worker.js', import.meta.url), signal } = this.#settings;
    const { seedTimeoutMs = SEED_TIMEOUT_MS } = this.#settings;
    let worker: WorkerProcess | undefined;
    while (!this.#isOver()) {
      const progress = this.#progress.reduce((least, each) =>
        usedShare(each) < usedShare(least) ? each : least,
      );
      const job = this.#nextJob(progress);
      const startMs = performance.now();
      worker ??= new WorkerProcess(script);
      const report = await worker.run(job, seedTimeoutMs, signal);
      if (report === undefined) {
        this.#isInterrupted = true;
        break;
      }
      progress.spentMs += performance.now() - startMs;
      this.#record(progress, job, report);
      if (report.failure === undefined) continue;
      // A failed seed may have left work behind that would disturb the next one.
      await worker.stop();
      worker = undefined;
    }
    await worker?.stop();
  }

  #isOver(): boolean {
    const { count, durationMs, signal } = this.#settings;
    this.#isInterrupted ||= signal.aborted;
    const isLate = performance.now() - this.#startMs >= durationMs;
    return this.#isInterrupted || isLate || this.#total('started') >= count;
  }

  /** All variants get each seed, because some options follow from the seed's remainder, and each variant should meet them all. */
  #nextJob(progress: Progress): Job {
    const { variants } = progress.campaign;
    const number = progress.started++;
    const seed = this.#settings.firstSeed + Math.floor(number / variants.length);
    return { args: variants[number % variants.length] ?? [], seed };
  }

  #record(progress: Progress, { args, seed }: Job, { failure, counts, cpuMs }: Report): void {
    const { name, simulator } = progress.campaign;
    progress.finished += 1;
    progress.cpuMs += cpuMs;
    this.#counts.set(simulator, sumOf(this.#counts.get(simulator) ?? {}, counts));
    if (failure === undefined) return;
    const repeat = `again: ${commandFor(args, seed)}`;
    progress.failed += 1;
    this.#repeats.push(repeat);
    this.#exitCode ||= exitCodes[failure.kind];
    this.#settings.print(`${name}: seed ${seed} fails: ${failure.message.trimEnd()}\n${repeat}`);
  }

  #total(field: Exclude<keyof Progress, 'campaign'>): number {
    return this.#progress.reduce((sum, each) => sum + each[field], 0);
  }

  #status(): string {
    const elapsed = secondsOf(performance.now() - this.#startMs);
    const cpu = secondsOf(this.#total('cpuMs'));
    return `${this.#total('finished')} seeds, ${this.#total('failed')} failed, in ${elapsed} s with ${cpu} s of CPU time`;
  }

  #printSummary(): void {
    const { print } = this.#settings;
    const row = (name: string, ...cells: readonly (string | number)[]): void => {
      print(name.padEnd(20) + cells.map((cell) => String(cell).padStart(10)).join(''));
    };
    if (this.#isInterrupted) print('The search was interrupted.');
    row('', 'seeds', 'failed', 'CPU s');
    for (const { campaign, finished, failed, cpuMs } of this.#progress) {
      row(campaign.name, finished, failed, secondsOf(cpuMs));
    }
    for (const [simulator, counts] of this.#counts) {
      const missed = Object.keys(counts).filter((name) => counts[name] === 0);
      if (missed.length > 0) print(`never reached in ${simulator}: ${missed.join(', ')}`);
    }
    for (const repeat of this.#repeats) print(repeat);
    print(this.#status());
  }
}

function usedShare({ campaign, started, finished, spentMs }: Progress): number {
  return (spentMs + (started - finished) * ADVANCE_MS) / campaign.weight;
}

const secondsOf = (ms: number): number => Math.round(ms / MS_PER_SECOND);
