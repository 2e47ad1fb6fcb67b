/** The interface of a running member, as the daemon and tests use it. */
import type { Service } from '@kv/rpc';
import type { PeerApi } from './peer-api/peer-api.js';
import type { DamageError } from './ports/errors.js';
import type { Alarm } from './requests/command.js';
import type { KnownCluster } from './autopilot/founding-and-repair/cluster-file.js';

/** Why a member has withdrawn, and what it needs in order to ask its cluster for a repair. */
export interface Withdrawal {
  readonly loss: DamageError;
  readonly known: KnownCluster;
}

/** The member's current state, as the HTTP handlers need it. It is cheap to build and never cached. */
export interface MemberView {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** The ID of the current leader, or 0n if this member knows of none. */
  readonly leaderId: bigint;
  readonly isLearner: boolean;
  /** The active alarms of all members of the cluster. */
  readonly alarms: readonly Alarm[];
  /** Whether authentication is enabled. */
  readonly isAuthEnabled: boolean;
  /** The cluster version, such as `3.7.0`. It is undefined until the leader has set it. */
  readonly clusterVersion: string | undefined;
  /** The storage version, such as `3.7.0`. It is undefined until one has been written to the store. */
  readonly storageVersion: string | undefined;
}

/**
 * A running member. When `Member.open(config, ports?)` resolves, the log has been replayed and the services may be
 * attached to a listener. Requests that arrive before `ready` wait inside the member.
 *
 * `Member.load(config, ports?)` does only the first half of `open`. Until `start` is called, the member answers its
 * peers' questions about its stored data through `peerApi`, but does not take part in Raft.
 */
export interface MemberHandle extends AsyncDisposable {
  /** All gRPC services, independent of any transport. */
  readonly services: readonly Service[];
  /** The handlers for the HTTP requests of other members, independent of any transport. */
  readonly peerApi: PeerApi;
  /**
   * Resolves when this member has applied the log entry that announces its name and client URLs. That proves that the
   * cluster has a leader and a quorum.
   */
  readonly ready: Promise<void>;
  /**
   * Resolves with the cause when the member hits a fatal error; it never rejects. The caller should then stop serving
   * requests and exit.
   */
  readonly failed: Promise<Error>;
  view(): MemberView;
  /**
   * Resolves once a linearizable read could be served. Rejects with the `RpcError` with which such a read would fail.
   */
  linearizableRead(signal: AbortSignal): Promise<void>;
  /**
   * Starts a member that was opened with `load`. If the initial corruption check is enabled, the member first compares
   * its store with those of its peers. On failure it closes itself and rejects with a MemberError: `damaged_data` if
   * its store differs from a peer's, or `removed` if it was removed from the cluster.
   */
  start(): Promise<void>;
  /**
   * If this member is the leader, transfers leadership to another voter, so that stopping it causes no election
   * timeout. Resolves when the transfer is complete or after `timeoutMs`.
   */
  handOver(timeoutMs: number): Promise<void>;
  /**
   * Fails all pending requests with `server stopped`, then closes the WAL and the store. It is safe to call more than
   * once.
   */
  close(): Promise<void>;
}
