/** Tunes when V8 optimizes the daemon's code, and prevents events that would make V8 discard optimized code. */
import { mayTuneV8, setV8Flag } from '@kv/base/v8-flags';

/**
 * The delay before eager optimization begins. By then the clients that waited for the start have been served; compiling
 * earlier would take CPU time from them, and double the p99 latency of the first second.
 */
const OPTIMIZE_DELAY_MS = 1500;

/** Call this before V8 has optimized any code. */
export function prepareCompiler(): void {
  if (!mayTuneV8()) return;
  // V8's optimized code assumes that no ArrayBuffer has ever been detached, until one is, for example by the key index
  // or for a large message. V8 would then discard nearly all optimized code under load, and need a second to recompile
  // it. So detach one now. Otherwise the puts after the first large value take a fifth more CPU time.
  new ArrayBuffer(1).transfer(0);
  // Node defines these globals as getters, which optimized code calls at each use. V8 treats plain properties as constants,
  // which saves 8 % of the CPU time of a small read.
  for (const name of ['Buffer', 'performance'] as const) {
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true });
  }
}

/**
 * Makes V8 optimize a function after 1000 calls instead of 3000. With the default, a member with a single client needs
 * ten seconds to get there, and its second 3,000 puts take a quarter more time. The first 3,000 pay for part of that.
 */
export function optimizeEarly(): void {
  setTimeout(() => {
    setV8Flag('invocation-count-for-maglev', 100);
    setV8Flag('invocation-count-for-turbofan', 1000);
    setV8Flag('minimum-invocations-after-ic-update', 100);
  }, OPTIMIZE_DELAY_MS).unref();
}
