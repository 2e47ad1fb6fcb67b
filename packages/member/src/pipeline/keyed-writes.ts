/** Builds the log entry of a write, wrapped with its idempotency key if the call has one. */
import {
  IDEMPOTENCY_KEY,
  IDEMPOTENCY_RETRY,
  IDEMPOTENCY_SINCE,
  idempotencyErrors,
} from '@kv/proto/idempotency';
import { RpcCode, RpcError, type UnaryCall } from '@kv/rpc';
import type { Draft, Proposer } from '../replication/proposer.js';
import type { Since } from '../requests/command.js';
import type { RequestField } from '../requests/entry-codec.js';
import { KEY_BYTES_MAX, KeyedRequest, type Attempt } from '../requests/keyed-write.js';
import type { KeptResults } from '../state/kept-results.js';
import type { Identifiable } from './caller.js';
import { malformedRequest } from './status.js';

const SINCE = /^([1-9a-f][0-9a-f]{0,11})-([0-9a-f]{1,12})$/;

export function formatSince({ epoch, page }: Since): string {
  return `${epoch.toString(16)}-${page.toString(16)}`;
}

export class KeyedWrites {
  readonly #proposer: Pick<Proposer, 'draft' | 'draftKeyed'>;
  readonly #results: Pick<KeptResults, 'isOn' | 'counts'>;
  /** The `idempotency-since` that was parsed last. A client sends the same one with many writes. */
  #last: { readonly text: string; readonly since: Since } | undefined;

  constructor(
    proposer: Pick<Proposer, 'draft' | 'draftKeyed'>,
    results: Pick<KeptResults, 'isOn' | 'counts'>,
  ) {
    this.#proposer = proposer;
    this.#results = results;
  }

  /**
   * Returns the log entry for the call. If the request or the metadata are malformed, or the call has a key while the feature is off, it
   * fails the call and returns undefined. Pass `request` if the entry is to hold something else than the client sent.
   */
  draft(
    call: UnaryCall & Identifiable,
    field: RequestField,
    request: Uint8Array = call.request,
  ): Draft | undefined {
    const attempt = this.#attemptOf(call);
    if (attempt instanceof RpcError) {
      call.fail(attempt);
      return undefined;
    }
    try {
      if (attempt === undefined) return this.#proposer.draft(field, request, call.caller);
      const keyed = new KeyedRequest(attempt, field, request, call.request);
      return this.#proposer.draftKeyed(keyed, call.caller);
    } catch (error) {
      call.fail(malformedRequest(error));
      return undefined;
    }
  }

  #attemptOf({ metadata }: UnaryCall): Attempt | RpcError | undefined {
    const key = metadata.get(IDEMPOTENCY_KEY);
    const retry = metadata.get(IDEMPOTENCY_RETRY);
    if (key === undefined) {
      // Applying a retry whose key got lost could apply the write twice.
      return retry === undefined
        ? undefined
        : invalid(`${IDEMPOTENCY_RETRY} needs ${IDEMPOTENCY_KEY}`);
    }
    if (!isValidKey(key)) {
      return invalid(
        `${IDEMPOTENCY_KEY} must have 1 to ${KEY_BYTES_MAX} printable ASCII characters`,
      );
    }
    if (retry !== undefined && retry !== 'true' && retry !== 'false') {
      return invalid(`${IDEMPOTENCY_RETRY} must be true or false`);
    }
    const isRetry = retry === 'true';
    // Do not propose the entry while the feature is off: the cluster may have members that cannot apply it.
    if (!this.#results.isOn) {
      if (isRetry) this.#results.counts.unproven++;
      const { code, message } = isRetry ? idempotencyErrors.unproven : idempotencyErrors.off;
      return new RpcError(code, message);
    }
    const text = metadata.get(IDEMPOTENCY_SINCE);
    const since = text === undefined ? undefined : this.#parseSince(text);
    if (text !== undefined && since === undefined) {
      return invalid(`${IDEMPOTENCY_SINCE} must be a value that Idempotency.Since has returned`);
    }
    return { key, since, isRetry };
  }

  #parseSince(text: string): Since | undefined {
    if (this.#last?.text === text) return this.#last.since;
    const [, epoch, page] = SINCE.exec(text) ?? [];
    if (epoch === undefined || page === undefined) return undefined;
    this.#last = { text, since: { epoch: parseInt(epoch, 16), page: parseInt(page, 16) } };
    return this.#last.since;
  }
}

/** For a string this short, a loop is faster than a regular expression. */
function isValidKey(key: string): boolean {
  if (key.length === 0 || key.length > KEY_BYTES_MAX) return false;
  for (let n = 0; n < key.length; n++) {
    const code = key.charCodeAt(n);
    if (code < 0x20 || code > 0x7e) return false;
  }
  return true;
}

function invalid(problem: string): RpcError {
  return new RpcError(RpcCode.invalidArgument, `etcdserver: ${problem}`);
}
