/**
 * The limits of a connection that HTTP/2 leaves to the server, and what happens at each. The limits that users set,
 * such as message size, streams and keepalive, are in `TransportLimits`.
 */

export interface ConnectionLimits {
  /** The receive window of each stream, which is what a client may send on a stream that is not being read. */
  readonly streamWindowBytes: number;
  /** The receive window of a connection, which bounds the data in flight from one client. */
  readonly connectionWindowBytes: number;
  /**
   * The encoded size of a header block, over all its frames. Above it, the server sends GOAWAY ENHANCE_YOUR_CALM,
   * against a CONTINUATION flood.
   */
  readonly headerBlockBytesMax: number;
  /**
   * The number of CONTINUATION frames of one block, which may be empty. Above it, the server sends GOAWAY
   * ENHANCE_YOUR_CALM.
   */
  readonly continuationFramesMax: number;
  /**
   * The decoded size of a header block, as SETTINGS_MAX_HEADER_LIST_SIZE counts it. Above it, the server sends
   * RST_STREAM, against an HPACK bomb.
   */
  readonly headerListBytesMax: number;
  /** The size of the dynamic table that the server offers to the peer's encoder. */
  readonly headerTableBytes: number;
  /**
   * The size of all incomplete and unread messages on a connection. From a quarter of it on, or sooner if the memory
   * budget is small, large requests take turns. Only a client that ignores its windows or has many paused streams can
   * exceed it, and then gets RST_STREAM ENHANCE_YOUR_CALM.
   */
  readonly heldBytesMax: number;
  /**
   * Once this many bytes are ready for the socket, further responses wait in their streams. Once the socket has this
   * many unsent bytes, the connection is no longer read, which stops a client that sends requests and never reads.
   */
  readonly outputBytesMax: number;
  /** A socket that has not accepted its pending output for this long is closed. */
  readonly stalledMs: number;
  /** Bytes of unread responses of one connection above which its new unary calls wait. Less if the memory budget is small. */
  readonly waitingBytesMax: number;
  /** For a transport that is given no memory budget: the limit of its own budget for the bytes in transit of all its connections. */
  readonly waitingBytesTotalMax: number;
  /**
   * The number of consecutive frames that are free for the client but cost the server work: PING, SETTINGS, PRIORITY,
   * empty DATA and unknown types. The same limit applies to WINDOW_UPDATE beyond two for each DATA frame that the
   * server has sent. Responses and time replenish it. Above it, the server sends GOAWAY ENHANCE_YOUR_CALM.
   */
  readonly idleFramesMax: number;
  /**
   * The number of calls that a client cancels, or that the server resets for protocol errors, beyond those that the
   * client lets finish. Above it, the server sends GOAWAY ENHANCE_YOUR_CALM, against a rapid reset attack.
   */
  readonly resetsMax: number;
  /** The rate per second at which the two allowances above are replenished. */
  readonly forgivenPerSecond: number;
  /**
   * The time limit for the preface and for each header block, after which the connection is closed, against a slow
   * loris attack.
   */
  readonly handshakeMs: number;
}

export const defaultConnectionLimits: ConnectionLimits = Object.freeze({
  streamWindowBytes: 256 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  headerBlockBytesMax: 64 * 1024,
  continuationFramesMax: 32,
  headerListBytesMax: 64 * 1024,
  headerTableBytes: 4096,
  heldBytesMax: 64 * 1024 * 1024,
  outputBytesMax: 512 * 1024,
  stalledMs: 120_000,
  waitingBytesMax: 64 * 1024 * 1024,
  waitingBytesTotalMax: 256 * 1024 * 1024,
  idleFramesMax: 2000,
  resetsMax: 10_000,
  forgivenPerSecond: 1000,
  handshakeMs: 10_000,
});
