/**
 * Runs one unary call: chooses a connection, adds the token, and retries within the deadline (invariants C1 and C2 in
 * DESIGN.md).
 */
import { findWireErrorKey } from '@kv/proto/errors';
import type { CallOptions, Channel, Endpoint, LargeResponseListener } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import { pause, type Timer } from './clock.js';
import { CallScope, DeadlineReached } from './deadline.js';
import { describeUnconnected, withOutcome } from './errors.js';
import { hedgedRead } from './health/hedge.js';
import type { Hooks } from './hooks.js';
import { IdempotencySupport, notSent } from './idempotency-support.js';
import { IdempotencyKeys, KeyedWrite, hasOwnKeyAndSince, takesKey } from './keyed-write.js';
import type { CheckedOptions } from './options.js';
import { inOwnContext } from './own-context.js';
import type { Lent, Pool } from './pool.js';
import {
  ATTEMPTS_MAX,
  isLastingRefusal,
  isOfLearner,
  isRead,
  isRepeatable,
  mayHedge,
  mayRepeat,
  needsVoter,
  outcomeOf,
  pauseBeforeMs,
  pauseBeforeRetryMs,
} from './retry.js';
import { isRenewable, type TokenSource } from './token.js';
import { unlessAborted } from './wait.js';

/** The API version that the client sends with every request. */
const CLIENT_API_VERSION = '3.7';
/** The limit on token renewals in one call, so that a server that rejects every token cannot cause an endless loop. */
const RENEWALS_MAX = 3;
/** A read that has waited for one endpoint for this fraction of its time limit moves to another. */
const READ_ATTEMPT_PART = 1 / 3;
const READ_ATTEMPT_MS_MIN = 1_000;
const READ_ATTEMPT_MS_MAX = 10_000;
/** No read is repeated on a new connection sooner than this. */
const HEDGE_MS_MIN = 250;

/** The server may see a deadline expire this much earlier than the client, because it has its own clock and timers. */
const LIMIT_SLACK_MS = 50;

type Metadata = CallOptions['metadata'];

/** The request of one call, and the state of its attempts. */
export interface Call {
  readonly path: string;
  readonly request: Uint8Array;
  readonly scope: CallScope;
  readonly timeoutMs: number;
  readonly named: Endpoint | undefined;
  readonly withToken: boolean;
  readonly headers: Metadata;
  readonly hookState: unknown;
  readonly startMs: number;
  readonly onLargeResponse: LargeResponseListener | undefined;
  readonly retryOwnKey: boolean;
  /** Whether the caller has received a part of the response. */
  isInParts: boolean;
  /** Whether the request may have been sent. */
  handedOver: boolean;
  /** Set if the call is a write that gets an idempotency key where the cluster takes one. */
  write: KeyedWrite | undefined;
  attempts: number;
  endpoint: Endpoint | undefined;
  /** The last status that the call has received, if that is a lasting refusal of a read. */
  refusal: StatusError | undefined;
}

export class Caller {
  readonly #options: CheckedOptions;
  readonly #pool: Pool;
  readonly #token: TokenSource;
  readonly #hooks: Hooks;
  readonly #support: IdempotencySupport;
  readonly #keys = new IdempotencyKeys();
  /**
   * The metadata of all calls that have no headers of their own. They share one array, so that the transport can
   * recognize it.
   */
  #common: { readonly token: string | undefined; readonly metadata: Metadata } | undefined;

  constructor(options: CheckedOptions, pool: Pool, token: TokenSource, hooks: Hooks) {
    this.#options = options;
    this.#pool = pool;
    this.#token = token;
    this.#hooks = hooks;
    this.#support = new IdempotencySupport(options.clock);
  }

  connectionChanged(endpoint: Endpoint): void {
    this.#support.forget(endpoint);
  }

