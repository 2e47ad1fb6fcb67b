/**
 * The messages between members: raftpb.Message as a union by `type`, in which each variant has only the fields that it
 * uses.
 *
 * A `term` of 0 marks a message that is valid in any term, such as a forwarded proposal or read. A decoded message
 * refers to the buffer that it was decoded from, and so do its entries.
 */
import type { Entry, LogIndex, NodeId, Snapshot, Term } from './types.js';

interface Addressed {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** A proposal, forwarded to the leader. The terms and indexes of its entries are 0: the leader assigns them. */
export interface MsgProp extends Addressed {
  readonly type: 'MsgProp';
  readonly entries: readonly Entry[];
}

/** AppendEntries (Raft §5.3): the entries after `index`, whose entry has term `logTerm`. */
export interface MsgApp extends Addressed {
  readonly type: 'MsgApp';
  readonly index: LogIndex;
  readonly logTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
}

/**
 * The response to an append or a snapshot. If it is accepted, the log matches the leader's up to `index`. If it is
 * rejected, the log does not match at `index`, and (`rejectHint`, `logTerm`) is the last entry at which it might.
 */
export interface MsgAppResp extends Addressed {
  readonly type: 'MsgAppResp';
  readonly index: LogIndex;
  readonly reject: boolean;
  readonly rejectHint: LogIndex;
  readonly logTerm: Term;
}

/** RequestVote (Raft §5.2, §5.4.1), or a pre-vote (thesis §9.6). The candidate's log ends with (`logTerm`, `index`). */
export interface MsgVote extends Addressed {
  readonly type: 'MsgVote' | 'MsgPreVote';
  readonly index: LogIndex;
  readonly logTerm: Term;
  /** The leader has requested this election (thesis §3.10), so voters do not ignore it in favour of that leader. */
  readonly transfer: boolean;
}

export interface MsgVoteResp extends Addressed {
  readonly type: 'MsgVoteResp' | 'MsgPreVoteResp';
  readonly reject: boolean;
}

/** InstallSnapshot (Raft §7). */
export interface MsgSnap extends Addressed {
  readonly type: 'MsgSnap';
  readonly snapshot: Snapshot;
}

/** `commit` is never beyond what the leader knows the follower to have. `context` numbers a round of read confirmations. */
export interface MsgHeartbeat extends Addressed {
  readonly type: 'MsgHeartbeat';
  readonly commit: LogIndex;
  /**
   * The sender's assurance that its term, and its log up to this index, are durable. The application may add it; Raft
   * neither sets nor reads it. It travels in the field `index`, which etcd-io/raft leaves 0 and ignores in a heartbeat.
   */
  readonly durableIndex?: LogIndex;
  readonly context: Uint8Array;
}

export interface MsgHeartbeatResp extends Addressed {
  readonly type: 'MsgHeartbeatResp';
  readonly context: Uint8Array;
}

/** Asks the leader to make `from` the leader. A follower forwards it. */
export interface MsgTransferLeader extends Addressed {
  readonly type: 'MsgTransferLeader';
}

/** Tells the target of a transfer to start an election at once. */
export interface MsgTimeoutNow extends Addressed {
  readonly type: 'MsgTimeoutNow';
}

/** Asks the leader for a read index (thesis §6.4). */
export interface MsgReadIndex extends Addressed {
  readonly type: 'MsgReadIndex';
  readonly context: Uint8Array;
}

export interface MsgReadIndexResp extends Addressed {
  readonly type: 'MsgReadIndexResp';
  readonly index: LogIndex;
  readonly context: Uint8Array;
}

export type Message =
  | MsgProp
  | MsgApp
  | MsgAppResp
  | MsgVote
  | MsgVoteResp
  | MsgSnap
  | MsgHeartbeat
  | MsgHeartbeatResp
  | MsgTransferLeader
  | MsgTimeoutNow
  | MsgReadIndex
  | MsgReadIndexResp;

export type MessageType = Message['type'];

/** Whether the message is a response. Responses from a node outside the configuration are ignored. */
export function isResponse(type: MessageType): boolean {
  switch (type) {
    case 'MsgAppResp':
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
    case 'MsgHeartbeatResp':
    case 'MsgReadIndexResp':
      return true;
    case 'MsgProp':
    case 'MsgApp':
    case 'MsgVote':
    case 'MsgPreVote':
    case 'MsgSnap':
    case 'MsgHeartbeat':
    case 'MsgTransferLeader':
    case 'MsgTimeoutNow':
    case 'MsgReadIndex':
      return false;
  }
}

const MESSAGE_TYPES: ReadonlySet<string> = new Set<MessageType>([
  'MsgProp',
  'MsgApp',
  'MsgAppResp',
  'MsgVote',
  'MsgVoteResp',
  'MsgPreVote',
  'MsgPreVoteResp',
  'MsgSnap',
  'MsgHeartbeat',
  'MsgHeartbeatResp',
  'MsgTransferLeader',
  'MsgTimeoutNow',
  'MsgReadIndex',
  'MsgReadIndexResp',
]);

export function isMessageType(text: string): text is MessageType {
  return MESSAGE_TYPES.has(text);
}
