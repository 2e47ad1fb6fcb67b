/** The interfaces around a connection: the one that serves its requests, and the one that owns its socket. */
import type { DecodedBlock } from '../hpack/decoder.js';
import type { ConnectionError } from '../http2/frame.js';
import type { Connection } from './connection.js';
import type { ConnectionBudgets } from './connection-memory.js';
import type { KeepaliveLimits } from './keepalive.js';
import type { ConnectionLimits } from './limits.js';
import type { Http2Stream } from './stream.js';
import type { Backlog } from './transport.js';

/** Serves the requests of a connection. */
export interface RequestSink {
  /** Returns the stream for a new request, or undefined if it was refused with `connection.resetForPeer`. */
  openStream(connection: Connection, id: number, fields: DecodedBlock): Http2Stream | undefined;
  /** Checks the client's trailers; returns what is wrong. */
  checkTrailers(fields: DecodedBlock): string | undefined;
}

/** Owns the socket of a connection. */
export interface ConnectionHost {
  /** There is output to write at the end of this event-loop iteration. */
  onOutput(): void;
  /** Write what is left of the output, then close the socket. `reason` is undefined when all ended well. */
  onEnd(reason: ConnectionError | undefined): void;
  /** Close the socket at once, and drop what it has not sent. */
  cut?(): void;
  /** {@link Connection.isBacklogged} may have become false. */
  onRoom?(): void;
}

export interface ConnectionOptions {
  readonly limits: ConnectionLimits;
  readonly keepalive: KeepaliveLimits;
  readonly concurrentStreamsMax: number;
  /** Default: no limit. */
  readonly budgets?: ConnectionBudgets;
  readonly backlog?: Backlog | undefined;
  readonly nowMs: number;
}
