/**
 * The timeouts and size limits of the transport between members (compare etcd v3.7.1
 * server/etcdserver/api/rafthttp/peer.go).
 */

/**
 * A stream on which nothing has arrived for this long is closed. To prevent that, a member sends a link heartbeat on each stream
 * that it has not used for the last interval. That interval lets the timer share its wake-ups with others.
 */
export const STREAM_IDLE_MS_MAX = 5000;
export const LINK_HEARTBEAT_MS = 1500;

/** The timeout for a request to a peer that is not a stream, including the time to connect. */
export const REQUEST_TIMEOUT_MS = 5000;

/**
 * A request keeps its connection for at least this long, even if its caller has stopped waiting. The peer may only be
 * slow, and a new connection would cost both members a TLS handshake when they can least afford it.
 */
export const LATE_RESPONSE_MS_MAX = 10_000;

/**
 * A TLS connection that the peer's machine has accepted is kept for this long without any response. A peer that is short of CPU time pays for
 * the handshake of every connection in its queue, also of an abandoned one. If each timeout opened another, that queue would grow without
 * end, and no connection would reach its front in time.
 */
export const FIRST_RESPONSE_MS_MAX = 30_000;

/** The delay between attempts to open a stream. It starts at the minimum and doubles up to the maximum. */
export const REDIAL_MS_MIN = 100;
export const REDIAL_MS_MAX = 500;

/** The interval between round-trip probes to a peer, and the shorter interval after a probe has failed. */
export const PROBE_PERIOD_MS = 30_000;
export const PROBE_RETRY_MS = 5000;

/**
 * The most bytes that are buffered for a slow peer on one stream. Further messages are dropped and the peer is reported
 * as unreachable, so that Raft falls back to probing. Raft's own flow control is too loose for this: it allows 512
 * messages of 1 MiB in flight.
 */
export const STREAM_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * While a peer has no stream open: the number of concurrent POST requests to it, and the number of messages that may
 * wait for one. Both are etcd's values.
 */
export const PIPELINE_POSTS_MAX = 4;
export const PIPELINE_QUEUE_MAX = 64;

/** The most connections to one peer for requests that a client or an operator waits for, such as lease renewals. */
export const CALL_CONNECTIONS_MAX = 4;

/**
 * Copies of messages are sent on this many new connections at once, each of which is closed after the timeout. With 30 % loss, about one
 * in ten gets through its TCP and TLS handshakes without a retransmission.
 */
export const COPIES_AT_ONCE = 4;
export const COPY_TIMEOUT_MS = 1000;
/** This allows for one round of copies in each heartbeat interval of 100 ms. */
export const COPY_CONNECTIONS_MAX: number = 10 * COPIES_AT_ONCE;

/** The largest size that a peer may announce for one message or entry (etcd's readBytesLimit). */
export const FRAME_BYTES_MAX: number = 512 * 1024 * 1024;
/**
 * The largest number of entries that a peer may announce for one append. A message of 1 MiB cannot hold more, even if
 * they are as short as possible.
 */
export const FRAME_ENTRIES_MAX: number = 1024 * 1024;

/**
 * A snapshot transfer that makes no progress for this long is aborted. The timeout is long because the receiver may
 * verify the whole store before it responds.
 */
export const SNAPSHOT_IDLE_MS_MAX = 60_000;

/** The size limit for a Raft message in a POST request, and for the response to any request that is not a stream. */
export const BODY_BYTES_MAX: number = 64 * 1024 * 1024;
/**
 * The size limit for the body of a peer request other than a Raft message. Such a body holds only a lease ID or a
 * number (etcd v3.7.1 server/lease/leasehttp/http.go).
 */
export const CLUSTER_REQUEST_BYTES_MAX: number = 64 * 1024;

/**
 * The most links to members that have contacted this member but are not in its membership list. Normally these are the
 * members of the cluster that it is joining.
 */
export const REMOTES_MAX = 64;

/**
 * The HTTP status with which a member refuses a snapshot for lack of disk space. The sender then waits longer before it
 * retries than after other refusals.
 */
export const STATUS_INSUFFICIENT_STORAGE = 507;
