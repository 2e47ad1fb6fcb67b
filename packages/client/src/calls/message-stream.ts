/** An open stream of messages, over a transport's stream of bytes. */
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from '@kv/proto';
import type { StreamCall } from '@kv/rpc/client';
import { KvError } from './errors.js';

/** Read it to its end or `cancel` it. */
export interface MessageStream<Request, Response> extends AsyncIterable<Response> {
  send(request: Request): void;
  finish(): void;
  cancel(): void;
}

export interface StreamOwner {
  /** What the reader sees of a failure. */
  explain(error: unknown): unknown;
  /** The stream is over, with what the reader saw; may be told more than once, and the first counts. */
  ended(error: unknown): void;
}

export function decodedStream<Request, Response>(
  method: BidiMethod<Request, Response> | ServerStreamMethod<Request, Response>,
  call: StreamCall,
  owner: StreamOwner,
): MessageStream<Request, Response> {
  return {
    send: (request) => {
      call.send(method.request.encode(request));
    },
    finish: () => {
      call.finish();
    },
    cancel: () => {
      call.cancel();
      owner.ended(undefined);
    },
    async *[Symbol.asyncIterator](): AsyncGenerator<Response, void, undefined> {
      try {
        for await (const bytes of call) yield decoded(method, bytes);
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

/** A message of the server, or a `KvError` of code `protocol` that says whose it was. */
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
