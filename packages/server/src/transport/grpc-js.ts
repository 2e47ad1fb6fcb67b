/**
 * Implements `Transport` with `@grpc/grpc-js`. This second transport exists so that the contract suite can compare our
 * own with an independent implementation. DESIGN.md describes how it hooks into grpc-js.
 */
import { createRequire } from 'node:module';
import type { Duplex } from 'node:stream';
import type * as GrpcJs from '@grpc/grpc-js';
import type { ConnectionInjector, Server, ServerInterceptor } from '@grpc/grpc-js';
import type { CallType, Method, Transport, TransportOptions } from '@kv/rpc';
import { invariant } from '@kv/wire';
import { GrpcJsStreamCall, GrpcJsUnaryCall } from './grpc-js-call.js';
import type { MethodContext } from './grpc-js-call.js';
import { unimplementedStatus } from './grpc-js-status.js';

interface Registered {
  readonly method: Method;
  readonly context: MethodContext;
}

const require = createRequire(import.meta.url);
/** Loads grpc-js on first use. A member with the default transport never loads it. */
const library = (): typeof GrpcJs => require('@grpc/grpc-js') as typeof GrpcJs;

/** Wraps a handler's Uint8Array in a Buffer without copying it, because grpc-js calls Buffer methods on messages. */
const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

const asBytes = (bytes: Buffer): Uint8Array => bytes;

/**
 * A placeholder for the handlers that are registered with grpc-js. They never run, because the interceptor takes over
 * every call.
 */
const neverCalled = (): void => undefined;

/**
 * Returns the call type under which the metrics report a method. No method of ours is client-streaming only; such a
 * method would be reported as bidirectional.
 */
function callType(method: Method): CallType {
  if (method.type === 'unary') return 'unary';
  return method.requestStream ? 'bidi_stream' : 'server_stream';
}

function registerAll(options: TransportOptions): Map<string, Registered> {
  const table = new Map<string, Registered>();
  for (const service of options.services) {
    for (const [name, method] of Object.entries(service.methods)) {
      const path = `/${service.name}/${name}`;
      const context: MethodContext = {
        path,
        observer: options.observe?.(service.name, name, callType(method)),
        bufferedBytesMax: options.limits.bufferedBytesPerCallMax,
        onHandlerError: options.onHandlerError,
        budget: options.budget,
      };
      table.set(path, { method, context });
    }
  }
  return table;
}

function takeOver(options: TransportOptions): ServerInterceptor {
  const table = registerAll(options);
  const serviceNames = new Set(options.services.map((service) => service.name));
  return (definition, wire) =>
    new (library().ServerInterceptingCall)(wire, {
      // Do not call the `next` callback of `start`, which would pass the call on to the stream wrappers of grpc-js.
      start() {
        const found = table.get(definition.path);
        if (found === undefined) {
          wire.sendStatus(unimplementedStatus(definition.path, (name) => serviceNames.has(name)));
          return;
        }
        const { method, context } = found;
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
      server.register(`/${service.name}/${name}`, neverCalled, asBuffer, asBytes, 'bidi');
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
      serialize: asBuffer,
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
