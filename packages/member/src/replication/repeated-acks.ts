/**
 * Omits a follower's response to a commit announcement, which is an empty MsgApp. That response only repeats the acknowledgement of the
 * entries, and it would wake the leader once more for each follower and write. Omitting it is safe, because Raft tolerates the loss of any
 * message.
 *
 * A leader that probes this follower sends an empty MsgApp too, and needs its response. If that probe happens to raise the commit index, the
 * leader repeats it after the next heartbeat. It then raises nothing, and gets its response.
 */
import type { LogIndex, Message } from '@kv/raft';

type Ack = Extract<Message, { readonly type: 'MsgAppResp' }>;

export class RepeatedAcks {
  #sent: Ack | undefined;
  /** The last index of the newest announcement whose response has not been omitted yet. */
  #announcedIndex: LogIndex | undefined;

  /** Call this before Raft gets the message. `commit` is this member's commit index. */
  received(message: Message, commit: LogIndex): void {
    if (message.type !== 'MsgApp' || message.entries.length > 0) return;
    const raisesCommit = Math.min(message.commit, message.index) > commit;
    this.#announcedIndex = raisesCommit ? message.index : undefined;
  }

  /** Returns the messages that must be sent. */
  filter(messages: readonly Message[]): readonly Message[] {
    return messages.filter((message) => message.type !== 'MsgAppResp' || this.#isNeeded(message));
  }

  #isNeeded(ack: Ack): boolean {
    const sent = this.#sent;
    this.#sent = ack.reject ? undefined : ack;
    const repeats = sent?.index === ack.index && sent.term === ack.term && sent.to === ack.to;
    if (ack.reject || !repeats || ack.index !== this.#announcedIndex) return true;
    this.#announcedIndex = undefined;
    return false;
  }
}
