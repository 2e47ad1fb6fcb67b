/**
 * Keys that expire: a put with `ttlSeconds` gets a lease of its own, which is never renewed.
 *
 * The client revokes such a lease as soon as it knows that the key does not use it: the write did not happen, or a later write of this client has
 * replaced or deleted the key. Otherwise a heartbeat that is written every second with a TTL of an hour would keep 3,600 leases in the store.
 */
import type { DeleteRangeRequest, PutRequest, TxnRequest, TxnResponse } from '@kv/proto/kv';
import { LeaseGrantRequest, leaseService } from '@kv/proto/lease';
import { latin1 } from '../calls/bytes.js';
import { callSettings } from '../calls/call-options.js';
import { isUnknown, KvError } from '../calls/errors.js';
import { refuseIdempotencyKey, withoutIdempotency } from '../calls/metadata.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { atMost, GIVE_UP_MS_MAX } from '../calls/wait.js';
import type { WriteOptions } from '../operations/operation.js';

export interface ExpiryOptions {
  /** The key is deleted this many seconds after the put, unless it is put again. A whole number; the server may lengthen a short time. */
  readonly ttlSeconds?: number;
  /** Another name for `ttlSeconds`. */
  readonly ttl?: number;
}

/** The number of keys whose leases a client remembers. The leases of older keys are left to expire. */
const KEYS_MAX = 10_000;

/** A write that took effect. */
export type AppliedWrite = PutRequest | DeleteRangeRequest;

interface Attachment {
  readonly lease: bigint;
  /** The revision of the put that attached the lease. */
  readonly revision: number;
  readonly expiresAtMs: number;
}

/** The leases that one client has granted for `ttlSeconds`. */
export class KeyLeases {
  static readonly #ofClient = new WeakMap<RawClient, KeyLeases>();

  readonly #raw: RawClient;
  /** Leases that no put has attached yet, with the time at which they expire. */
  readonly #unused = new Map<bigint, number>();
  /** By the key as a latin1 string, so that `<` is byte order. The oldest entry comes first. */
  readonly #attached = new Map<string, Attachment>();

  /** All namespaces of a client share one instance, because they can write the same keys. */
  static of(raw: RawClient): KeyLeases {
    const leases = KeyLeases.#ofClient.get(raw) ?? new KeyLeases(raw);
    KeyLeases.#ofClient.set(raw, leases);
    return leases;
  }

  private constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /** False for a client that does not use `ttlSeconds`, whose writes then skip `applied`. */
  get isInUse(): boolean {
    return this.#unused.size > 0 || this.#attached.size > 0;
  }

  /** Calls `write` with the options in which `ttlSeconds` is replaced by a new lease, and revokes that lease if `write` did not use it. */
  async withExpiry<Options extends WriteOptions & ExpiryOptions & CallSettings, Result>(
    options: Options,
    write: (options: Options) => Promise<Result>,
  ): Promise<Result> {
    const { ttlSeconds, ttl, ...rest } = options;
    const seconds = ttlSeconds ?? ttl;
    if (seconds === undefined) return write(options);
    if (options.lease !== undefined || options.ignoreLease === true) {
      const message = 'a put with `ttlSeconds` has a lease of its own: `lease` says otherwise';
      throw new KvError('config', message, { outcome: 'definite' });
    }
    refuseIdempotencyKey(
      options.metadata,
      'a write with `ttlSeconds`',
      'grant a lease first, and pass it as `lease`',
    );
    const request = LeaseGrantRequest.create({ TTL: BigInt(seconds) });
    const { ID: id, TTL } = await this.#raw.call(
      leaseService.leaseGrant,
      request,
      callSettings(options),
    );
    this.#unused.set(id, this.#raw.clock.monotonicMs() + Number(TTL) * 1_000);
    try {
      return await write({ ...rest, lease: id } as Options);
    } catch (error) {
      // The put may have been applied, and revoking its lease would then delete the key.
      if (isUnknown(error) || options.signal?.aborted === true) this.#unused.delete(id);
      throw error;
    } finally {
      if (this.#unused.delete(id)) await this.#revokeEmpty([id], options);
    }
  }

