/**
 * Holds V8's optimizing compilers back while the process has little to do, and further while it is starved of CPU time. At a low request
 * rate, they take a third of the CPU time of a member that is only minutes old, and that work pays off only much later.
 */
import { setFlagsFromString } from 'node:v8';

/** It is no multiple of 100 ms, the usual period of a CPU limit. Otherwise each sample would fall at the same point of that period. */
export const SAMPLE_MS = 330;
/** A process is busy if it uses this share of a core. Otherwise it is starved if its timers are this late on average, and quiet if not. */
const LATE_MS_MIN = 12;
const CORE_SHARE_MAX = 0.25;
/** A sample counts for at most this delay, so that a single long pause is forgotten within seconds. */
const LATE_MS_MAX = 200;
const SAMPLE_WEIGHT = 1 / 8;

/** The calls after which a function is optimized even in a starved process, and V8's default for the same flag. */
const STARVED_CALLS = 20_000;
const USUAL_CALLS = 2;
/** The first Node version that is known to have the flag. V8 prints an error for an unknown one. */
const NODE_WITH_FLAG = 26;

/**
 * A process that is not busy may use TurboFan during one of this many samples. V8 considers a function again after every thousand calls, so on average it
 * then takes 20,000 calls, after which the faster code has begun to repay its compilation. Maglev is ten times cheaper, and is not held back.
 */
const QUIET_SAMPLES_PER_CHANCE = 20;

export interface ProcessTimes {
  readonly monotonicMs: number;
  /** The CPU time of all threads so far. */
  readonly cpuMs: number;
}

type Load = 'starved' | 'quiet' | 'busy';

/** Returns a function that takes a sample every {@link SAMPLE_MS}. */
function loadMeter(start: ProcessTimes): (now: ProcessTimes) => Load {
  let last = start;
  let meanLateMs = 0;
  return (now) => {
    const passedMs = now.monotonicMs - last.monotonicMs;
    const coreShare = (now.cpuMs - last.cpuMs) / passedMs;
    last = now;
    meanLateMs += SAMPLE_WEIGHT * (Math.min(passedMs - SAMPLE_MS, LATE_MS_MAX) - meanLateMs);
    // A process that is late because it is busy needs optimized code most of all.
    if (coreShare >= CORE_SHARE_MAX) return 'busy';
    return meanLateMs > LATE_MS_MIN ? 'starved' : 'quiet';
  };
}

function ownTimes(): ProcessTimes {
  const { user, system } = process.cpuUsage();
  return { monotonicMs: performance.now(), cpuMs: (user + system) / 1000 };
}

/** Watches this process until it exits. `changed` is called when the starvation begins or ends. */
export function paceCompilers(
  changed: (isStarved: boolean) => void,
  times: () => ProcessTimes = ownTimes,
): void {
  if (Number.parseInt(process.versions.node, 10) < NODE_WITH_FLAG) return;
  const sample = loadMeter(times());
  let wasStarved = false;
  let hadTurbofan = true;
  let samples = 0;
  setInterval(() => {
    const load = sample(times());
    const hasTurbofan = load === 'busy' || ++samples % QUIET_SAMPLES_PER_CHANCE === 0;
    // Unlike a higher number of calls, this mode leaves no trace in the functions, so they are optimized as soon as the load rises.
    if (hasTurbofan !== hadTurbofan)
      setFlagsFromString(`--${hasTurbofan ? 'no-' : ''}battery-saver-mode`);
    hadTurbofan = hasTurbofan;
    const isStarved = load === 'starved';
    if (isStarved === wasStarved) return;
    wasStarved = isStarved;
    // V8 reads this flag just before it compiles a function, so it also holds back those that are nearly due. Turning the compilers off
    // instead would be unsafe, because a thread that starts meanwhile would be set up without them.
    const calls = isStarved ? STARVED_CALLS : USUAL_CALLS;
    setFlagsFromString(`--minimum-invocations-before-optimization=${calls}`);
    changed(isStarved);
  }, SAMPLE_MS).unref();
}
