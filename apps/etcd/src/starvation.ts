/**
 * Holds V8's optimizing compilers back while the process has little to do, and further while it is starved of CPU time. At a low request
 * rate, they take a third of the CPU time of a member that is only minutes old, and that work pays off only much later.
 */
import { mayTuneV8, setV8Flag } from '@kv/base/v8-flags';

/** It is no multiple of 100 ms, the usual period of a CPU limit. Otherwise each sample would fall at the same point of that period. */
export const SAMPLE_MS = 330;
/** A process is busy if its main thread uses this share of a core. A rollout in a small cluster stays below it, and would not repay TurboFan. */
const BUSY_SHARE_MIN = 0.45;
/** So is one that is not starved, and waits for input for at most this share of the time. It would use more if it did not share its core. */
const BUSY_IDLE_SHARE_MAX = 0.2;
/** A process is starved if its timers are this late on average, although it uses less than this share. Any other is quiet. */
const LATE_MS_MIN = 12;
const STARVED_SHARE_MAX = 0.25;
/** A sample counts for at most this delay, so that a single long pause is forgotten within seconds. */
const LATE_MS_MAX = 200;
const SAMPLE_WEIGHT = 1 / 8;

/** The calls after which a function is optimized even in a starved process, and V8's default for the same flag. */
const STARVED_CALLS = 20_000;
const USUAL_CALLS = 2;

/**
 * A process that is not busy may use TurboFan during one of this many samples. V8 considers a function again after every thousand calls, so on average it
 * then takes 40,000 calls, after which the faster code has begun to repay its compilation. Maglev is ten times cheaper, and is not held back.
 */
const QUIET_SAMPLES_PER_CHANCE = 40;

/**
 * TurboFan needs about a second of CPU time for the paths of common requests, and makes them a sixth faster. A single burst of requests
 * does not repay that, and has ended when the code is ready. So each busy sample earns a credit, any other loses half of one, and a busy
 * process uses TurboFan only with this many. The limit lets it forget a long load within seconds.
 */
const CREDITS_MIN = 2;
const CREDITS_MAX = 6;

export interface ProcessTimes {
  readonly monotonicMs: number;
  /** The CPU time of the main thread so far. With the compilers' threads, compiling would keep itself going. */
  readonly cpuMs: number;
  /** The time for which the event loop has waited for input so far. */
  readonly idleMs: number;
}

export type Load = 'starved' | 'quiet' | 'busy';

/** Returns a function that takes a sample every {@link SAMPLE_MS}. */
function loadMeter(start: ProcessTimes): (now: ProcessTimes) => Load {
  let last = start;
  let meanLateMs = 0;
  return (now) => {
    const passedMs = now.monotonicMs - last.monotonicMs;
    const coreShare = (now.cpuMs - last.cpuMs) / passedMs;
    const idleShare = (now.idleMs - last.idleMs) / passedMs;
    last = now;
    meanLateMs += SAMPLE_WEIGHT * (Math.min(passedMs - SAMPLE_MS, LATE_MS_MAX) - meanLateMs);
    if (coreShare >= BUSY_SHARE_MIN) return 'busy';
    // A process that is late because it has work needs optimized code most of all.
    if (coreShare >= STARVED_SHARE_MAX) return idleShare <= BUSY_IDLE_SHARE_MAX ? 'busy' : 'quiet';
    return meanLateMs > LATE_MS_MIN ? 'starved' : 'quiet';
  };
}

function ownTimes(): ProcessTimes {
  const { user, system } = process.threadCpuUsage();
  return {
    monotonicMs: performance.now(),
    cpuMs: (user + system) / 1000,
    idleMs: performance.nodeTiming.idleTime,
  };
}

/** Watches this process until it exits. `changed` is called when its load changes. */
export function paceCompilers(
  changed: (load: Load) => void,
  times: () => ProcessTimes = ownTimes,
): void {
  if (!mayTuneV8()) return;
  const sample = loadMeter(times());
  let lastLoad: Load = 'quiet';
  let hadTurbofan = true;
  let samples = 0;
  let credits = 0;
  setInterval(() => {
    const load = sample(times());
    credits = load === 'busy' ? Math.min(credits + 1, CREDITS_MAX) : Math.max(credits - 0.5, 0);
    const isLoaded = load === 'busy' && credits >= CREDITS_MIN;
    const hasTurbofan = isLoaded || ++samples % QUIET_SAMPLES_PER_CHANCE === 0;
    // Unlike a higher number of calls, this mode leaves no trace in the functions, so they are optimized as soon as the load rises.
    if (hasTurbofan !== hadTurbofan) setV8Flag('battery-saver-mode', !hasTurbofan);
    hadTurbofan = hasTurbofan;
    if (load === lastLoad) return;
    const wasStarved = lastLoad === 'starved';
    lastLoad = load;
    changed(load);
    const isStarved = load === 'starved';
    if (isStarved === wasStarved) return;
    // V8 reads this flag just before it compiles a function, so it also holds back those that are nearly due. Turning the compilers off
    // instead would be unsafe, because a thread that starts meanwhile would be set up without them.
    const calls = isStarved ? STARVED_CALLS : USUAL_CALLS;
    setV8Flag('minimum-invocations-before-optimization', calls);
  }, SAMPLE_MS).unref();
}
