/** Waiting with an end, and trying again what passes by itself. */
import { pause, type Clock, type Timer } from './clock.js';
import { KvError, type ErrorReason } from './errors.js';
import { checkTimeout } from './options.js';
import { mayPass } from './troubles.js';

/** What waiting needs of the world; a `RawClient` has it. */
export interface Ambient {
  readonly clock: Clock;
  /** In [0, 1). */
  random(): number;
  /** Whether the client was closed. */
  readonly isClosed?: boolean;
  /** Whether the store was ever reached: settings were right then, and somebody may mend what is wrong now. */
  readonly wasConnected?: boolean;
  /** See `RawClient.beginning`. */
  beginning?(begun: Promise<unknown>): void;
  /** Told why an attempt failed that is made again, and (undefined) when one has succeeded. */
  onTrouble?(trouble: KvError | undefined): void;
}

export interface WaitLimits {
  readonly signal?: AbortSignal;
  /** Longest wait; Infinity for none. */
  readonly timeoutMs?: number;
}

/** Pauses after failures: doubling from the first to the last, give or take a fifth; milliseconds. */
const FIRST_MS = 50;
const LAST_MS = 5_000;

/** Waits before attempt number `failures` (from 0: at once). Rejects with the signal's reason. */
export async function backoff(
  failures: number,
  signal: AbortSignal,
  ambient: Ambient,
): Promise<void> {
  signal.throwIfAborted();
  if (failures === 0) return;
  const pauseMs = Math.min(LAST_MS, FIRST_MS * 2 ** Math.min(failures - 1, 10));
  await pause(pauseMs * (0.8 + 0.4 * ambient.random()), signal, ambient.clock);
}

/** Does it until it succeeds, fails for good, or the signal aborts (then rejects with its reason). Only for what may be done twice. */
export async function patiently<T>(
  act: () => Promise<T>,
  signal: AbortSignal,
  ambient: Ambient,
): Promise<T> {
  for (let failures = 0; ; failures++) {
    await backoff(failures, signal, ambient);
    try {
      const result = await act();
      ambient.onTrouble?.(undefined);
      return result;
    } catch (error) {
      signal.throwIfAborted();
      if (!mayPass(error, ambient)) throw error;
      if (error instanceof KvError) ambient.onTrouble?.(error);
    }
  }
}

/** How long somebody whose attempt has failed is kept waiting while what it leaves behind is cleared away, milliseconds. */
export const GIVE_UP_MS_MAX = 1_000;

/** Waits for the promise, but no longer than that; it goes on by itself, and its failure is looked after. */
export async function atMost(
  limitMs: number,
  promise: Promise<unknown>,
  ambient: Ambient,
): Promise<void> {
  let timer: Timer | undefined;
  const limit = new Promise<void>((resolve) => {
    timer = ambient.clock.after(limitMs, resolve);
  });
  await Promise.race([promise.catch(() => undefined), limit]);
  timer?.cancel();
}

/** What a time limit says: the beginning of its message, and what is known of the reason. */
export interface Unfulfilled {
  readonly what: string;
  readonly reason?: ErrorReason;
  readonly cause?: unknown;
}

/** One signal out of several and a time limit. `dispose` must follow, else timer and listeners stay. */
export class WaitScope implements Disposable {
  readonly #controller = new AbortController();
  readonly #undo: (() => void)[] = [];
  #timer: Timer | undefined;

  /** At the limit the signal's reason is a `KvError` of code `deadline`; `what`, asked then, begins its message. */
  constructor(
    clock: Clock,
    timeoutMs: number,
    what: () => string | Unfulfilled,
    ...sources: readonly (AbortSignal | undefined)[]
  ) {
    checkTimeout('timeoutMs', timeoutMs);
    for (const source of sources) {
      if (source === undefined) continue;
      const stop = (): void => {
        this.#controller.abort(source.reason);
      };
      if (source.aborted) stop();
      source.addEventListener('abort', stop, { once: true });
      this.#undo.push(() => {
        source.removeEventListener('abort', stop);
      });
    }
    if (timeoutMs !== Infinity) this.#arm(clock, timeoutMs, what);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  #arm(clock: Clock, timeoutMs: number, what: () => string | Unfulfilled): void {
    const endsAtMs = clock.monotonicMs() + timeoutMs;
    const wait = (): void => {
      const remainingMs = endsAtMs - clock.monotonicMs();
      // A timer may end early: it has a longest delay.
      if (remainingMs > 0) {
        this.#timer = clock.after(remainingMs, wait);
        return;
      }
      const said = what();
      const { what: text, ...known } = typeof said === 'string' ? { what: said } : said;
      const message = `${text} within ${timeoutMs} ms`;
      this.#controller.abort(new KvError('deadline', message, { outcome: 'definite', ...known }));
    };
    wait();
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    for (const undo of this.#undo) undo();
  }
}

/** The result of `promise`, or the signal's reason as soon as it aborts; the promise goes on, and its failure is looked after. */
export async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  let stop: (() => void) | undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stop = (): void => {
      reject(signal.reason as Error);
    };
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop, { once: true });
  });
  try {
    return await Promise.race([promise, aborted]);
  } finally {
    if (stop !== undefined) signal.removeEventListener('abort', stop);
  }
}
