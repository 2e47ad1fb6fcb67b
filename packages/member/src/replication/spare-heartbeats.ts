/**
 * Omits a periodic heartbeat if the follower has just had one for a linearizable read. Each heartbeat wakes the follower, and its response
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
      let hasPeriodic = false;
      for (const message of messages) {
        if (message.type !== 'MsgHeartbeat') continue;
        if (message.context.length === 0) hasPeriodic = true;
        else readSentMs.set(message.to, clock.monotonicMs());
      }
      if (!hasPeriodic) {
        peers.send(messages);
        return;
      }
      const recentFromMs = clock.monotonicMs() - RECENT_INTERVALS * intervalMs;
      const isSpare = (message: Message): boolean =>
        message.type === 'MsgHeartbeat' &&
        message.context.length === 0 &&
        (readSentMs.get(message.to) ?? -Infinity) > recentFromMs;
      const needed = messages.filter((message) => !isSpare(message));
      if (needed.length > 0) peers.send(needed);
    },
  };
}
