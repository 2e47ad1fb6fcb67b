/** The interfaces through which the join procedure reaches the cluster, the disk and the clock, and the errors that they report. */
import type { Clock, Logger } from '@kv/base';
import type { ClusterId, MemberId, MemberRecord, StartProgress } from '@kv/member';

/** The member that wants to join. */
export interface Candidate {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly maxLearners: number;
  /** The client URLs of the cluster that the operator gave. */
  readonly addresses: readonly string[];
}

export interface MemberList {
  readonly clusterId: ClusterId;
  readonly members: readonly MemberRecord[];
}

/** The membership requests of a cluster, each sent to one client URL. Every method rejects with a {@link CallError}. */
export interface ClusterApi {
  /** Lists the members with a linearizable read. */
  list(url: string): Promise<MemberList>;
  addLearner(url: string, peerUrls: readonly string[]): Promise<MemberId>;
  remove(url: string, id: MemberId): Promise<void>;
  promote(url: string, id: MemberId): Promise<void>;
}

/** Checks of the peer network. Every method rejects with a {@link CallError}. */
export interface PeerChecks {
  /** Resolves if a connection to this peer URL arrives at this very process. */
  reachSelf(url: string): Promise<void>;
  /** Resolves if a member responds at its peer URL, and this release may join a cluster of that version. */
  reachCluster(cluster: MemberList): Promise<void>;
}

/**
 * What a joining member remembers across a crash. The record is written before the request that adds the learner is sent, and deleted
 * before the member first takes part in Raft. So a data directory with a record has never voted or acknowledged anything.
 */
export interface JoinRecord {
  readonly clusterId: ClusterId;
  readonly peerUrls: readonly string[];
  /** Undefined until the response to the addition has arrived. */
  readonly memberId: MemberId | undefined;
  /** The client URLs of the cluster's members, for a restart during which the addresses of `--join` are down. */
  readonly clientUrls: readonly string[];
}

/** The durable place of the {@link JoinRecord}. Changes are atomic, and are on the disk when their promise resolves. */
export interface RecordStore {
  /** The name of the place, for messages. */
  readonly path: string;
  read(): Promise<JoinRecord | undefined>;
  write(record: JoinRecord): Promise<void>;
  remove(): Promise<void>;
}

export interface WaitPorts {
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly logger: Logger;
  /** Receives each reason for waiting. */
  readonly report?: (progress: StartProgress) => void;
}

/** An error that ends the join. The message names the cause, and the hint tells the operator what to do. */
export class JoinError extends Error {
  readonly hint: string | undefined;

  constructor(message: string, hint?: string) {
    super(message);
    this.hint = hint;
  }
}

/** A member of the cluster has the candidate's peer URL. It may be the candidate itself, before it lost its data. */
export class UrlInUseError extends JoinError {
  readonly clusterId: ClusterId;
  /** The peer URLs of all members. */
  readonly peerUrls: readonly string[];
  /** The member that has the URL. It is undefined if an operator has added that member and it has not started. */
  readonly memberId: MemberRecord['id'] | undefined;

  constructor(
    message: string,
    hint: string,
    { clusterId, members }: MemberList,
    memberId?: MemberRecord['id'],
  ) {
    super(message, hint);
    this.clusterId = clusterId;
    this.memberId = memberId;
    this.peerUrls = members.flatMap((member) => member.peerUrls);
  }
}

export type CallOutcome =
  /** The request had no effect, and may succeed later. */
  | 'refused'
  /** The request had no effect, and will not succeed until the operator changes something. */
  | 'misconfigured'
  /** The request may have had its effect, or may still have it. */
  | 'unknown';

export class CallError extends JoinError {
  readonly outcome: CallOutcome;

  constructor(outcome: CallOutcome, message: string, hint?: string) {
    super(message, hint);
    this.outcome = outcome;
  }
}
