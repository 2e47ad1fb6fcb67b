/**
 * Holds V8's optimizing compilers back while the process is starved of CPU time. Their threads share a container's CPU limit with the main
 * thread, and take a third of it in a member that is only minutes old. At a low request rate, that work pays off only much later.
 */
import { setFlagsFromString } from 'node:v8';

/** It is no multiple of 100 ms, the usual period of a CPU limit. Otherwise each sample would fall at the same point of that period. */
export const SAMPLE_MS = 330;
/** A process is starved if its timers are this late on average, although it gets less than this share of a core. */
const LATE_MS_MIN = 5;
const CORE_SHARE_MAX = 0.25;
/** A sample counts for at most this delay, so that a single long pause is forgotten within seconds. */
const LATE_MS_MAX = 200;
const SAMPLE_WEIGHT = 1 / 8;

/** The calls after which a function is optimized even in a starved process, and V8's default for the same flag. */
const STARVED_CALLS = 20_000;
const USUAL_CALLS = 2;
/** The first Node version that is known to have the flag. V8 prints an error for an unknown one. */
const NODE_WITH_FLAG = 26;

export interface ProcessTimes {
  readonly monotonicMs: number;
  /** The CPU time of all threads so far. */
  readonly cpuMs: number;
}

/** Returns a function that takes a sample every {@link SAMPLE_MS}, and returns whether the process is starved. */
export function starvationMeter(start: ProcessTimes): (now: ProcessTimes) => boolean {
  let last = start;
  let meanLateMs = 0;
  return (now) => {
    const passedMs = now.monotonicMs - last.monotonicMs;
    const coreShare = (now.cpuMs - last.cpuMs) / passedMs;
    last = now;
    meanLateMs += SAMPLE_WEIGHT * (Math.min(passedMs - SAMPLE_MS, LATE_MS_MAX) - meanLateMs);
    // A process that is late because it is busy needs optimized code most of all.
    return meanLateMs > LATE_MS_MIN && coreShare < CORE_SHARE_MAX;
  };
}

function ownTimes(): ProcessTimes {
  const { user, system } = process.cpuUsage();
  return { monotonicMs: performance.now(), cpuMs: (user + system) / 1000 };
}

/** Watches this process until it exits. `changed` is called when the starvation begins or ends. */
export function optimizeLessWhileStarved(
  changed: (isStarved: boolean) => void,
  times: () => ProcessTimes = ownTimes,
): void {
  if (Number.parseInt(process.versions.node, 10) < NODE_WITH_FLAG) return;
  const sample = starvationMeter(times());
  let wasStarved = false;
  setInterval(() => {
    const isStarved = sample(times());
    if (isStarved === wasStarved) return;
    wasStarved = isStarved;
    // V8 reads this flag just before it compiles a function, so it also holds back those that are nearly due. Turning the compilers off
    // instead would be unsafe, because a thread that starts meanwhile would be set up without them.
    const calls = isStarved ? STARVED_CALLS : USUAL_CALLS;
    setFlagsFromString(`--minimum-invocations-before-optimization=${calls}`);
    changed(isStarved);
  }, SAMPLE_MS).unref();
}
