/** Waits with time limits, and retries after transient errors. */
import { parseQuotaError } from '@kv/proto/quota-errors';
import { offAbort, onAbort } from './abort-listeners.js';
import { warnOnce } from './call-options.js';
import { pause, type Clock, type Timer } from './clock.js';
import { KvError, type ErrorReason } from './errors.js';
import type { Farewell } from './farewells.js';
import type { Freshness } from './freshness.js';
import type { Hooks } from './hooks.js';
import { checkTimeout } from './options.js';
import { isOutOfRoom, mayPass } from './troubles.js';

/** The clock, randomness and client state that waits and retries use. A `RawClient` implements it. */
export interface Ambient {
  readonly clock: Required<Clock>;
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Waits on the clock. Rejects with the signal's reason, or with `closed` if the client closes. */
  pause(delayMs: number, signal?: AbortSignal): Promise<void>;
  /** Whether the client was closed. */
  readonly isClosed: boolean;
  /** Whether the client has ever been connected. If so, a configuration error may be temporary, and is retried. */
  readonly wasConnected: boolean;
  /**
   * Makes the client's later writes wait until `begun` has settled, so that a watch that is being created sees them.
   */
  beginning(begun: Promise<unknown>): void;
  /** Calls `listener` whenever the client begins or ceases to follow the store. Returns a function that removes it. */
  onFreshness(listener: (freshness: Freshness) => void): () => void;
  /** @internal */
  readonly hookRunner: Hooks;
  /** @internal Calls `farewell` when the client closes, and returns a function that removes it. */
  onClose(farewell: Farewell): () => void;
  /**
   * Settles as `waiting` does, but rejects if the client has still never been connected after `firstConnectionTimeoutMs`.
   *
   * @internal
   */
  unlessUnreachable<T>(waiting: Promise<T>): Promise<T>;
  /** Called with the error of each attempt that will be retried, and with undefined when an attempt succeeds. */
  onTrouble?(trouble: KvError | undefined): void;
}

/** Returns a view of `ambient` that passes the results of retried calls to `onTrouble`. */
export function reportingTo(
  ambient: Ambient,
  onTrouble: (trouble: KvError | undefined) => void,
): Ambient {
  return {
    clock: ambient.clock,
    hookRunner: ambient.hookRunner,
    get isClosed(): boolean {
      return ambient.isClosed;
    },
    get wasConnected(): boolean {
      return ambient.wasConnected;
    },
    random: ambient.random.bind(ambient),
    pause: ambient.pause.bind(ambient),
    beginning: ambient.beginning.bind(ambient),
    onFreshness: ambient.onFreshness.bind(ambient),
    unlessUnreachable: ambient.unlessUnreachable.bind(ambient),
    onClose: ambient.onClose.bind(ambient),
    onTrouble,
  };
}

/** Options that limit a wait. */
export interface WaitLimits {
  /** Ends the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /**
   * The time limit in milliseconds, after which the wait rejects with `deadline`; Infinity for no limit. Each method
   * states its default.
   */
  readonly timeoutMs?: number;
}

/** The delay after a failure doubles from the first value to the last, and has 20% jitter. */
const FIRST_MS = 50;
const LAST_MS = 5_000;

/** Waits before the next attempt, or returns at once if `failures` is 0. Rejects with the signal's reason. */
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

/**
 * Retries `act` until it succeeds or fails with a permanent error. Rejects with the signal's reason if it aborts. `act`
 * must be safe to repeat.
 */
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
      // The store responds, so `freshness` does not show why the recipe waits.
      if (isOutOfRoom(error)) {
        // The server's advice is left out: it is to delete keys, which may be the recipe's jobs or messages.
        const { fact } = parseQuotaError(error.message);
        warnOnce(`a recipe waits until the store accepts its write: ${fact}`);
      }
    }
  }
}

/** How long a caller waits for the cleanup after a failed attempt. The cleanup then continues in the background. */
export const GIVE_UP_MS_MAX = 1_000;

/** Waits for the promise for at most `limitMs`. The work continues after that, and its rejection is ignored. */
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

/** Describes a wait that has timed out: the beginning of the error message, and the reason if it is known. */
export interface Unfulfilled {
  readonly what: string;
  readonly reason?: ErrorReason;
  readonly cause?: unknown;
}

/**
 * Combines several signals and a time limit into one signal. Dispose of the scope afterwards, or its timer and
 * listeners leak.
 */
export class WaitScope implements Disposable {
  readonly #controller = new AbortController();
  readonly #sources: readonly (AbortSignal | undefined)[];
  readonly #stop = (reason: unknown): void => {
    this.#controller.abort(reason);
  };
  #timer: Timer | undefined;

  /**
   * At the time limit, the signal aborts with a `KvError` with the code `deadline`. `what` is called then, and gives
   * the beginning of its message.
   */
  constructor(
    clock: Clock,
    timeoutMs: number,
    what: () => string | Unfulfilled,
    ...sources: readonly (AbortSignal | undefined)[]
  ) {
    checkTimeout('timeoutMs', timeoutMs);
    this.#sources = sources;
    for (const source of sources) onAbort(source, this.#stop);
    if (timeoutMs !== Infinity) this.#arm(clock, timeoutMs, what);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  #arm(clock: Clock, timeoutMs: number, what: () => string | Unfulfilled): void {
    const endsAtMs = clock.monotonicMs() + timeoutMs;
    const wait = (): void => {
      const remainingMs = endsAtMs - clock.monotonicMs();
      // A timer's delay is capped, so it may fire before the deadline.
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
    for (const source of this.#sources) offAbort(source, this.#stop);
  }
}

/**
 * Settles as `promise` does, or rejects with the signal's reason as soon as it aborts. The work continues after that,
 * and its rejection is ignored.
 */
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
