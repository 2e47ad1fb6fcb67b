/**
 * Queues the input for the Raft loop: local proposals and messages from peers. Both queues are limited in length and in
 * bytes. In each iteration, the loop takes a bounded amount from them in arrival order.
 */
import type { Message } from '@kv/raft';
import { invariant } from '@kv/wire';
import {
  INBOX_BYTES_MAX,
  INBOX_MESSAGE_BYTES_MAX,
  INBOX_MESSAGES_MAX,
  INBOX_PROPOSALS_MAX,
  MESSAGE_BYTES_PER_ITERATION_MAX,
  MESSAGE_OVERHEAD_BYTES,
  PROPOSAL_BYTES_PER_ITERATION_MAX,
  PROPOSALS_PER_ITERATION_MAX,
} from '../ports/request-limits.js';
import type { Proposal } from '../requests/proposal.js';

/** The messages that Raft handles without adding entries or votes to the WAL. */
const DISK_FREE: ReadonlySet<Message['type']> = new Set([
  'MsgHeartbeat',
  'MsgHeartbeatResp',
  'MsgAppResp',
  'MsgReadIndex',
  'MsgReadIndexResp',
  'MsgTransferLeader',
]);

export class Inbox {
  #proposals: Proposal[] = [];
  /**
   * The position of the first proposal that has not been taken yet. The array is reset only when all have been taken,
   * which avoids shifting it.
   */
  #next = 0;
  #bytes = 0;
  #messages: Message[] = [];
  /** The estimated memory use of `#messages`, in bytes. */
  #messageBytes = 0;
  /** The first messages, up to this position, were passed over by `takeDiskFreeMessages`. */
  #passedOver = 0;
  #wake: () => void = () => undefined;

  /** Registers the callback that wakes the Raft loop whenever a proposal is queued. */
  onWork(wake: () => void): void {
    this.#wake = wake;
  }

  /** Queues a proposal. Returns false if the queue is full. */
  addProposal(proposal: Proposal): boolean {
    if (this.#proposals.length - this.#next >= INBOX_PROPOSALS_MAX) return false;
    if (this.#bytes > 0 && this.#bytes + proposal.data.length > INBOX_BYTES_MAX) return false;
    this.#proposals.push(proposal);
    this.#bytes += proposal.data.length;
    this.#wake();
    return true;
  }

  /**
   * Queues a peer's message. If the queue is full, drops the message and returns false. That is safe because Raft
   * tolerates lost messages.
   */
  addMessage(message: Message): boolean {
    // Entries that wait for a stalled disk must not crowd out the heartbeats.
    const isAhead = this.#passedOver > 0 && DISK_FREE.has(message.type);
    const waiting = this.#messages.length - (isAhead ? this.#passedOver : 0);
    const bytes = memoryOf(message);
    if (waiting >= INBOX_MESSAGES_MAX) return false;
    if (!isAhead && waiting > 0 && this.#messageBytes + bytes > INBOX_MESSAGE_BYTES_MAX)
      return false;
    this.#messages.push(message);
    this.#messageBytes += bytes;
    return true;
  }

  get hasProposals(): boolean {
    return this.#next < this.#proposals.length;
  }

  get waitingProposals(): { readonly count: number; readonly bytes: number } {
    return { count: this.#proposals.length - this.#next, bytes: this.#bytes };
  }

  get hasMessages(): boolean {
    return this.#messages.length > 0;
  }

  /**
   * Removes and returns the proposals for one iteration of the Raft loop, oldest first. Proposals that have already
   * ended, for example by a timeout, are discarded.
   */
  takeProposals(): readonly Proposal[] {
    const taken: Proposal[] = [];
    let bytes = 0;
    while (this.#next < this.#proposals.length && taken.length < PROPOSALS_PER_ITERATION_MAX) {
      const proposal = this.#proposals[this.#next];
      if (proposal === undefined) break;
      const size = proposal.data.length;
      if (taken.length > 0 && bytes + size > PROPOSAL_BYTES_PER_ITERATION_MAX) break;
      this.#next += 1;
      this.#bytes -= size;
      if (proposal.state === 'ended') continue;
      bytes += size;
      taken.push(proposal);
    }
    if (this.#next === this.#proposals.length) {
      // A count that drifted would refuse every write as too many, or lift the limit on memory.
      invariant(this.#bytes === 0, 'an empty inbox counts no bytes');
      this.#proposals = [];
      this.#next = 0;
    }
    return taken;
  }

  /** Returns proposals that Raft could not accept yet to the front of the queue. */
  putBack(proposals: readonly Proposal[]): void {
    this.#proposals = [...proposals, ...this.#proposals.slice(this.#next)];
    this.#next = 0;
    for (const proposal of proposals) this.#bytes += proposal.data.length;
  }

  /**
   * Removes and returns the peer messages for one iteration of the Raft loop, oldest first. It stops after the message
   * whose entries exceed the byte limit, so even an oversized message is processed.
   */
  takeMessages(): readonly Message[] {
    const taken = this.#messages;
    this.#passedOver = 0;
    let bytes = 0;
    const last = taken.findIndex((message) => {
      bytes += entryBytesOf(message);
      return bytes > MESSAGE_BYTES_PER_ITERATION_MAX;
    });
    this.#messages = last < 0 ? [] : taken.splice(last + 1);
    this.#messageBytes = 0;
    for (const message of this.#messages) this.#messageBytes += memoryOf(message);
    return taken;
  }

  /** Removes and returns the messages that need no disk. They overtake the others, which Raft tolerates. */
  takeDiskFreeMessages(): readonly Message[] {
    const taken: Message[] = [];
    for (const message of this.#messages.splice(this.#passedOver)) {
      if (DISK_FREE.has(message.type)) {
        taken.push(message);
        this.#messageBytes -= memoryOf(message);
      } else this.#messages.push(message);
    }
    this.#passedOver = this.#messages.length;
    return taken;
  }
}

/**
 * Estimates the memory that a queued message uses. Only MsgApp and MsgProp carry entries, so other messages count as a
 * fixed overhead.
 */
export function memoryOf(message: Message): number {
  let bytes = MESSAGE_OVERHEAD_BYTES;
  if (message.type !== 'MsgApp' && message.type !== 'MsgProp') return bytes;
  for (const entry of message.entries) bytes += MESSAGE_OVERHEAD_BYTES + entry.data.length;
  return bytes;
}

function entryBytesOf(message: Message): number {
  if (message.type !== 'MsgApp') return 0;
  let bytes = 0;
  for (const entry of message.entries) bytes += entry.data.length;
  return bytes;
}