  /** Notes the writes of one revision, and revokes the leases that they have left without a key. Never rejects. */
  async applied(
    writes: readonly AppliedWrite[],
    revision: number,
    settings: CallSettings,
  ): Promise<void> {
    const replaced = writes.flatMap((write) =>
      'rangeEnd' in write ? this.#deleted(write, revision) : this.#put(write, revision),
    );
    if (replaced.length > 0) await this.#revokeEmpty(replaced, settings);
  }

  #put({ key, lease, ignoreLease }: PutRequest, revision: number): readonly bigint[] {
    const name = latin1(key);
    const before = this.#attached.get(name);
    if (ignoreLease || before?.lease === lease) return [];
    const expiresAtMs = this.#unused.get(lease);
    this.#unused.delete(lease);
    // The responses to concurrent puts arrive in any order: this put has already been overwritten.
    if (before !== undefined && before.revision > revision) {
      return expiresAtMs === undefined ? [] : [lease];
    }
    const replaced = this.#detach(name, revision);
    if (expiresAtMs !== undefined) this.#attached.set(name, { lease, revision, expiresAtMs });
    if (this.#attached.size > KEYS_MAX) {
      const [oldest = ''] = this.#attached.keys();
      this.#attached.delete(oldest);
    }
    return replaced;
  }

  #deleted({ key, rangeEnd }: DeleteRangeRequest, revision: number): readonly bigint[] {
    const from = latin1(key);
    if (rangeEnd.length === 0) return this.#detach(from, revision);
    const end = latin1(rangeEnd);
    return [...this.#attached.keys()]
      .filter((name) => name >= from && (end === '\0' || name < end))
      .flatMap((name) => this.#detach(name, revision));
  }

  /** Forgets the lease that a key had up to `revision`, and returns it unless it has expired. */
  #detach(name: string, revision: number): readonly bigint[] {
    const before = this.#attached.get(name);
    if (before === undefined || before.revision > revision) return [];
    this.#attached.delete(name);
    return before.expiresAtMs > this.#raw.clock.monotonicMs() ? [before.lease] : [];
  }

  /** The caller's write is complete, so a failure here is not reported: the lease then expires by itself. */
  async #revokeEmpty(ids: readonly bigint[], options: CallSettings): Promise<void> {
    const { signal: _signal, metadata = [], ...rest } = callSettings(options);
    const settings = { ...rest, metadata: withoutIdempotency(metadata) };
    const revokeAll = async (): Promise<void> => {
      for (const id of ids) {
        // The application may have attached other keys to the lease, whose id it can read from the pair.
        const { TTL, keys } = await this.#raw.call(
          leaseService.leaseTimeToLive,
          { ID: id, keys: true },
          settings,
        );
        if (TTL < 0n || keys.length > 0) continue;
        await this.#raw.call(leaseService.leaseRevoke, { ID: id }, settings);
      }
    };
    await atMost(GIVE_UP_MS_MAX, revokeAll(), this.#raw);
  }
}

/** The puts and deletes of the branches that the server took. */
export function writesOf(request: TxnRequest, response: TxnResponse): readonly AppliedWrite[] {
  const branch = response.succeeded ? request.success : request.failure;
  return branch.flatMap(({ request: operation }, at): readonly AppliedWrite[] => {
    const result = response.responses[at]?.response;
    if (operation?.$case === 'requestTxn' && result?.$case === 'responseTxn') {
      return writesOf(operation.value, result.value);
    }
    const isWrite = operation?.$case === 'requestPut' || operation?.$case === 'requestDeleteRange';
    return isWrite ? [operation.value] : [];
  });
}
