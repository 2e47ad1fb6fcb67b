/** Wraps a gRPC service so that each call starts a tracing span, and ends it with the call's status. */
import { replyInParts, RpcCode } from '@kv/rpc';
import type { Method, PartialReply, RpcError, Service, StreamCall, UnaryCall } from '@kv/rpc';
import type { Span } from './opentelemetry.js';
import type { StartSpan } from './tracing.js';

const STATUS_ERROR = 2;

/** gRPC's canonical name of each status code, such as `DEADLINE_EXCEEDED`. */
const CODE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(RpcCode).map(([name, code]) => [
    code,
    name.replace(/[A-Z]/g, '_$&').toUpperCase(),
  ]),
);

/** The status codes that mark a server span as failed, according to OpenTelemetry's conventions. */
const FAULTS: readonly RpcCode[] = [
  RpcCode.unknown,
  RpcCode.deadlineExceeded,
  RpcCode.unimplemented,
  RpcCode.internal,
  RpcCode.unavailable,
  RpcCode.dataLoss,
];

export function tracedService(service: Service, start: StartSpan): Service {
  const methods = Object.entries(service.methods).map(([name, method]): [string, Method] => [
    name,
    tracedMethod(method, (parent) => start(service.name, name, parent)),
  ]);
  return { name: service.name, methods: Object.fromEntries(methods) };
}

function tracedMethod(method: Method, start: (parent: string | undefined) => Span): Method {
  if (method.type === 'unary') {
    return {
      type: 'unary',
      handler: (call) => {
        method.handler(new TracedUnaryCall(call, start(call.metadata.get('traceparent'))));
      },
    };
  }
  return {
    type: 'stream',
    requestStream: method.requestStream,
    handler: (call) => {
      method.handler(new TracedStreamCall(call, start(call.metadata.get('traceparent'))));
    },
  };
}

/**
 * The common part of traced unary and streaming calls. It delegates to the wrapped call, and ends the span when the
 * call ends.
 */
abstract class TracedCall<T extends UnaryCall | StreamCall> {
  protected readonly call: T;
  readonly #span: Span;
  #ended = false;
  #onCancel: (() => void) | undefined;

  constructor(call: T, span: Span) {
    this.call = call;
    this.#span = span;
    call.onCancel(() => {
      this.ended(RpcCode.cancelled);
      this.#onCancel?.();
    });
  }

  get metadata(): T['metadata'] {
    return this.call.metadata;
  }

  get peer(): T['peer'] {
    return this.call.peer;
  }

  get deadlineMs(): number | undefined {
    return this.call.deadlineMs;
  }

  get cancelled(): boolean {
    return this.call.cancelled;
  }

  onCancel(callback: () => void): void {
    if (this.call.cancelled && this.#onCancel === undefined) callback();
    else this.#onCancel = callback;
  }

  fail(error: RpcError): void {
    this.call.fail(error);
    this.ended(error.code, error.message);
  }

  protected ended(code: RpcCode, message?: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#span.setAttribute('rpc.response.status_code', CODE_NAMES.get(code) ?? `CODE(${code})`);
    if (FAULTS.includes(code)) {
      this.#span.setStatus({ code: STATUS_ERROR, ...(message === undefined ? {} : { message }) });
    }
    this.#span.end();
  }
}

class TracedUnaryCall extends TracedCall<UnaryCall> implements UnaryCall {
  get request(): Uint8Array {
    return this.call.request;
  }

  reply(response: Uint8Array): void {
    this.call.reply(response);
    this.ended(RpcCode.ok);
  }

  replyInParts(byteLength: number): PartialReply {
    const reply = replyInParts(this.call, byteLength);
    let missingBytes = byteLength;
    return {
      write: (part) => {
        missingBytes -= part.length;
        const hasRoom = reply.write(part);
        if (missingBytes === 0) this.ended(RpcCode.ok);
        return hasRoom;
      },
      onDrain: (callback) => {
        reply.onDrain(callback);
      },
    };
  }
}

class TracedStreamCall extends TracedCall<StreamCall> implements StreamCall {
  get bufferedBytes(): number {
    return this.call.bufferedBytes;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.call.onMessage(callback);
  }

  onHalfClose(callback: () => void): void {
    this.call.onHalfClose(callback);
  }

  pause(): void {
    this.call.pause();
  }

  resume(): void {
    this.call.resume();
  }

  write(message: Uint8Array): boolean {
    return this.call.write(message);
  }

  onDrain(callback: () => void): void {
    this.call.onDrain(callback);
  }

  end(): void {
    this.call.end();
    this.ended(RpcCode.ok);
  }
}
