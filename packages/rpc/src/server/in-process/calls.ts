/**
 * Calls services from inside their own process, without a socket or framing. The servers of other protocols, such as
 * JSON and plain HTTP, use it, so that their requests get the same checks and metrics as all others.
 */
import { RpcCode, RpcError } from '../../errors.js';
import { refusalOfSize } from '../grpc/message-reader.js';
import { Routes } from '../grpc/routes.js';
import type { Route } from '../grpc/routes.js';
import type { TransportLimits, TransportOptions } from '../transport.js';
import type { InProcessOptions } from './call.js';
import { InProcessPartedUnary } from './parted-unary.js';
import type { ResponseParts } from './parted-unary.js';
import { InProcessStream } from './stream.js';
import type { CallerStream } from './stream.js';
import { InProcessUnary } from './unary.js';

export interface InProcessCallsOptions extends Pick<
  TransportOptions,
  'services' | 'observe' | 'onHandlerError' | 'budget'
> {
  readonly limits: Pick<TransportLimits, 'receiveMessageBytesMax' | 'bufferedBytesPerCallMax'>;
}

export class InProcessCalls {
  readonly #routes: Routes;
  readonly #options: InProcessCallsOptions;

  constructor(options: InProcessCallsOptions) {
    this.#routes = new Routes(options.services, options.observe);
    this.#options = options;
  }

  /** The size limit of a request message. */
  get receiveMessageBytesMax(): number {
    return this.#options.limits.receiveMessageBytesMax;
  }

  /** Whether `path` (`/etcdserverpb.KV/Put`) is served. */
  has(path: string): boolean {
    return typeof this.#routes.find(path) !== 'string';
  }

  /**
   * Makes a unary call. The request is borrowed until this returns, and the response belongs to the caller. Rejects
   * with `RpcError`, also when the deadline passes or the signal aborts.
   */
  unary(path: string, request: Uint8Array, options: InProcessOptions): Promise<Uint8Array> {
    return new Promise((replied, failed) => {
      const route = this.#find(path);
      const { method } = route;
      if (method.type !== 'unary') throw new RpcError(RpcCode.internal, `${path} is a stream`);
      const outcome = { replied, failed };
      new InProcessUnary(route, request, options, this.#options.onHandlerError, outcome).start(
        method.handler,
        this.#refusalOf(request),
      );
    });
  }

  /**
   * As {@link unary}, but resolves as soon as the length of the response is known. The handler writes the response no faster than the
   * caller reads it, so a large one never is in memory as a whole. The deadline and the signal apply until the last part is written.
   */
  unaryInParts(
    path: string,
    request: Uint8Array,
    options: InProcessOptions,
  ): Promise<ResponseParts> {
    return new Promise((begun, failed) => {
      const route = this.#find(path);
      const { method } = route;
      if (method.type !== 'unary') throw new RpcError(RpcCode.internal, `${path} is a stream`);
      const { limits, budget, onHandlerError } = this.#options;
      const outcome = { begun, failed, budget, bufferedBytesMax: limits.bufferedBytesPerCallMax };
      new InProcessPartedUnary(route, request, options, onHandlerError, outcome).start(
        method.handler,
        this.#refusalOf(request),
      );
    });
  }

  /**
   * Opens a stream. The caller sends any number of messages, or one message and then `finish`. Reading throws the
   * `RpcError` with which the call has ended.
   */
  stream(path: string, options: InProcessOptions): CallerStream {
    const route = this.#find(path);
    const { method } = route;
    if (method.type !== 'stream') throw new RpcError(RpcCode.internal, `${path} is no stream`);
    const { limits, budget, onHandlerError } = this.#options;
    const kind = {
      budget,
      handler: method.handler,
      requestStream: method.requestStream,
      bufferedBytesMax: limits.bufferedBytesPerCallMax,
      refusal: (message: Uint8Array) => this.#refusalOf(message),
    };
    return new InProcessStream(route, kind, options, onHandlerError);
  }

  #find(path: string): Route {
    const route = this.#routes.find(path);
    if (typeof route === 'string') throw new RpcError(RpcCode.unimplemented, route);
    return route;
  }

  #refusalOf(message: Uint8Array): RpcError | undefined {
    return refusalOfSize(message.length, this.receiveMessageBytesMax);
  }
}
