/** Leases: timers in the store that delete their keys unless a client renews them. */
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  leaseService,
} from '@kv/proto/lease';
import { checked } from '../calls/call-options.js';
import { withOutcome } from '../calls/errors.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { untilClosed } from '../calls/until-closed.js';
import { WaitScope } from '../calls/wait.js';
import { copyOf, counterFromWire, identifierToWire } from '../data/data.js';
import { withJson } from '../data/to-json.js';
import { keepAliveMessages, renewOnce } from './messages.js';
import { LeaseSession, checkMargin, type LeaseSessionOptions } from './session.js';

/** A lease that was granted or renewed. Pass it as the option `lease` of a put. */
export interface Lease {
  readonly id: bigint;
  /** The time to live that the server granted, in seconds. */
  readonly ttlSeconds: number;
}

/** The result of `LeaseClient.find`. */
export interface LeaseState {
  readonly id: bigint;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  /** The keys that are attached to the lease. It is empty unless `find` was called with `keys: true`. */
  readonly keys: readonly Uint8Array[];
}

/**
 * Grants, renews and revokes leases; available as `client.lease`. When a lease expires or is revoked, its keys are
 * deleted.
 */
export class LeaseClient {
  readonly #raw: RawClient;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /**
   * Grants a lease that expires after `ttlSeconds` unless it is renewed. The server may raise a short TTL to its
   * minimum. By default, or with an `id` of `0n`, the server chooses the ID. Use `session` for a lease that renews
   * itself.
   *
   * @throws `TypeError` unless `ttlSeconds` is a positive integer.
   */
  async grant(
    ttlSeconds: number,
    options: CallSettings & { readonly id?: bigint } = {},
  ): Promise<Lease> {
    checkTtl(ttlSeconds);
    checked(options, 'lease.grant');
    const request = LeaseGrantRequest.create({
      TTL: BigInt(ttlSeconds),
      ID: identifierToWire('id', options.id ?? 0n),
    });
    const answer = await this.#raw.call(leaseService.leaseGrant, request, options);
    return withJson({ id: answer.ID, ttlSeconds: counterFromWire('ttl', answer.TTL) });
  }

  /**
   * Grants a lease that renews itself until it is closed. If renewals fail, the session reports the loss before the
   * server expires the lease.
   *
   * @example
   * ```ts
   * await using session = await client.lease.session(10);
   * await client.kv.put('workers/1', 'alive', { lease: session });
   * await work(session.signal);
   * ```
   */
  async session(ttlSeconds: number, options: LeaseSessionOptions = {}): Promise<LeaseSession> {
    checkTtl(ttlSeconds);
    checkMargin(ttlSeconds, checked(options, 'lease.session').marginMs);
    const sentAtMs = this.#raw.clock.monotonicMs();
    const { marginMs: _margin, ...settings } = options;
    const granted = await this.grant(ttlSeconds, settings);
    return new LeaseSession(this.#raw, { ...granted, sentAtMs }, options);
  }

  /** Revokes the lease and deletes its keys. Rejects with `leaseNotFound` if it does not exist. */
  async revoke(id: bigint, settings: CallSettings = {}): Promise<void> {
    const request = LeaseRevokeRequest.create({ ID: identifierToWire('id', id) });
    await this.#raw.call(leaseService.leaseRevoke, request, checked(settings, 'write'));
  }

  /**
   * Returns the remaining time of a lease and, with `keys: true`, its keys. Resolves with undefined if the lease does
   * not exist.
   */
  async find(
    id: bigint,
    options: CallSettings & { readonly keys?: boolean } = {},
  ): Promise<LeaseState | undefined> {
    checked(options, 'lease.find');
    const request = LeaseTimeToLiveRequest.create({
      ID: identifierToWire('id', id),
      keys: options.keys ?? false,
    });
    const answer = await this.#raw.call(leaseService.leaseTimeToLive, request, options);
    if (answer.TTL < 0n) return undefined;
    return withJson({
      id: answer.ID,
      remainingSeconds: counterFromWire('ttl', answer.TTL),
      grantedSeconds: counterFromWire('granted ttl', answer.grantedTTL),
      keys: answer.keys.map(copyOf),
    });
  }

  /** Returns the IDs of all leases. */
  async list(settings: CallSettings = {}): Promise<readonly bigint[]> {
    const answer = await this.#raw.call(leaseService.leaseLeases, {}, checked(settings, 'read'));
    return answer.leases.map(({ ID }) => ID);
  }

  /** Renews the lease once. Rejects with `leaseNotFound` if it has expired or was revoked. */
  async renew(
    id: bigint,
    settings: Pick<CallSettings, 'signal' | 'timeoutMs'> = {},
  ): Promise<Lease> {
    const wireId = identifierToWire('id', id);
    const { signal, timeoutMs = this.#raw.timeoutMs } = checked(settings, 'wait');
    const what = (): string => 'the lease was not renewed';
    const scope = new WaitScope(this.#raw.clock, timeoutMs, what, signal);
    try {
      const answer = await renewOnce(this.#raw, wireId, { signal: scope.signal });
      return withJson({ id: answer.ID, ttlSeconds: counterFromWire('ttl', answer.TTL) });
    } catch (error) {
      // The renewal may have reached the server even though the wait has ended.
      throw error === scope.signal.reason ? withOutcome(error, 'unknown') : error;
    } finally {
      scope[Symbol.dispose]();
    }
  }

  /**
   * Renews the lease at once and then after each third of its TTL, and yields each renewal. It renews only while you
   * iterate. The loop ends when the lease is gone or could not be renewed in time, or when the client closes.
   */
  keepAlive(
    id: bigint,
    settings: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Lease, void, undefined> {
    checked(settings, 'stream');
    return untilClosed(this.#raw, settings.signal, (signal) => this.#keepAlive(id, { signal }));
  }

  async *#keepAlive(
    id: bigint,
    settings: { readonly signal?: AbortSignal },
  ): AsyncGenerator<Lease, void, undefined> {
    for await (const answer of keepAliveMessages(this.#raw, identifierToWire('id', id), settings)) {
      yield withJson({ id: answer.ID, ttlSeconds: counterFromWire('ttl', answer.TTL) });
    }
  }
}

function checkTtl(ttlSeconds: number): void {
  if (Number.isSafeInteger(ttlSeconds) && ttlSeconds > 0) return;
  throw new TypeError(`ttlSeconds must be a whole number above 0, is ${String(ttlSeconds)}`);
}
