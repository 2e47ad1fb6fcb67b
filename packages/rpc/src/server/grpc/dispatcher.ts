/** Turns the header blocks of one connection into calls, or into the responses that refuse them. */
import type { DecodedBlock } from '../../hpack/decoder.js';
import { RpcCode } from '../../errors.js';
import type { Connection } from '../connection.js';
import type { RequestSink } from '../connection-host.js';
import { ErrorCode } from '../../http2/frame.js';
import type { Http2Stream } from '../stream.js';
import { fieldsBytes } from './metadata.js';
import { checkFields, parseRequestHead } from './request-head.js';
import type { Refusal, RequestHead } from './request-head.js';
import type { Routes } from './routes.js';
import { RefusedStream, DEADLINE_EXCEEDED } from './server-call.js';
import type { CallContext } from './server-call.js';
import { StreamServerCall } from './stream-server-call.js';
import { TimedHeads } from './timed-heads.js';
import { UnaryServerCall } from './unary-server-call.js';
import { WebStream } from '../web/web-stream.js';
import type { WebContext } from '../web/web-stream.js';

/** Enough for the usual headers with a signed token. */
const REMEMBERED_BYTES_MAX = 2048;

/** Parses and caches request headers. All connections of a transport may share one instance. */
export class RequestHeads {
  readonly #routes: Routes;
  /** Keyed by the decoded block, which is the same array each time that a client sends the same headers. */
  readonly #known = new WeakMap<NonNullable<DecodedBlock>, RequestHead>();

  constructor(routes: Routes) {
    this.#routes = routes;
  }

  of(fields: NonNullable<DecodedBlock>): RequestHead {
    const known = this.#known.get(fields);
    if (known !== undefined) return known;
    const head = parseRequestHead(fields, this.#routes);
    this.#known.set(fields, head);
    return head;
  }
}

export interface DispatcherContext extends CallContext {
  /** Serves the requests that are not gRPC. Without it, they are refused. */
  readonly web?: WebContext | undefined;
}

export class Dispatcher implements RequestSink {
  readonly #heads: RequestHeads;
  readonly #context: DispatcherContext;
  /** The block of the last call and its parsed form, because most clients send the same headers again. */
  #lastFields: DecodedBlock;
  #lastHead: RequestHead | undefined;
  readonly #timed = new TimedHeads();

  constructor(heads: RequestHeads, context: DispatcherContext) {
    this.#heads = heads;
    this.#context = context;
  }

  openStream(connection: Connection, id: number, fields: DecodedBlock): Http2Stream | undefined {
    if (fields === undefined) {
      // grpc-go answers a header list over its limit in the same way.
      connection.resetForPeer(id, ErrorCode.frameSizeError);
      return undefined;
    }
    const head = this.#headOf(fields);
    switch (head.type) {
      case 'malformed':
        connection.resetForPeer(id, ErrorCode.protocolError);
        return undefined;
      case 'web':
        return this.#web(connection, id, fields, head);
      case 'refused':
        return refuse(connection, id, head.httpStatus, head.code, head.message);
      case 'call':
        return this.#call(connection, id, head);
    }
  }

  #headOf(fields: NonNullable<DecodedBlock>): RequestHead {
    if (fields === this.#lastFields && this.#lastHead !== undefined) return this.#lastHead;
    const known = this.#timed.find(fields);
    const head = known ?? this.#heads.of(fields);
    // A cached block stays as long as the connection and is not charged to the budget, so it must be small.
    if (known === undefined && fieldsBytes(fields) > REMEMBERED_BYTES_MAX) return head;
    if (known === undefined) this.#timed.add(fields, head);
    this.#lastFields = fields;
    this.#lastHead = head;
    return head;
  }

  checkTrailers(fields: DecodedBlock): string | undefined {
    return fields === undefined ? 'trailers over the limit' : checkFields(fields, true);
  }

  #web(
    connection: Connection,
    id: number,
    fields: NonNullable<DecodedBlock>,
    { httpStatus, code, message }: Refusal,
  ): Http2Stream {
    const { web } = this.#context;
    if (web === undefined) return refuse(connection, id, httpStatus, code, message);
    return new WebStream(connection, id, web, fields);
  }

  #call(connection: Connection, id: number, head: RequestHead & { type: 'call' }): Http2Stream {
    const { timeoutMs, route } = head;
    if (timeoutMs !== undefined && timeoutMs <= 0) {
      return refuse(connection, id, 200, RpcCode.deadlineExceeded, DEADLINE_EXCEEDED);
    }
    const deadlineMs = timeoutMs === undefined ? undefined : connection.nowMs + timeoutMs;
    const { method } = route;
    return method.type === 'unary'
      ? new UnaryServerCall(connection, id, this.#context, head, deadlineMs, method.handler)
      : new StreamServerCall(connection, id, this.#context, head, deadlineMs, method);
  }
}

function refuse(
  connection: Connection,
  id: number,
  httpStatus: number,
  code: RpcCode,
  message: string,
): Http2Stream {
  const stream = new RefusedStream(connection, id);
  connection.sender.refuse(stream, httpStatus, { code, message });
  return stream;
}
