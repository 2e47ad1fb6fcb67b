/**
 * A lease that renews itself, and reports its loss before the server can have expired it.
 *
 * The server counts the TTL from when it handles a renewal, which is not before the client sent it. So `sent + TTL` on
 * the client's monotonic clock is never later than the expiry at the server. The session subtracts a margin for clock
 * drift, and from that time on the lease counts as lost, whatever the network does.
 */
import { RpcCode, StatusError } from '@kv/rpc/port';
import type { Timer } from '../calls/clock.js';
import { KvError } from '../calls/errors.js';
import type { LastCall } from '../calls/farewells.js';
import type { RawClient } from '../calls/raw.js';
import { isPassing } from '../calls/troubles.js';
import { withJson } from '../data/to-json.js';
import { renewOnce } from './messages.js';

/** Options of `LeaseClient.session`. */
export interface LeaseSessionOptions {
  /** The ID of the lease. By default the server chooses it. */
  readonly id?: bigint;
  /**
   * How long before its earliest possible expiry the lease counts as lost, in milliseconds. It allows for clock drift,
   * and must be less than the TTL. Default: a tenth of the TTL, at most 1,000.
   */
  readonly marginMs?: number;
  /** Cancels the request that grants the lease. It does not close the session later. */
  readonly signal?: AbortSignal;
  /** The time limit of the request that grants the lease, in milliseconds. It defaults to the client's. */
  readonly timeoutMs?: number;
}

/** The granted lease, and the time at which the request for it was sent. */
export interface GrantedLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly sentAtMs: number;
}

/** A renewal without a response after this fraction of the TTL is retried, on another connection if there is one. */
const ATTEMPT_PART = 1 / 6;
const ATTEMPT_MS_MIN = 250;
const RETRY_MS = 200;
/** Other callers wait for the revocation, and one that reaches a broken member is lost. So its time is divided among several attempts. */
const REVOKE_MS_MAX = 5_000;
const REVOKE_ATTEMPTS = 3;

/**
 * A lease that renews itself three times per TTL, and reports its loss before the server can have expired it. Create it
 * with `client.lease.session`. Close it, or declare it with `await using`.
 */
export class LeaseSession implements AsyncDisposable {
  readonly id: bigint;
  /** The time to live that the server granted, in seconds. */
  readonly ttlSeconds: number;
  readonly #raw: RawClient;
  readonly #marginMs: number;
  readonly #controller = new AbortController();
  readonly #stop = new AbortController();
  readonly #lost: Promise<KvError>;
  #tellLost: (error: KvError) => void = () => undefined;
  #endsAtMs: number;
  #endTimer: Timer | undefined;
  readonly #renewing: Promise<void>;
  #lastFailure: unknown;
  /** When the timer of the renewals is due, and by how much such timers were late since the last renewal that came in time. */
  #wakeAtMs = Infinity;
  #pausedMs = 0;
  #closing: Promise<void> | undefined;
  /** Unregisters the callback that revokes the lease when the client closes. */
  readonly #stay: () => void;

