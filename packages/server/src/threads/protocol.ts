/**
 * The control messages between the main thread and an I/O thread. The calls of clients use a separate `MessagePort`.
 */
import type { MessagePort } from 'node:worker_threads';
import type { LogFields, LogLevel } from '@kv/base';
import type { ServiceDescription } from '@kv/rpc';
import type { ClientTransportOptions } from '../transport/http2-client-transport.js';
import type { ListenerOptions } from '../transport/listener.js';
import type { Restriction } from '../transport/restriction.js';

/** The `workerData` of an I/O thread. */
export interface ThreadSetup {
  readonly listener: Omit<ListenerOptions, 'logger' | 'budget'>;
  /**
   * The limit of the process's memory budget for clients, and the `MessagePort` through which the I/O thread reports
   * its memory use to the main thread.
   */
  readonly budget: { readonly limitBytes: number; readonly port: MessagePort } | undefined;
  /** Whether the thread should send log messages of the level `debug`. */
  readonly isDebugging: boolean;
}

/** Describes the services that an I/O thread offers. Their handlers stay on the main thread. */
export interface ServingSetup extends Pick<ClientTransportOptions, 'maxRequestBytes' | 'daemon'> {
  readonly services: readonly ServiceDescription[];
  readonly isTimed: boolean;
  readonly restriction: Restriction | undefined;
  /** The maximum size of a WebSocket message in bytes; 0 if this listener serves no WebSockets. */
  readonly webSocketBytesMax: number;
  /** The gateway's paths to which a client may send more than one message. */
  readonly bidiPaths: readonly string[];
  /** The gRPC paths of the methods whose calls can block until another call ends. */
  readonly waitingMethods: readonly string[];
}

export type IoRequest =
  /** Opens the listening socket. The reply is a `BoundAddress`; the other requests reply with nothing. */
  | { readonly type: 'listen' }
  /** Forwards probes to the main thread until `serve` arrives. */
  | {
      readonly type: 'serve-probes';
      readonly services: readonly ServiceDescription[];
      readonly port: MessagePort;
    }
  /** Starts serving connections, and forwards their calls to the main thread over the `MessagePort` in `port`. */
  | { readonly type: 'serve'; readonly setup: ServingSetup; readonly port: MessagePort }
  /** See `Listener.setAside`. */
  | { readonly type: 'set-aside'; readonly isAside: boolean }
  /** Stops listening, and gives running calls `graceMs` to finish. */
  | { readonly type: 'close'; readonly graceMs: number };

/** The address on which an I/O thread listens. */
export interface BoundAddress {
  readonly address: string;
  readonly port: number;
}

/** A log message of an I/O thread, which the main thread writes to the log. */
export interface LogNotice {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields | undefined;
}
