/**
 * The timers and clocks of the machine, for outgoing connections and the client library. Clients load this module, so it does not import the clock of `@kv/base`.
 *
 * An application's tests replace the global ones: Jest, vitest and sinon with fakes, and jsdom with those of a browser. The server at the other end keeps
 * real time, so requests must still leave, leases must still be renewed, and certificates must not be judged by a date in 1970.
 */
import timers from 'node:timers';

/** The fakes of Jest, vitest and sinon may be installed before this module loads. They all come from `@sinonjs/fake-timers`, whose clock keeps the originals. */
function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const { clock } = owner[name] as { readonly clock?: Partial<Record<string, Owner[Name]>> };
  return clock?.[`_${name}`] ?? owner[name];
}

export interface RealTime {
  readonly setTimeout: (callback: () => void, delayMs: number) => NodeJS.Timeout;
  readonly clearTimeout: (timer: NodeJS.Timeout | undefined) => void;
  readonly setImmediate: (callback: () => void) => void;
  readonly nextTick: (callback: () => void) => void;
  /** Returns milliseconds on a clock that never goes back. */
  readonly monotonicMs: () => number;
  /** Returns milliseconds since 1970. */
  readonly wallMs: () => number;
}

const hrtime = original(process, 'hrtime');

export const realTime: RealTime = {
  setTimeout: original(timers, 'setTimeout'),
  clearTimeout: original(timers, 'clearTimeout'),
  setImmediate: original(timers, 'setImmediate'),
  nextTick: original(process, 'nextTick'),
  // The first use of `performance` would load a dozen of Node's modules, which takes 3 ms, and `hrtime.bigint` allocates a bigint for each reading.
  monotonicMs: () => {
    const time = hrtime();
    return time[0] * 1e3 + time[1] / 1e6;
  },
  wallMs: original(globalThis, 'Date').now,
};

/**
 * Calls `open` with the real `process.nextTick` in place. By default sinon replaces that function for the whole process, and Node's own sockets
 * begin to connect in a tick that would never come. An open socket needs no ticks to send and receive.
 */
export function withRealTicks<Result>(open: () => Result): Result {
  const { nextTick } = process as { nextTick: unknown };
  if (nextTick === realTime.nextTick) return open();
  Object.assign(process, { nextTick: realTime.nextTick });
  try {
    return open();
  } finally {
    Object.assign(process, { nextTick });
  }
}
