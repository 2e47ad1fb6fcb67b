/** Waiting for something under a lease: the caller's, or one of its own, which is taken anew when an outage has outlasted it. */
import { isUnknown, KvError, withOutcome } from '../calls/errors.js';
import { mayPass } from '../calls/troubles.js';
import {
  atMost,
  backoff,
  GIVE_UP_MS_MAX,
  patiently,
  WaitScope,
  type Unfulfilled,
  type WaitLimits,
} from '../calls/wait.js';
import type { Attempt } from './owner-key.js';
import type { HeldLease, RecipeClient } from './recipe-client.js';

export interface LeaseOptions {
  /**
   * The number of seconds after which other callers take over if this process dies or loses its connection. Default 10. The lease is renewed
   * three times in each such period.
   */
  readonly ttlSeconds?: number;
  /** Another name for `ttlSeconds`. */
  readonly ttl?: number;
  /** A lease session to share instead of one of its own; it is left open. Callers that share it still exclude each other. */
  readonly lease?: HeldLease;
}

const TTL_SECONDS_DEFAULT = 10;

/**
 * `act` under the lease. It waits as long as its caller lets it: a lease of its own that is lost meanwhile, with its place, is replaced by another.
 * One that the caller shares is the caller's business. `what` begins the message of a deadline. A lease of its own is closed when `act` fails;
 * otherwise what it returned owns it. `once`: for what is no wait; the first trouble ends it.
 */
export async function underLease<T>(
  client: RecipeClient,
  options: LeaseOptions & WaitLimits,
  what: string,
  act: (attempt: Attempt) => Promise<T>,
  once = false,
): Promise<T> {
  const listening = new Listening(client);
  const { clock } = client.raw;
  const { timeoutMs = Infinity } = options;
  using limits = new WaitScope(clock, timeoutMs, () => listening.explain(what), options.signal);
  const { lease: shared } = options;
  const open = (): Promise<HeldLease> => openLease(client, options, limits.signal);
  for (let failures = 0; ; failures++) {
    await backoff(failures, limits.signal, client.raw);
    const lease =
      shared ?? (once ? await open() : await patiently(open, limits.signal, listening.client.raw));
    using scope = new WaitScope(clock, Infinity, () => what, lease.signal, limits.signal);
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

/** The lease ran out, or the place under it is gone: another may do. */
function isLoss(error: unknown): boolean {
  return error instanceof KvError && ['leaseLost', 'leaseNotFound', 'lost'].includes(error.code);
}

/** Remembers the last trouble of a client's waiting calls. */
class Listening {
  readonly client: RecipeClient;
  #trouble: KvError | undefined;
  #hasAnswer = false;

  constructor({ kv, lease, raw }: RecipeClient) {
    const onTrouble = (trouble: KvError | undefined): void => {
      this.#trouble = trouble;
      this.#hasAnswer ||= trouble === undefined;
    };
    const ambient = {
      clock: raw.clock,
      random: (): number => raw.random(),
      get wasConnected(): boolean {
        return raw.wasConnected === true;
      },
      onTrouble,
    };
    this.client = { kv, lease, raw: ambient };
  }

  /** Of a deadline: the store's silence, or somebody else's patience. */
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
