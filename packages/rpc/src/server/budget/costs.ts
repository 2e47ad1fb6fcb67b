/**
 * What calls and connections are charged, and the errors that clients get when the budget is full. The charges follow the growth of a
 * member after a full collection, on Node 26 for x86-64. For example, an empty watch stream took 3.0 kB of heap and 5.3 kB of resident memory.
 */
import { RpcCode, RpcError } from '../../errors.js';

/** An open stream with the state of its handler, without its headers. */
export const STREAM_BYTES = 3584;
/** A unary call, without its headers and messages. */
export const CALL_BYTES = 1024;
/** The HTTP/2 state of a connection. The listener charges its socket. */
export const CONNECTION_BYTES: number = 8 * 1024;
/** A queued message, beside its bytes. Without this, empty messages would be free. */
export const MESSAGE_BYTES = 128;
/** A stream does not report less than this in transit. Most streams hold a small message for a moment, and counting it would cost time. */
export const UNCOUNTED_BYTES = 1024;

/** The part of the budget that one connection may have in transit for one purpose before it is slowed down. */
export const CONNECTION_PART: number = 1 / 16;
/** One message is charged at most this part of the budget. A larger one would be shed each time, and so could never be delivered. */
export const MESSAGE_PART: number = 1 / 4;

/** UNAVAILABLE makes clients retry reads and resume watches, and treat the outcome of a write as unknown. */
export const shedError: RpcError = new RpcError(
  RpcCode.unavailable,
  'the server ended this call to free memory for other clients; read responses promptly, or use fewer calls at a time',
);

export const noRoomError: RpcError = new RpcError(
  RpcCode.unavailable,
  'the server has no memory for another stream of this client; close some streams, or give the server more memory',
);
