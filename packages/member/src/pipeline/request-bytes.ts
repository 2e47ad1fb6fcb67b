/** Helpers that decode a request, and fail the call with gRPC's usual error if the request is malformed. */
import type { RpcError, UnaryCall, UnaryHandler } from '@kv/rpc';
import type { RequestField } from '../requests/entry-codec.js';
import type { Draft, Proposer } from '../replication/proposer.js';
import type { Identifiable } from './caller.js';
import { malformedRequest } from './status.js';

/** A unary or streaming call. Only its `fail` method is needed here. */
interface FailableCall {
  fail(error: RpcError): void;
}

/** Returns the result of `decode`. If `decode` throws, fails the call as malformed and returns undefined. */
export function readRequest<T>(call: FailableCall, decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    // A decoder throws only for malformed input, so every error is reported as that. Ours throw a WireError; the
    // generated ones have their own errors.
    call.fail(malformedRequest(error));
    return undefined;
  }
}

/**
 * Wraps the call's request in a log entry and decodes the command from that entry. If the request is malformed, fails
 * the call and returns undefined.
 */
export function draftRequest(
  call: FailableCall & Identifiable & { readonly request: Uint8Array },
  proposer: Proposer,
  field: RequestField,
): Draft | undefined {
  return readRequest(call, () => proposer.draft(field, call.request, call.caller));
}

/** Returns a handler that decodes its request with `type` for `serve`, and fails the call if the request is malformed. */
export function decoding<Request>(
  type: { readonly decode: (bytes: Uint8Array) => Request },
  serve: (call: UnaryCall, request: Request) => void,
): UnaryHandler {
  return (call) => {
    const request = readRequest(call, () => type.decode(call.request));
    if (request !== undefined) serve(call, request);
  };
}
