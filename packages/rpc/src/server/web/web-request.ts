/**
 * The port through which the transport passes requests that are not gRPC to the HTTP server. None of it is on the path
 * of a gRPC call.
 */
import type { HeaderField } from '../../hpack/tables.js';
import type { Peer } from '../handler.js';

/** An HTTP/2 request and its response. */
export interface WebRequest {
  /** The header fields in their order, pseudo-headers first. Equal requests share the array, so do not modify it. */
  readonly fields: readonly HeaderField[];
  readonly peer: Peer;
  /** Whether the connection is encrypted. */
  readonly secure: boolean;
  /**
   * Resolves with the next piece of the body, which the caller then owns, or with undefined at its end. Rejects if the
   * client has gone. Only one read may be pending.
   */
  read(): Promise<Uint8Array | undefined>;
  /**
   * Sends the status and the fields, whose names must be in lower case. `last` means that no body follows. Call it
   * once, before `write` and `end`.
   */
  respond(status: number, fields: readonly (readonly [string, string])[], last: boolean): void;
  /** Queues bytes, and takes ownership of them. If it returns false, write no more until `onDrain`. */
  write(bytes: Uint8Array): boolean;
  /** At most one callback. */
  onDrain(callback: () => void): void;
  end(): void;
  /** Aborts the response, so that the client sees that it is incomplete. */
  cut(): void;
  /** Sets the callback for a client that goes away before the response has ended. There is at most one. */
  onGone(callback: () => void): void;
}

/** Handles a request. The transport calls it synchronously, and it must not throw. */
export type WebHandler = (request: WebRequest) => void;
