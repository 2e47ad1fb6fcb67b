/**
 * The limits on requests inside a member, each with its reason. Limits of the wire protocol are defined in the
 * transport.
 */

/**
 * Proposals are refused while the commit index is more than this many entries ahead of the applied index (etcd's
 * maxGapBetweenApplyAndCommitIndex).
 */
export const APPLY_BACKLOG_MAX = 5000;

/**
 * The maximum number of proposals queued for the Raft loop. Further ones are refused, because they could not be served
 * in time.
 */
export const INBOX_PROPOSALS_MAX = 100_000;

/** The maximum total size of the proposals queued for the Raft loop. */
export const INBOX_BYTES_MAX: number = 256 * 1024 * 1024;

/** The maximum number of peer messages queued for the Raft loop. Further ones are dropped, which Raft tolerates. */
export const INBOX_MESSAGES_MAX = 16_384;

/**
 * The maximum memory used by peer messages queued for the Raft loop. A message that finds the queue empty is accepted
 * whatever its size.
 */
export const INBOX_MESSAGE_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * The memory that is charged for each queued message and for each entry in it, in addition to the data. Without it, a
 * million empty entries would count as nothing.
 */
export const MESSAGE_OVERHEAD_BYTES = 128;

/**
 * The maximum number of proposals that one iteration of the Raft loop takes. It is below {@link APPLY_BACKLOG_MAX}, so
 * that committing one full batch does not cause other requests to be refused. It is large enough that the disk sync,
 * and not this limit, bounds throughput.
 */
export const PROPOSALS_PER_ITERATION_MAX = 4000;

/**
 * The maximum total size of the proposals that one iteration of the Raft loop takes, and thus that one sync writes. A
 * single larger proposal is still taken.
 */
export const PROPOSAL_BYTES_PER_ITERATION_MAX: number = 16 * 1024 * 1024;

/** A read index request is repeated if it has had no response for this long (etcd's readIndexRetryTime). */
export const READ_INDEX_RETRY_MS = 500;

/** The maximum number of linearizable reads that may wait for a read index round. Further ones are refused. */
export const WAITING_READS_MAX = 100_000;

/**
 * How long lease and membership requests wait for the applied index to reach the commit index (etcd's applyTimeout).
 */
export const APPLY_WAIT_MS = 1000;

/** The maximum size of a response from the KV service. This is gRPC's limit, which etcd also uses. */
export const MESSAGE_BYTES_MAX: number = 2 ** 31 - 1;

/**
 * The estimated work, in microseconds, that a long read does in one step before it lets other requests run. It is just below the
 * cost of one full group of small records, so that a step does not go on to load a second group.
 */
export const STEP_US = 400;

/**
 * The estimated work, in microseconds, spent on applying entries in one event-loop iteration. It is more than a read's
 * step, because all later writes wait for the apply.
 */
export const APPLY_STEP_US = 5000;

/**
 * A read is cancelled if its client has received nothing for this long, and either the read is blocking a compaction or
 * the memory budget is nearly used up.
 */
export const READER_STALL_MS = 60_000;

/**
 * A read is cancelled if its client has received nothing for this long, even if it blocks no compaction and memory is
 * plentiful. The kernel buffers megabytes, so a client that is merely slow can appear stalled for minutes.
 */
export const READER_STALL_MS_MAX: number = 10 * 60_000;

/** Once reads have blocked a compaction for this long, all reads that still block it are cancelled. */
export const COMPACTION_HOLD_MS_MAX: number = 5 * 60_000;

/**
 * A read first computes the size of its response and then sends it. In between, it keeps up to this many bytes of
 * key-value pairs in memory. A larger response is loaded again while it is sent.
 */
export const KEPT_BYTES_MAX: number = 8 * 1024 * 1024;

/**
 * The limit on key-value pairs that all reads together keep in memory until they are sent. A quarter of the memory
 * budget applies instead if that is less.
 */
export const KEPT_BYTES_TOTAL_MAX: number = 64 * 1024 * 1024;

/** The maximum size of a response that is built entirely in memory, such as the list of a lease's keys. */
export const RESPONSE_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * The maximum total size of the leader's entries that a follower processes in one iteration of the Raft loop, and thus
 * writes to the WAL at once. The last message may exceed it.
 */
export const MESSAGE_BYTES_PER_ITERATION_MAX: number = 16 * 1024 * 1024;

/**
 * A response up to this size is sent in one piece. A part of a larger response exceeds this size only if a single pair
 * does.
 */
export const PART_BYTES_MAX: number = 1024 * 1024;
