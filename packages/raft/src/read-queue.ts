/**
 * The reads that a leader has not confirmed yet, in order of arrival (thesis §6.4).
 *
 * Each read gets a position, and a heartbeat carries the position of the last one. A member that responds to that
 * heartbeat confirms all reads up to it. Positions never repeat within a term, and responses from earlier terms are
 * ignored, so an old response cannot confirm a newer read.
 */
import { jointCommitted, type JointVoters } from './quorum/joint.js';
import { NO_DATA, toIndex, type LogIndex, type NodeId } from './types.js';

/** The limit on waiting reads. Further ones are dropped, and their requesters retry. */
export const READS_WAITING_MAX = 65_536;

/** One request. `from` is the member that asked: ourselves, or a follower on behalf of its application. */
export interface ReadRequest {
  readonly from: NodeId;
  readonly context: Uint8Array;
}

/** A request, and the commit index at its arrival. Once the read is confirmed, that is its read index. */
export interface PendingRead extends ReadRequest {
  readonly index: LogIndex;
}

export class ReadQueue {
  #pending: PendingRead[] = [];
  /** Position of the last confirmed read; that of `#pending[i]` is `#confirmed + 1 + i`. */
  #confirmed = 0;
  readonly #acked = new Map<NodeId, LogIndex>();
  /** The reads that arrived before the leader had committed an entry of its term (R6). */
  #postponed: ReadRequest[] = [];

  get full(): boolean {
    return this.#pending.length + this.#postponed.length >= READS_WAITING_MAX;
  }

  /** Whether a read waits for its confirmation. */
  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /** Queues a read until a quorum confirms that we are the leader. */
  add(request: ReadRequest, committed: LogIndex): void {
    this.#pending.push({ ...request, index: committed });
  }

  postpone(request: ReadRequest): void {
    this.#postponed.push(request);
  }

  takePostponed(): readonly ReadRequest[] {
    if (this.#postponed.length === 0) return this.#postponed;
    const taken = this.#postponed;
    this.#postponed = [];
    return taken;
  }

  /**
   * Returns the context for a heartbeat: the last position as eight little-endian bytes, or no bytes if no read is
   * waiting.
   */
  context(): Uint8Array {
    if (this.#pending.length === 0) return NO_DATA;
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setBigUint64(0, BigInt(this.#lastPosition()), true);
    return bytes;
  }

  /** Counts the leader's own confirmation for all waiting reads. */
  confirmSelf(id: NodeId): void {
    this.#acked.set(id, toIndex(this.#lastPosition()));
  }

  /** Records a member's response to a heartbeat that carried `context`. A context that we never sent is ignored. */
  confirm(from: NodeId, context: Uint8Array): void {
    if (context.length !== 8) return;
    const { buffer, byteOffset } = context;
    const position = Number(new DataView(buffer, byteOffset, 8).getBigUint64(0, true));
    if (position > this.#lastPosition() || position <= (this.#acked.get(from) ?? 0)) return;
    this.#acked.set(from, toIndex(position));
  }

  /** Takes out the reads that a quorum has confirmed by now. */
  takeConfirmed(voters: JointVoters): readonly PendingRead[] {
    const quorum = jointCommitted(voters, (id) => this.#acked.get(id));
    const count = Math.min(quorum, this.#lastPosition()) - this.#confirmed;
    if (count <= 0) return [];
    this.#confirmed += count;
    return this.#pending.splice(0, count);
  }

  /** Drops all reads after a change of role or term. Their requesters have to retry. */
  clear(): void {
    this.#pending = [];
    this.#postponed = [];
    this.#confirmed = 0;
    this.#acked.clear();
  }

  #lastPosition(): number {
    return this.#confirmed + this.#pending.length;
  }
}
