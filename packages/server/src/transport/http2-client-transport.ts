/** Configures our own HTTP/2 gRPC transport to serve a member's clients, with the limits that the operator has set. */
import type { Logger } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import { Http2Transport, warmUp } from '@kv/rpc';
import type { Backlog, InProcessCallsOptions, Service, TransportOptions } from '@kv/rpc';
import type { DaemonConfig } from '../config/daemon-config.js';
import type { ObserveMethod } from '../http/grpc-metrics.js';
import type { HttpHandler } from '../http/exchange.js';
import { webHandler } from '../http/http2.js';

/**
 * The number of bytes by which a gRPC message may exceed `--max-request-bytes`, to leave room for protocol overhead.
 * etcd allows the same.
 */
const GRPC_OVERHEAD_BYTES = 512 * 1024;
/** The number of unsent bytes per stream above which `write` signals backpressure to the handler. */
export const BUFFERED_BYTES_PER_CALL_MAX: number = 64 * 1024;
/** The default of `--max-concurrent-streams`. With this value, the transports announce no limit to clients. */
const CONCURRENT_STREAMS_UNLIMITED = 2 ** 32 - 1;

export interface ClientTransportOptions {
  readonly services: readonly Service[];
  readonly maxRequestBytes: number;
  readonly daemon: Pick<
    DaemonConfig,
    | 'maxConcurrentStreams'
    | 'grpcKeepaliveIntervalMs'
    | 'grpcKeepaliveTimeoutMs'
    | 'grpcKeepaliveMinTimeMs'
  >;
  /** `WAITING_METHODS` of `@kv/member`. It is passed in so that an I/O thread need not load that package. */
  readonly waitingMethods?: readonly string[];
  readonly observe: ObserveMethod;
  readonly logger: Logger;
  /**
   * Serves the HTTP/2 requests that are not gRPC. The grpc-js transport ignores this option and refuses such requests.
   */
  readonly handler?: HttpHandler;
  /** The budget to which the memory held on behalf of clients is charged. */
  readonly budget?: MemoryBudget | undefined;
}

export type CallOptions = Pick<
  ClientTransportOptions,
  'services' | 'maxRequestBytes' | 'observe' | 'logger' | 'budget'
>;

/** Returns the options that all ways of calling the services share: both gRPC transports and in-process calls. */
export function callOptions({
  services,
  maxRequestBytes,
  observe,
  logger,
  budget,
}: Omit<CallOptions, 'observe'> & Partial<CallOptions>): InProcessCallsOptions &
  Pick<TransportOptions, 'observe'> {
  return {
    services,
    limits: {
      receiveMessageBytesMax: maxRequestBytes + GRPC_OVERHEAD_BYTES,
      bufferedBytesPerCallMax: BUFFERED_BYTES_PER_CALL_MAX,
    },
    ...(observe && { observe }),
    budget,
    onHandlerError(path: string, error: unknown): void {
      logger.log('error', 'a handler failed', {
        method: path,
        error: error instanceof Error ? error : String(error),
        where: error instanceof Error ? error.stack : undefined,
      });
    },
  };
}

export function transportOptions(options: ClientTransportOptions): TransportOptions {
  const { daemon } = options;
  const both = daemon.grpcKeepaliveIntervalMs > 0 && daemon.grpcKeepaliveTimeoutMs > 0;
  const shared = callOptions(options);
  return {
    ...shared,
    waitingMethods: options.waitingMethods ?? [],
    limits: {
      ...shared.limits,
      // As in grpc-go, 0 means no limit.
      concurrentStreamsMax: daemon.maxConcurrentStreams || CONCURRENT_STREAMS_UNLIMITED,
      // etcd sends keepalive pings only if both the interval and the timeout are set.
      keepaliveIntervalMs: both ? daemon.grpcKeepaliveIntervalMs : 0,
      keepaliveTimeoutMs: daemon.grpcKeepaliveTimeoutMs,
      keepaliveMinTimeMs: daemon.grpcKeepaliveMinTimeMs,
    },
  };
}

/**
 * The number of warm-up calls. It is enough for V8 to optimize the code path of a call; more calls brought no further
 * gain.
 */
const WARM_UP_CALLS = 2000;
const WARM_UP_MS_MAX = 500;

/**
 * Runs dummy calls through the transport so that V8 optimizes its code. This adds little to the start-up time if it
 * runs while the process is waiting for something else.
 */
export async function warmUpTransport(): Promise<void> {
  await warmUp({ calls: WARM_UP_CALLS, durationMsMax: WARM_UP_MS_MAX });
}

export function http2ClientTransport(
  options: ClientTransportOptions,
  backlog?: Backlog,
): Http2Transport {
  const { logger, handler } = options;
  return new Http2Transport({
    ...transportOptions(options),
    backlog,
    ...(handler === undefined ? {} : { onWebRequest: webHandler(handler, logger) }),
    onConnectionError(peer, message) {
      logger.log('warn', 'rejected connection on client endpoint', {
        'remote-addr': peer.address,
        error: message,
      });
    },
  });
}
