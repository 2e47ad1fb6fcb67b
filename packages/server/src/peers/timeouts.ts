/**
 * Timeouts that do not blame a peer for a stall of this member. After a stall, Node runs the timers that are due before it reads the
 * sockets, so a plain timer would fire although the peer's data arrived long ago.
 */
import type { Clock, Timer } from '@kv/base';

/** Calls `expired` after `delayMs`, but only once the event loop has read what has arrived by then. */
export function afterReading(clock: Clock, delayMs: number, expired: () => void): Timer {
  let isCancelled = false;
  const timer = clock.after(delayMs, () => {
    clock.soon(() => {
      if (!isCancelled) expired();
    });
  });
  return {
    cancel: () => {
      isCancelled = true;
      timer.cancel();
    },
  };
}

export interface SilenceWatch extends Timer {
  /** Records that data has arrived. */
  readonly heard: () => void;
}

/** Calls `silent` once if `heard` is not called for `limitMs`. */
export function watchSilence(clock: Clock, limitMs: number, silent: () => void): SilenceWatch {
  let heardMs = clock.monotonicMs();
  const wait = (): Timer => {
    const sinceMs = heardMs;
    return afterReading(clock, Math.max(0, sinceMs + limitMs - clock.monotonicMs()), () => {
      if (heardMs === sinceMs) silent();
      else timer = wait();
    });
  };
  let timer = wait();
  return {
    heard: () => {
      heardMs = clock.monotonicMs();
    },
    cancel: () => {
      timer.cancel();
    },
  };
}
