/** The console's only access to time. */

const HIDDEN_CHECK_MS = 500;

export const nowMs = (): number => Date.now();

/** Resolves after the delay, or as soon as the signal aborts. */
export function pause(delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : delayMs);
    signal.addEventListener('abort', end);
  });
}

/** Repeats the work until the signal aborts, with a pause in between. A hidden tab does none. `work` must not reject. */
export async function repeat(
  work: () => Promise<unknown>,
  pauseMs: number,
  signal: AbortSignal,
): Promise<void> {
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if (!isFirst && document.hidden) {
      await pause(HIDDEN_CHECK_MS, signal);
      continue;
    }
    const startMs = performance.now();
    await work();
    // Slow work is repeated less often, so that an open console does not add to the load of a busy member.
    const tookMs = performance.now() - startMs;
    await pause(Math.max(pauseMs, Math.min(4 * tookMs, 3 * pauseMs)), signal);
  }
}