  /** See `LeaseClient.session`. */
  constructor(raw: RawClient, granted: GrantedLease, options: LeaseSessionOptions) {
    this.id = granted.id;
    this.ttlSeconds = granted.ttlSeconds;
    withJson(this);
    this.#raw = raw;
    this.#marginMs = options.marginMs ?? Math.min(1_000, granted.ttlSeconds * 100);
    this.#lost = new Promise((resolve) => {
      this.#tellLost = resolve;
    });
    this.#endsAtMs = this.#endAfter(granted.sentAtMs);
    this.#armEnd();
    this.#renewing = this.#renewForEver();
    this.#stay = raw.onClose(async (call) => {
      this.#end(new KvError('closed', 'the client is closed', { outcome: 'definite' }));
      await this.#revoke(call);
    });
  }

  /**
   * Aborts when the lease is lost or the session is closed. Pass it to the work that depends on the lease. Its reason
   * is a `KvError` with the code `leaseLost`, `leaseNotFound` or `closed`.
   */
  get signal(): AbortSignal {
    this.#look();
    return this.#controller.signal;
  }

  /** Resolves with the reason when the lease is lost. It never rejects, and stays pending after `close`. */
  get lost(): Promise<KvError> {
    return this.#lost;
  }

  /**
   * Whether the lease cannot have expired yet. It reads the clock each time, so a process that was paused sees the loss
   * before any timer has run. Check it before each action that depends on the lease.
   */
  get isAlive(): boolean {
    return !this.#controller.signal.aborted && this.remainingMs > 0;
  }

  /** The milliseconds until the lease counts as lost unless it is renewed, or 0 if it is lost or closed. */
  get remainingMs(): number {
    if (this.#controller.signal.aborted) return 0;
    return Math.max(0, this.#endsAtMs - this.#raw.clock.monotonicMs());
  }

  /** Throws the reason of `signal` if the lease may have expired or the session is closed. */
  assertAlive(): void {
    this.signal.throwIfAborted();
  }

  /** Checks the clock, so that a process that was paused notices the loss before any timer has run. */
  #look(): void {
    if (!this.#controller.signal.aborted && this.remainingMs <= 0) this.#lose(this.#ranOut());
  }

  /**
   * Stops renewing and revokes the lease, which deletes its keys at once. It is safe to call this again. The promise also resolves if the
   * server cannot be reached; the lease then expires by itself.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close(true);
    return this.#closing;
  }

  /** Stops renewing without revoking the lease. It then expires, unless another client renews it. */
  release(): Promise<void> {
    this.#closing ??= this.#close(false);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(revoke: boolean): Promise<void> {
    const wasAlive = this.isAlive;
    this.#end(
      new KvError('closed', `the session of lease ${hex(this.id)} is closed`, {
        outcome: 'definite',
        remedy: 'Open a new session with `lease.session`.',
      }),
    );
    if (!revoke || !wasAlive) this.#stay();
    await this.#renewing;
    if (!revoke || !wasAlive || this.#raw.isClosed) return;
    const timeoutMs = Math.min(this.ttlSeconds * 1_000, REVOKE_MS_MAX) / REVOKE_ATTEMPTS;
    for (let attempt = 0; attempt < REVOKE_ATTEMPTS; attempt++) {
      try {
        await this.#revoke((method, request) => this.#raw.call(method, request, { timeoutMs }));
        break;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        // The closing client has cancelled the request, and its callback revokes the lease again.
        if (error.code === 'closed') return;
        if (!isPassing(error)) break;
      }
    }
    this.#stay();
  }

  async #revoke(call: LastCall): Promise<void> {
    const { leaseService, LeaseRevokeRequest } = await import('@kv/proto/lease');
    await call(leaseService.leaseRevoke, LeaseRevokeRequest.create({ ID: this.id }));
  }

  #endAfter(sentAtMs: number): number {
    return sentAtMs + this.ttlSeconds * 1_000 - this.#marginMs;
  }

  #armEnd(): void {
    this.#endTimer?.cancel();
    this.#endTimer = this.#raw.clock.after(this.remainingMs, () => {
      if (this.#controller.signal.aborted) return;
      if (this.remainingMs > 0) this.#armEnd();
      else this.#lose(this.#ranOut());
    });
  }

  async #renewForEver(): Promise<void> {
    const { clock } = this.#raw;
    const periodMs = (this.ttlSeconds * 1_000) / 3;
    let delayMs = periodMs;
    while (!this.#stop.signal.aborted) {
      try {
        this.#expectWake(delayMs);
        await this.#raw.pause(delayMs, this.#stop.signal);
        const sentAtMs = clock.monotonicMs();
        await this.#renew();
        // A late response must not revive the lease, because the application may already have seen `isAlive` as false.
        if (this.remainingMs <= 0) this.#lose(this.#ranOut());
        this.#endsAtMs = Math.max(this.#endsAtMs, this.#endAfter(sentAtMs));
        this.#armEnd();
        this.#wakeAtMs = Infinity;
        this.#pausedMs = 0;
        delayMs = periodMs;
      } catch (error) {
        if (this.#raw.isClosed) this.#end(error);
        else if (error instanceof KvError && error.code === 'leaseNotFound') this.#lose(error);
        else this.#lastFailure = error;
        delayMs = isRefused(error) ? periodMs : Math.min(RETRY_MS, periodMs / 4);
      }
    }
  }

  /** Renews once, and gives up early enough to leave time for another attempt. */
  async #renew(): Promise<void> {
    const attempt = new AbortController();
    const onStop = (): void => {
      attempt.abort(this.#stop.signal.reason);
    };
    this.#stop.signal.addEventListener('abort', onStop, { once: true });
    const limitMs = Math.max(ATTEMPT_MS_MIN, this.ttlSeconds * 1_000 * ATTEMPT_PART);
    this.#expectWake(limitMs);
    const timer = this.#raw.clock.after(limitMs, () => {
      // This status counts against the endpoint, so that the next attempt looks for another member.
      const message = `no answer to a renewal within ${Math.round(limitMs)} ms`;
      attempt.abort(new StatusError(RpcCode.unavailable, message, { isLocal: true }));
    });
    try {
      this.#stop.signal.throwIfAborted();
      await renewOnce(this.#raw, this.id, { signal: attempt.signal });
    } finally {
      timer.cancel();
      this.#stop.signal.removeEventListener('abort', onStop);
    }
  }

  /** Notes when the renewals continue at the latest. They are later only if this process does not run, whatever the network does. */
  #expectWake(delayMs: number): void {
    const nowMs = this.#raw.clock.monotonicMs();
    this.#pausedMs += Math.max(0, nowMs - this.#wakeAtMs);
    this.#wakeAtMs = nowMs + delayMs;
  }

  #ranOut(): KvError {
    const message = `lease ${hex(this.id)} could not be renewed within its ${this.ttlSeconds} s`;
    const details = { outcome: 'definite', cause: this.#lastFailure } as const;
    this.#expectWake(Infinity);
    const pausedSeconds = Math.floor(this.#pausedMs / 100) / 10;
    if (pausedSeconds < this.ttlSeconds / 3) return new KvError('leaseLost', message, details);
    const pause = `this process was frozen, or its event loop was blocked, for at least ${pausedSeconds} s`;
    return new KvError('leaseLost', `${pause}, so ${message}`, {
      ...details,
      remedy:
        'Choose a time to live above the longest pause, or move blocking work to a worker thread.',
    });
  }

  #lose(error: KvError): void {
    if (this.#controller.signal.aborted) return;
    this.#end(error);
    this.#stay();
    this.#tellLost(error);
  }

  #end(reason: unknown): void {
    if (this.#controller.signal.aborted) return;
    this.#endTimer?.cancel();
    this.#stop.abort(reason);
    this.#controller.abort(reason);
  }
}

/** A quick retry does not help with these errors, and a wrong password costs the server a slow hash each time. */
const REFUSALS: ReadonlySet<string> = new Set([
  'authFailed',
  'userEmpty',
  'invalidAuthToken',
  'permissionDenied',
]);

function isRefused(error: unknown): boolean {
  return error instanceof KvError && REFUSALS.has(error.code);
}

/**
 * Throws `TypeError` for an invalid margin. A negative one would report the loss after the expiry (invariant C6 in
 * DESIGN.md), and one as long as the TTL would report it at once.
 */
export function checkMargin(ttlSeconds: number, marginMs = 0): void {
  if (marginMs >= 0 && marginMs < ttlSeconds * 1_000) return;
  const text = `marginMs must be from 0 to below the ${ttlSeconds} s of the lease, is ${marginMs}`;
  throw new TypeError(text);
}

function hex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}