  /** Rejects with `StatusError`, `KvError` (no connection) or the reason of the scope's signal. */
  async send(call: Call): Promise<Uint8Array> {
    const { clock, onFailedAttempt } = this.#options;
    let renewals = 0;
    if (this.#options.exactlyOnce && takesKey(call.path, call.headers)) {
      call.write = new KeyedWrite(this.#keys);
    } else if (call.retryOwnKey && hasOwnKeyAndSince(call.path, call.headers)) {
      call.write = new KeyedWrite(call.headers);
    }
    for (let attempt = 0; ; attempt++) {
      call.attempts = attempt;
      const pauseOf = call.write?.isRetry === true ? pauseBeforeRetryMs : pauseBeforeMs;
      const pauseMs = pauseOf(attempt, this.#endpointCount(call), this.#options.random());
      if (pauseMs > 0) await pause(pauseMs, call.scope.signal, clock);
      const token = await this.#tokenFor(call);
      try {
        call.attempts = attempt + 1;
        return await this.#attempt(call, token);
      } catch (error) {
        if (error instanceof StatusError)
          call.refusal = isLastingRefusal(call.path, error, this.#endpointCount(call))
            ? error
            : undefined;
        const next = error instanceof StatusError ? call.write?.failed(error) : undefined;
        if (error instanceof StatusError && outcomeOf(error) === 'definite')
          call.handedOver = false;
        // However this attempt has ended, an earlier one may have been applied.
        if (call.write?.isRetry === true) call.handedOver = true;
        const failure = {
          methodPath: call.path,
          attempt,
          endpoint: call.endpoint,
          error: this.#reason(error),
        };
        inOwnContext(() => {
          onFailedAttempt(failure);
        });
        // A write with a key is retried until its deadline, however many attempts that takes.
        const isLast = attempt + 1 >= ATTEMPTS_MAX && next !== 'retry';
        if (!(error instanceof StatusError) || isLast || call.isInParts) throw error;
        if (next === 'renew' && call.endpoint !== undefined) this.#support.forget(call.endpoint);
        if (
          call.withToken &&
          this.#token.canRenew &&
          renewals < RENEWALS_MAX &&
          isRenewable(error.message)
        ) {
          renewals += 1;
          // A member that has stepped aside issues tokens that only it accepts. So a member that refuses a new token is asked for its own.
          const issuer = renewals > 1 ? call.named?.text : undefined;
          await authenticated(call, this.#token.renew(token, issuer));
        } else if (next === undefined && !this.#mayRepeat(call, error)) {
          throw error;
        }
        this.#hooks.retry({ ...failure, endpoint: call.endpoint?.text }, call.hookState);
      }
    }
  }

  #mayRepeat(call: Call, error: StatusError): boolean {
    // One name that has led to a voter before will do so again, because the pool replaces a connection to a learner.
    if (isOfLearner(error) && call.named === undefined && this.#pool.monitor.wasServed) return true;
    return mayRepeat(call.path, error, this.#endpointCount(call));
  }

  #tokenFor(call: Call): Promise<string | undefined> | string | undefined {
    if (!call.withToken) return undefined;
    const token = this.#token.current();
    return typeof token === 'object' ? authenticated(call, token) : token;
  }

  #endpointCount({ named }: Call): number {
    return named === undefined ? this.#pool.endpointCount : 1;
  }

  async #attempt(call: Call, token: string | undefined): Promise<Uint8Array> {
    call.endpoint = undefined;
    const { signal } = call.scope;
    signal.throwIfAborted();
    const lent =
      this.#pool.take(call.named) ??
      (await this.#pool.acquire(signal, call.named, call.scope.remainingMs));
    call.endpoint = lent.channel.endpoint;
    const admitted = this.#pool.admit(lent, call.named, signal);
    if (admitted !== undefined) await admitted;
    const found = call.write && this.#keyMetadata(call, call.write, lent);
    const keyed = found instanceof Promise ? await found : found;
    call.handedOver = true;
    const limited =
      keyed !== undefined || isRepeatable(call.path) ? this.#limited(call, lent) : undefined;
    // V8 creates a function in the old generation if its literal is assigned directly to a property. Such a function would keep the call and its
    // response until the next full collection.
    const onFrozen: typeof lent.use.onFrozen = (error) => {
      if (!call.isInParts) limited?.scope.abort(error);
    };
    lent.use.onFrozen = onFrozen;
    const common = this.#metadata(call, token);
    const metadata = keyed === undefined ? common : [...common, ...keyed];
    const options = callOptions(call.scope, metadata, limited?.scope.signal);
    if (limited !== undefined || call.onLargeResponse !== undefined) {
      const onLargeResponse: typeof options.onLargeResponse = (byteLength, resume) => {
        // The endpoint is responding. A large response can take longer than an attempt may, and would do so on every other endpoint, too.
        limited?.limit?.cancel();
        const take = call.onLargeResponse?.(byteLength, resume);
        call.isInParts = take !== undefined;
        return take;
      };
      options.onLargeResponse = onLargeResponse;
    }
    // An attempt with a limit of its own soon finds another member by itself.
    if (call.named === undefined && limited === undefined) lent.use.supervisedAs = 'call';
    try {
      const answer = await this.#exchange(call, lent, options);
      lent.release('answered');
      if (call.named === undefined && needsVoter(call.path)) this.#pool.monitor.wasServed = true;
      return answer;
    } catch (error) {
      if (options.neverSent === true) call.handedOver = false;
      throw this.#judge(call, lent, error);
    } finally {
      endAttempt(limited);
    }
  }

  /** Returns the idempotency metadata for an attempt on this connection, or undefined if it gets none. If it fails, it releases `lent`. */
  #keyMetadata(
    call: Call,
    write: KeyedWrite,
    lent: Lent,
  ): Metadata | undefined | Promise<Metadata | undefined> {
    const support = this.#support.of(lent.channel, write.isRetry, call.timeoutMs);
    if (!(support instanceof Promise) && !write.needsConfirmation) return write.begin(support);
    const limited = this.#limited(call, lent);
    lent.use.onFrozen = (error) => limited?.scope.abort(notSent(error.message));
    return unlessAborted(Promise.resolve(support), (limited ?? call).scope.signal)
      .then((known) => write.begin(known))
      .catch((error: unknown) => {
        const isLimit = error instanceof DeadlineReached;
        lent.release(isLimit ? 'late' : error instanceof StatusError ? 'lost' : 'abandoned');
        if (!isLimit || call.scope.signal.aborted) throw error;
        throw notSent(`no answer from ${lent.channel.endpoint.text} in time`, error);
      })
      .finally(() => {
        endAttempt(limited);
      });
  }

  /**
   * A read that has no other endpoint to ask, or that has already asked one in vain, is repeated on a new connection when no response comes: all
   * connections of a client may have died silently at once.
   */
  #exchange(call: Call, lent: Lent, options: CallOptions): Promise<Uint8Array> {
    const { channel } = lent;
    const { path, request, scope, timeoutMs } = call;
    const isAlone = this.#endpointCount(call) === 1;
    if (!mayHedge(path) || (!isAlone && call.attempts === 1))
      return channel.unary(path, request, options);
    // With several endpoints the attempt itself ends after `partMs`.
    const partMs = Math.min(READ_ATTEMPT_MS_MAX, timeoutMs * READ_ATTEMPT_PART);
    const read = (on: Channel, signal: AbortSignal): Promise<Uint8Array> => {
      const own = callOptions(scope, options.metadata, signal);
      const listener =
        on === channel ? options.onLargeResponse : call.onLargeResponse && refuseParts;
      if (listener !== undefined) own.onLargeResponse = listener;
      return on.unary(path, request, own);
    };
    const delayMs = Math.max(HEDGE_MS_MIN, isAlone ? partMs : partMs / 2);
    return hedgedRead(channel, read, {
      whenOverdue: (callback) => this.#pool.monitor.whenOverdue(lent.use, delayMs, callback),
      signal: options.signal,
      spare: () => (call.isInParts ? undefined : lent.spare()),
    });
  }

  #metadata({ headers }: Call, token: string | undefined): Metadata {
    if (headers.length > 0) return metadataOf(token, headers, false);
    if (this.#common === undefined || this.#common.token !== token)
      this.#common = { token, metadata: metadataOf(token, [], false) };
    return this.#common.metadata;
  }

  /**
   * Reports the outcome of an attempt to the pool. If the attempt exceeded its own time limit, this turns that into a
   * retryable status.
   */
  #judge(call: Call, lent: Lent, error: unknown): unknown {
    if (error instanceof StatusError) {
      // Otherwise all clients would open a new connection at each election.
      const failure = findWireErrorKey(error.message) === 'leaderChanged' ? 'interrupted' : 'lost';
      const isLost = error.grpcCode === RpcCode.unavailable && !error.unprocessed;
      lent.release(isLost || isOfLearner(error) ? failure : 'answered');
      // The server has the same deadline, and its status or stream reset may arrive before the client's timer fires.
      const isLimit =
        (error.grpcCode === RpcCode.cancelled || error.grpcCode === RpcCode.deadlineExceeded) &&
        call.scope.remainingMs <= LIMIT_SLACK_MS;
      return isLimit ? new DeadlineReached('deadline reached', { cause: error }) : error;
    }
    const isLimit = error instanceof DeadlineReached;
    const movesOn = isLimit && !call.scope.signal.aborted;
    if (movesOn) this.#pool.monitor.gaveUp(lent.use);
    lent.release(isLimit ? 'late' : 'abandoned');
    if (!movesOn) return error;
    const message = `no answer from ${lent.channel.endpoint.text} in time to ask another endpoint`;
    return new StatusError(RpcCode.unavailable, message, { cause: error });
  }

