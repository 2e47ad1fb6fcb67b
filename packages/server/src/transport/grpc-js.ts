/**
 * Implements `Transport` with `@grpc/grpc-js`. This second transport exists so that the contract suite can compare our
 * own with an independent implementation. DESIGN.md describes how it hooks into grpc-js.
 */
import { createRequire } from 'node:module';
import type { Duplex } from 'node:stream';
import type * as GrpcJs from '@grpc/grpc-js';
import type { ConnectionInjector, Server, ServerInterceptor } from '@grpc/grpc-js';
import { bufferOver } from '@kv/base';
import { Routes, RpcCode, type Transport, type TransportOptions } from '@kv/rpc';
import { invariant } from '@kv/wire';
import { GrpcJsStreamCall, GrpcJsUnaryCall } from './grpc-js-call.js';
import { grpcStatus } from './grpc-js-status.js';

const require = createRequire(import.meta.url);
/** Loads grpc-js on first use. A member with the default transport never loads it. */
const library = (): typeof GrpcJs => require('@grpc/grpc-js') as typeof GrpcJs;

/** The longest delay of a timer. grpc-js wants a time after which it destroys the connections that it drains. */
const NO_DEADLINE_MS = 2 ** 31 - 1;

const asBytes = (bytes: Buffer): Uint8Array => bytes;

/**
 * A placeholder for the handlers that are registered with grpc-js. They never run, because the interceptor takes over
 * every call.
 */
const neverCalled = (): void => undefined;

function takeOver(options: TransportOptions): ServerInterceptor {
  const routes = new Routes(options.services, options.observe);
  const { limits, onHandlerError, budget } = options;
  const shared = { bufferedBytesMax: limits.bufferedBytesPerCallMax, onHandlerError, budget };
  return (definition, wire) =>
    new (library().ServerInterceptingCall)(wire, {
      // Do not call the `next` callback of `start`, which would pass the call on to the stream wrappers of grpc-js.
      start() {
        const route = routes.find(definition.path);
        if (typeof route === 'string') {
          wire.sendStatus(grpcStatus(RpcCode.unimplemented, route));
          return;
        }
        const { path, method, observer } = route;
        const context = { ...shared, path, observer };
        if (method.type === 'unary') {
          new GrpcJsUnaryCall(wire, context, method.handler).serve();
        } else {
          new GrpcJsStreamCall(wire, context, method.handler, method.requestStream).serve();
        }
      },
    });
}

function serverOf(options: TransportOptions): Server {
  const { limits } = options;
  const server = new (library().Server)({
    'grpc.enable_channelz': 0,
    'grpc.max_receive_message_length': limits.receiveMessageBytesMax,
    'grpc.max_send_message_length': -1,
    // If the number of streams is unlimited, announce no limit in the HTTP/2 settings.
    ...(limits.concurrentStreamsMax < 2 ** 32 - 1
      ? { 'grpc.max_concurrent_streams': limits.concurrentStreamsMax }
      : {}),
    'grpc.keepalive_time_ms': limits.keepaliveIntervalMs,
    'grpc.keepalive_timeout_ms': limits.keepaliveTimeoutMs,
    interceptors: [takeOver(options)],
  });
  for (const service of options.services) {
    for (const name of Object.keys(service.methods)) {
      server.register(`/${service.name}/${name}`, neverCalled, bufferOver, asBytes, 'bidi');
    }
  }
  // Give unknown paths a handler too, so that they reach the interceptor, which responds with etcd's error text.
  answerUnknownPaths(server);
  return server;
}

function answerUnknownPaths(server: Server): void {
  const handlers: unknown = Reflect.get(server, 'handlers');
  invariant(handlers instanceof Map, 'grpc-js keeps its handlers in a map');
  const find: (path: string) => unknown = handlers.get.bind(handlers);
  handlers.get = (path: string): unknown =>
    find(path) ?? {
      func: neverCalled,
      serialize: bufferOver,
      deserialize: asBytes,
      type: 'bidi',
      path,
    };
}

class GrpcJsTransport implements Transport {
  readonly #injector: ConnectionInjector;
  readonly #sockets = new Set<Duplex>();
  readonly #whenEmpty: (() => void)[] = [];
  #stopping = false;

  constructor(options: TransportOptions) {
    const credentials = library().ServerCredentials.createInsecure();
    this.#injector = serverOf(options).createConnectionInjector(credentials);
  }

  accept(socket: Duplex): void {
    if (this.#stopping) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    // Ignore socket errors. A reset connection ends its HTTP/2 session, and there is no client left to notify.
    socket.on('error', neverCalled);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) for (const resolve of this.#whenEmpty.splice(0)) resolve();
    });
    this.#injector.injectConnection(socket);
  }

  drain(): void {
    this.#injector.drain(NO_DEADLINE_MS);
  }

  async stop(graceMs: number): Promise<void> {
    this.#stopping = true;
    if (this.#sockets.size === 0) return;
    const empty = new Promise<void>((resolve) => this.#whenEmpty.push(resolve));
    this.#injector.drain(graceMs);
    const cut = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, graceMs);
    await empty;
    clearTimeout(cut);
  }
}

/** Creates a transport that serves the given services through grpc-js. */
export function grpcJsTransport(options: TransportOptions): Transport {
  return new GrpcJsTransport(options);
}
