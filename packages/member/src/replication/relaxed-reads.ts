/**
 * Linearizable reads that may take a heartbeat interval longer, and in return travel with the periodic heartbeats. A follower sends its
 * request with its response to a heartbeat, and the leader confirms all such requests with the heartbeat of its next tick.
 * Of three voters, the follower and the leader are a quorum, so that tick carries the response instead.
 *
 * Raft tolerates the delay. A leader that does not know these reads, such as etcd, confirms them at once.
 */
import type { LogIndex, Message, MsgReadIndex, RawNode } from '@kv/raft';
import type { ReadIndexRounds } from './read-index-rounds.js';

/** With longer heartbeat intervals, the delay would be too long for the time marks of a backup. */
export const RELAXED_INTERVAL_MS_MAX = 250;

/** The context of a relaxed read is that of an ordinary one with one more byte. */
const CONTEXT_BYTES = 9;

export const relaxedContextOf = (context: Uint8Array): Uint8Array =>
  Buffer.concat([context], CONTEXT_BYTES);

export const isRelaxedRead = (message: Message): message is MsgReadIndex =>
  message.type === 'MsgReadIndex' && message.context.length === CONTEXT_BYTES;

export class RelaxedReads {
  /** These rounds are separate from those of the clients, whose reads would otherwise wait behind them. */
  readonly rounds: ReadIndexRounds;
  /** On the leader, the newest request of each follower. A follower has only one round at a time. */
  readonly #held = new Map<Message['from'], Message>();
  #hasHeartbeat = false;
  #hadHeartbeatSinceTick = false;
  #next = { begunMs: -Infinity };

  constructor(rounds: ReadIndexRounds) {
    this.rounds = rounds;
  }

  /** The round that will serve a reader who joins now. Once it has begun, this has the monotonic time of that. */
  get next(): { readonly begunMs: number } {
    return this.#next;
  }

  /** Call this for each message before Raft gets it. If it returns true, the message is held until `takeHeld`. */
  holds(message: Message, role: RawNode['role']): boolean {
    if (message.type === 'MsgHeartbeat') this.#hasHeartbeat = this.#hadHeartbeatSinceTick = true;
    if (!isRelaxedRead(message) || role !== 'leader') return false;
    this.#held.set(message.from, message);
    return true;
  }

  /** Returns the messages that Raft must get before its tick. */
  takeHeld(): readonly Message[] {
    const held = [...this.#held.values()];
    this.#held.clear();
    return held;
  }

  /** Returns whether a round should begin in this iteration. A member that gets no heartbeats, such as the leader, uses its ticks. */
  isDue(isTick: boolean): boolean {
    const isChance = this.#hasHeartbeat || (isTick && !this.#hadHeartbeatSinceTick);
    this.#hasHeartbeat = false;
    if (isTick) this.#hadHeartbeatSinceTick = false;
    return isChance && this.rounds.wantsRound;
  }

  begin(nowMs: number): void {
    this.#next.begunMs = nowMs;
    this.#next = { begunMs: -Infinity };
    this.rounds.begin(nowMs);
  }

  confirmed(context: Uint8Array, index: LogIndex): void {
    if (context.length === CONTEXT_BYTES) this.rounds.confirmed(context.subarray(0, -1), index);
  }
}