  /** The scope of an attempt that can be repeated at another endpoint. A write without a key gets none, because it cannot be repeated. */
  #limited({ named, timeoutMs, scope, startMs }: Call, { use }: Lent): LimitedAttempt | undefined {
    if (named !== undefined || this.#pool.endpointCount < 2) return undefined;
    const partMs = Math.max(READ_ATTEMPT_MS_MIN, timeoutMs * READ_ATTEMPT_PART);
    const { clock } = this.#options;
    // The upper bound grows with each attempt that reaches it. Otherwise a request that needs longer would start again and again.
    const attemptMs = Math.min(READ_ATTEMPT_MS_MAX + clock.monotonicMs() - startMs, partMs);
    const own = new CallScope(clock, Infinity, scope.signal);
    if (scope.remainingMs <= attemptMs) return { scope: own };
    const limit = this.#pool.monitor.whenOverdue(use, attemptMs, () => {
      own.abort(new DeadlineReached('deadline reached'));
    });
    return { scope: own, limit };
  }

  /**
   * Returns the error for `onFailedAttempt`. If the deadline passed without a connection, it says why there is none.
   */
  #reason(error: unknown): Error {
    const cause = error instanceof Error ? error : new Error(String(error));
    if (!(cause instanceof DeadlineReached) || this.#pool.problems.length === 0) return cause;
    return new DeadlineReached(describeUnconnected(this.#pool.problems), { cause });
  }
}

/** An attempt that can end before its call does. */
interface LimitedAttempt {
  readonly scope: CallScope;
  readonly limit?: Timer;
}

function endAttempt(attempt: LimitedAttempt | undefined): void {
  attempt?.limit?.cancel();
  attempt?.scope[Symbol.dispose]();
}

/** Only one of two concurrent attempts can deliver parts, and the other must not collect them. */
function refuseParts(): never {
  throw new StatusError(RpcCode.cancelled, 'a large response is left to the first attempt');
}

/** The call waits for its authentication as long as it may. If that fails, the call's earlier attempts decide the outcome. */
async function authenticated<T>(call: Call, authentication: Promise<T>): Promise<T> {
  try {
    return await unlessAborted(authentication, call.scope.signal);
  } catch (error) {
    throw withOutcome(error, call.handedOver && !isRead(call.path) ? 'unknown' : 'definite');
  }
}

export function metadataOf(
  token: string | undefined,
  headers: Metadata,
  requireLeader: boolean,
): Metadata {
  const metadata: (readonly [string, string])[] = [
    ['client-api-version', CLIENT_API_VERSION],
    ...headers,
  ];
  if (requireLeader) metadata.push(['hasleader', 'true']);
  if (token !== undefined && token !== '') metadata.push(['token', token]);
  return metadata;
}

/** Pass `signal` if the attempt can end before the call does. */
export function callOptions(
  scope: CallScope,
  metadata: Metadata,
  signal: AbortSignal = scope.signal,
): CallOptions {
  const { remainingMs } = scope;
  return remainingMs === Infinity
    ? { metadata, signal }
    : { metadata, signal, timeoutMs: remainingMs };
}
