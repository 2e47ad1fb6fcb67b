/**
 * Omits a periodic heartbeat if the follower has just had one for a linearizable read, and sends only one for reads that began together. Each heartbeat wakes the follower, and its response
 * wakes the leader. The gap between two heartbeats stays below two intervals, and the election timeout has at least ten where this is used.
 */
import type { Clock } from '@kv/base';
import type { Message } from '@kv/raft';
import type { MemberId } from '../ports/ids.js';
import type { PeerTransport } from '../ports/peer-transport.js';

type Sender = Pick<PeerTransport, 'send'>;

const ELECTION_TICKS_MIN = 10;
/** A heartbeat counts as recent for this part of an interval. The rest allows for a late tick. */
const RECENT_INTERVALS = 0.8;

export interface HeartbeatTiming {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly intervalMs: number;
  readonly electionTicks: number;
}

/** Wraps the transport of a member. */
export function withoutSpareHeartbeats(
  peers: Sender,
  { clock, intervalMs, electionTicks }: HeartbeatTiming,
): Sender {
  if (electionTicks < ELECTION_TICKS_MIN) return peers;
  const readSentMs = new Map<MemberId, number>();
  return {
    send: (messages) => {
      if (!messages.some(({ type }) => type === 'MsgHeartbeat')) {
        peers.send(messages);
        return;
      }
      const nowMs = clock.monotonicMs();
      // The last heartbeat for reads confirms all earlier reads too.
      const lastForReads = new Map<MemberId, Message>();
      for (const message of messages) {
        if (message.type !== 'MsgHeartbeat' || message.context.length === 0) continue;
        lastForReads.set(message.to, message);
        readSentMs.set(message.to, nowMs);
      }
      const isSpare = (message: Message): boolean => {
        if (message.type !== 'MsgHeartbeat') return false;
        if (message.context.length > 0) return message !== lastForReads.get(message.to);
        return (readSentMs.get(message.to) ?? -Infinity) > nowMs - RECENT_INTERVALS * intervalMs;
      };
      const needed = messages.filter((message) => !isSpare(message));
      if (needed.length > 0) peers.send(needed);
    },
  };
}
