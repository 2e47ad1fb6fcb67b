/** A stream of decoded messages on top of a transport's stream of encoded ones. */
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from '@kv/proto';
import type { StreamCall } from '@kv/rpc/client';
import type { Timer } from './clock.js';
import { KvError } from './errors.js';

/**
 * An open gRPC stream. Iterate over it to read the responses. Read it to its end or call `cancel`, or it stays open.
 */
export interface MessageStream<Request, Response> extends AsyncIterable<Response> {
  /** Sends a request on the stream. */
  send(request: Request): void;
  /** Tells the server that no more requests follow. Responses can still arrive. */
  finish(): void;
  /** Ends the stream in both directions. */
  cancel(): void;
}

/** A stream on one of the client's own connections. */
export interface ClientStream<Request, Response> extends MessageStream<Request, Response> {
  /**
   * Calls `callback` after `delayMs` milliseconds, or later if a request that is sent now is then still waiting behind the client's own traffic.
   *
   * @internal
   */
  whenOverdue(delayMs: number, callback: () => void): Timer;
}

export interface StreamOwner {
  readonly whenOverdue: (delayMs: number, callback: () => void) => Timer;
  sent(): void;
  received(): void;
  /** Converts a failure into the error that the reader gets. */
  explain(error: unknown): unknown;
  /**
   * Called when the stream has ended, with the error that the reader got. It may be called more than once, and only the
   * first call counts.
   */
  ended(error: unknown): void;
}

export function decodedStream<Request, Response>(
  method: BidiMethod<Request, Response> | ServerStreamMethod<Request, Response>,
  call: StreamCall,
  owner: StreamOwner,
): ClientStream<Request, Response> {
  return {
    send: (request) => {
      call.send(method.request.encode(request));
      owner.sent();
    },
    whenOverdue: owner.whenOverdue,
    finish: () => {
      call.finish();
    },
    cancel: () => {
      call.cancel();
      owner.ended(undefined);
    },
    async *[Symbol.asyncIterator](): AsyncGenerator<Response, void, undefined> {
      try {
        for await (const bytes of call) {
          owner.received();
          yield decoded(method, bytes);
        }
      } catch (error) {
        const explained = owner.explain(error);
        owner.ended(explained);
        throw explained;
      } finally {
        owner.ended(undefined);
      }
    },
  };
}

type Method<Request, Response> =
  | UnaryMethod<Request, Response>
  | ServerStreamMethod<Request, Response>
  | BidiMethod<Request, Response>;

/** Decodes a response. Throws a `KvError` with the code `protocol`, which names the method, if that fails. */
export function decoded<Request, Response>(
  method: Method<Request, Response>,
  bytes: Uint8Array,
): Response {
  try {
    return method.response.decode(bytes);
  } catch (cause) {
    const message = `a response to ${method.path} cannot be decoded`;
    throw new KvError('protocol', message, { outcome: 'unknown', methodPath: method.path, cause });
  }
}
