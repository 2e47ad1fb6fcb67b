/** The idempotency key of one write, and the decision whether to send the write again. docs/reference/idempotency.md has the protocol. */
import { findWireErrorKey } from '@kv/proto/errors';
import {
  IDEMPOTENCY_KEY,
  IDEMPOTENCY_RETRY,
  IDEMPOTENCY_SINCE,
  idempotencyErrors,
  wroteNothing,
} from '@kv/proto/idempotency';
import type { StatusError } from '@kv/rpc/client';
import { RpcCode } from '@kv/rpc/port';
import { notSent, type Support } from './idempotency-support.js';
import { outcomeOf } from './retry.js';
import type { CallMetadata } from './settings.js';

const KEYED_METHODS: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Put',
  '/etcdserverpb.KV/DeleteRange',
  '/etcdserverpb.KV/Txn',
  '/etcdserverpb.KV/Compact',
  '/etcdserverpb.Lease/LeaseGrant',
  '/etcdserverpb.Lease/LeaseRevoke',
]);

/** After this many first attempts whose `since` had expired, the write is sent without a key. */
const REFUSALS_MAX = 3;

const KEY_PREFIX_BYTES = 12;

/** Returns whether the client attaches a key to this call. A caller who passes a key in the metadata also decides about retries. */
export function takesKey(methodPath: string, headers: CallMetadata): boolean {
  return KEYED_METHODS.has(methodPath) && !has(headers, IDEMPOTENCY_KEY);
}

/** Returns whether the caller has passed all that a retry needs. A key alone protects a write only while its result is kept. */
export function hasOwnKeyAndSince(methodPath: string, headers: CallMetadata): boolean {
  return (
    KEYED_METHODS.has(methodPath) &&
    has(headers, IDEMPOTENCY_KEY) &&
    has(headers, IDEMPOTENCY_SINCE)
  );
}

function has(headers: CallMetadata, wanted: string): boolean {
  return headers.some(([name]) => name === wanted);
}

/** Makes the keys of one client: 96 random bits and a counter. */
export class IdempotencyKeys {
  #prefix: string | undefined;
  #count = 0;

  next(): string {
    // The option `random` is not used: clients whose tests give them the same seed would get each other's results.
    this.#prefix ??= btoa(
      String.fromCharCode(...crypto.getRandomValues(new Uint8Array(KEY_PREFIX_BYTES))),
    );
    return this.#prefix + (this.#count++).toString(36);
  }
}

export class KeyedWrite {
  /** Whether an attempt with a key may have been applied. From then on, every attempt is a retry, and no failure is definite. */
  isRetry = false;
  /** Undefined if the key is the caller's. Only the caller can then start again with a new key or `since`. */
  readonly #keys: IdempotencyKeys | undefined;
  readonly #retryMark: CallMetadata = [[IDEMPOTENCY_RETRY, 'true']];
  /** The key and the `since` of the last attempt, or undefined if it had none or has not left. */
  #sent: CallMetadata | undefined;
  #first: CallMetadata = [];
  #refusals = 0;

  /** Takes the source of the client's keys, or the caller's metadata if that has a key and a `since`. */
  constructor(source: IdempotencyKeys | CallMetadata) {
    if (source instanceof IdempotencyKeys) this.#keys = source;
    else if (has(source, IDEMPOTENCY_RETRY)) this.#retryMark = [];
  }

  /** Whether the next attempt needs a confirmed connection. A caller with its own key relies on that from the first attempt on. */
  get needsConfirmation(): boolean {
    return this.isRetry || this.#keys === undefined;
  }

  /** Returns the metadata for the next attempt, or undefined if it has no key. Throws if it must not use this connection. */
  begin({ isConfirmed, since }: Support): CallMetadata | undefined {
    if (this.needsConfirmation && !isConfirmed)
      throw notSent('the endpoint has not confirmed that it takes idempotency keys');
    if (this.isRetry) {
      this.#sent = [...this.#first, ...this.#retryMark];
    } else if (this.#keys === undefined) {
      this.#sent = [];
    } else if (since !== '' && this.#refusals < REFUSALS_MAX) {
      this.#sent = this.#first = [
        [IDEMPOTENCY_KEY, this.#keys.next()],
        [IDEMPOTENCY_SINCE, since],
      ];
    }
    return this.#sent;
  }

  /**
   * Records that an attempt has failed. Returns `retry` if it is to be repeated until the deadline, and `renew` if it was a first attempt
   * that needs a new `since`. Returns undefined if the rules for calls without a key decide.
   */
  failed(error: StatusError): 'retry' | 'renew' | undefined {
    const hadKey = this.#sent !== undefined;
    this.#sent = undefined;
    if (!hadKey) return this.isRetry && error.unprocessed ? 'retry' : undefined;
    if (wroteNothing(error.message)) {
      // No attempt with this key has had an effect, and none ever will, so a new write with a new key can get the lost response.
      this.isRetry = false;
      return this.#keys && 'retry';
    }
    if (outcomeOf(error) === 'unknown') this.isRetry = true;
    if (this.isRetry) return isTemporary(error) ? 'retry' : undefined;
    const { off, expired } = idempotencyErrors;
    if (error.message !== off.message && error.message !== expired.message) return undefined;
    this.#refusals++;
    return this.#keys && 'renew';
  }
}

function isTemporary({ grpcCode, message, isLocal, unprocessed }: StatusError): boolean {
  if (unprocessed || grpcCode === RpcCode.unavailable) return true;
  if (grpcCode === RpcCode.deadlineExceeded || grpcCode === RpcCode.cancelled) return true;
  // A stream that was reset has a local status. So has a response that is too large for this client, which a retry would get again.
  if (isLocal) return grpcCode === RpcCode.internal;
  const key = findWireErrorKey(message);
  return key === 'proposalDropped' || key === 'stopped' || key === 'tooManyRequests';
}
