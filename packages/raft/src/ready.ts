/** The work that a node hands to its application: what to persist, what to send and what to apply. */
import type { Message } from './message.js';
import type { Entry, EntryId, HardState, LogIndex, NodeId, Snapshot, Term } from './types.js';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** Volatile state, whose changes are reported to the application. */
export interface SoftState {
  /** 0n when none is known. */
  readonly leader: NodeId;
  readonly role: Role;
}

/** A read may be served once everything up to `index` is applied. `context` is what was given to `readIndex`. */
export interface ReadState {
  readonly index: LogIndex;
  readonly context: Uint8Array;
}

/**
 * One batch of work. Safety requires this order:
 *
 * 1. Send `messages` at any time. A leader may do so before its own disk has the entries (thesis §10.2.1).
 * 2. Make `snapshot`, `entries` and `hardState` durable; a sync is needed only if `mustSync`. The entries replace
 *    whatever the log holds from `entries[0].index` on. A snapshot replaces the log, and never comes with committed
 *    entries.
 * 3. Send `messagesAfterAppend`. These votes and acknowledgements report what step 2 has made durable.
 * 4. Apply `snapshot`, and then `committedEntries` in order. They may include entries of this same Ready.
 * 5. Call `RawNode.advance()` before requesting the next Ready. Messages may be stepped and proposals made at any time.
 *
 * With `asyncStorageWrites`, steps 2 to 5 become `storageAppend` and `storageApply`, several of which may be in
 * progress. The application may keep the arrays, and their elements never change.
 */
export interface Ready {
  /** Set when the leader or the role changed since the last Ready. */
  readonly softState: SoftState | undefined;
  /** Set when term, vote or commit changed since the last Ready. */
  readonly hardState: HardState | undefined;
  /** Reads whose index is confirmed. */
  readonly readStates: readonly ReadState[];
  /** Entries to append to the stable log. */
  readonly entries: readonly Entry[];
  /** A snapshot to install in place of the log and the application's state. */
  readonly snapshot: Snapshot | undefined;
  /** Committed entries, each of which must be applied exactly once and in order. */
  readonly committedEntries: readonly Entry[];
  /** Messages to other members, which may be sent at once. */
  readonly messages: readonly Message[];
  /**
   * Messages to other members, which may be sent once everything above is durable. It is empty with
   * `asyncStorageWrites`.
   */
  readonly messagesAfterAppend: readonly Message[];
  /**
   * Whether entries, vote or term are new. A change of the commit index alone needs no sync (Raft figure 2). A snapshot
   * is made durable in any case before it is acknowledged.
   */
  readonly mustSync: boolean;
  /** With `asyncStorageWrites`: steps 2 and 3. */
  readonly storageAppend: StorageAppend | undefined;
  /** With `asyncStorageWrites`: step 4. */
  readonly storageApply: StorageApply | undefined;
}

/**
 * Work for the one writer of the log, in the order given out. Once all of it is durable (a sync is needed only when
 * there are responses), deliver `responses` in order: to other members, or to this one by `RawNode.step`.
 */
export interface StorageAppend {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
  readonly responses: readonly (Message | StorageAppendResp)[];
}

/**
 * Tells the node that the snapshot is installed, and that its log is stable up to `last` unless the term has changed
 * meanwhile.
 */
export interface StorageAppendResp {
  readonly type: 'MsgStorageAppendResp';
  readonly to: NodeId;
  /** The node's term when the work was given out. */
  readonly term: Term;
  readonly last: EntryId | undefined;
  readonly snapshot: Snapshot | undefined;
}

/** Work for the one state machine, in the order given out. Step `response` once the entries are applied. */
export interface StorageApply {
  readonly entries: readonly Entry[];
  readonly response: StorageApplyResp;
}

/** Tells the node that the entries are applied. */
export interface StorageApplyResp {
  readonly type: 'MsgStorageApplyResp';
  readonly to: NodeId;
  readonly entries: readonly Entry[];
}

/** The responses that storage work delivers to the node itself. */
export type StorageResponse = StorageAppendResp | StorageApplyResp;
