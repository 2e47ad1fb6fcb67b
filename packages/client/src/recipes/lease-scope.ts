/**
 * Runs the wait of a recipe under a lease. That is the caller's lease, or one of the recipe's own, which is replaced if
 * it expires during an outage.
 */
import { isUnknown, KvError, withOutcome } from '../calls/errors.js';
import { mayPass } from '../calls/troubles.js';
import {
  atMost,
  backoff,
  GIVE_UP_MS_MAX,
  patiently,
  reportingTo,
  WaitScope,
  type Unfulfilled,
  type WaitLimits,
} from '../calls/wait.js';
import type { Attempt } from './owner-key.js';
import type { HeldLease, RecipeClient } from './recipe-client.js';

/** Options for the lease under which a lock, a permit, a leadership or a job is held. */
export interface LeaseOptions {
  /**
   * The number of seconds after which other callers take over if this process dies or loses its connection. Default 10. The lease is renewed
   * three times in each such period.
   */
  readonly ttlSeconds?: number;
  /** Another name for `ttlSeconds`. */
  readonly ttl?: number;
  /**
   * A lease session to use instead of a new lease. It stays open after the release. Callers that share it still exclude
   * each other.
   */
  readonly lease?: HeldLease;
}

export const TTL_SECONDS_DEFAULT = 10;

/**
 * Runs `act` under a lease, within the caller's time limit. `what` begins the message of a timeout.
 *
 * Unless the caller shares a lease, this opens one. If that lease is lost during the wait, `act` starts again with a
 * new one. The lease is closed if `act` fails, and otherwise belongs to its result. The loss of a shared lease is
 * reported to the caller. With `once`, the first error ends the call, which suits operations that do not wait.
 */
export async function underLease<T>(
  client: RecipeClient,
  options: LeaseOptions & WaitLimits,
  what: string | (() => string),
  act: (attempt: Attempt) => Promise<T>,
  once = false,
): Promise<T> {
  const listening = new Listening(client);
  const { clock } = client.raw;
  const describe = typeof what === 'string' ? (): string => what : what;
  const { timeoutMs = Infinity } = options;
  using limits = new WaitScope(
    clock,
    timeoutMs,
    () => listening.explain(describe()),
    options.signal,
  );
  const { lease: shared } = options;
  const open = (): Promise<HeldLease> => openLease(client, options, limits.signal);
  for (let failures = 0; ; failures++) {
    await backoff(failures, limits.signal, client.raw);
    const lease =
      shared ?? (once ? await open() : await patiently(open, limits.signal, listening.client.raw));
    using scope = new WaitScope(clock, Infinity, describe, lease.signal, limits.signal);
    const { signal } = scope;
    const ownsLease = shared === undefined;
    try {
      return await act({ lease, ownsLease, signal, client: listening.client });
    } catch (error) {
      if (ownsLease) await atMost(GIVE_UP_MS_MAX, lease.close(), client.raw);
      if (limits.signal.aborted) {
        // The deadline must not hide that the attempt may have left something behind.
        const reason: unknown = limits.signal.reason;
        throw isUnknown(error) ? withOutcome(reason, 'unknown') : reason;
      }
      if (once || !ownsLease || !(mayPass(error, client.raw) || isLoss(error))) throw error;
    }
  }
}

/** Whether the lease has expired or the caller's key is gone, so that an attempt with a new lease may succeed. */
function isLoss(error: unknown): boolean {
  return error instanceof KvError && ['leaseLost', 'leaseNotFound', 'lost'].includes(error.code);
}

/** Wraps a client, and records the last transient error of its retried calls. */
class Listening {
  readonly client: RecipeClient;
  #trouble: KvError | undefined;
  #hasAnswer = false;

  constructor({ kv, lease, raw }: RecipeClient) {
    const onTrouble = (trouble: KvError | undefined): void => {
      this.#trouble = trouble;
      this.#hasAnswer ||= trouble === undefined;
    };
    this.client = { kv, lease, raw: reportingTo(raw, onTrouble) };
  }

  /**
   * Explains a timeout: either the store could not be reached, or it responded and what the caller waited for did not
   * happen.
   */
  explain(what: string): Unfulfilled {
    const trouble = this.#trouble;
    if (trouble !== undefined)
      return { what, reason: trouble.reason ?? trouble.code, cause: trouble };
    return { what, reason: this.#hasAnswer ? 'busy' : 'noAnswer' };
  }
}

export function openLease(
  client: RecipeClient,
  options: LeaseOptions,
  signal: AbortSignal,
): Promise<HeldLease> {
  const ttlSeconds = options.ttlSeconds ?? options.ttl ?? TTL_SECONDS_DEFAULT;
  return client.lease.session(ttlSeconds, { signal });
}
