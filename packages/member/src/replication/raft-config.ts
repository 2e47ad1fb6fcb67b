/**
 * Builds the configuration with which the Raft node starts: the same settings as etcd's, and this member's applied
 * index.
 */
import { hexOf, type Logger } from '@kv/base';
import { toIndex, type LogIndex, type RaftEvent, type RawNode } from '@kv/raft';
import type { MemberConfig } from '../ports/member-config.js';
import { electionTicksOf } from '../state/replicated-state.js';
import type { Storage } from '../startup/storage.js';

/** These two limits have the values of etcd's `maxSizePerMsg` and `maxInflightMsgs`. */
const MESSAGE_BYTES_MAX: number = 1024 * 1024;
const INFLIGHT_MESSAGES_MAX = 512;
/**
 * The maximum size of the committed entries in one `Ready`. It limits how long one iteration of the Raft loop spends
 * applying them.
 */
const APPLYING_BYTES_MAX: number = 1024 * 1024;

/**
 * Returns the applied index to start Raft with: the store's consistent index, capped at the commit index in the WAL.
 * The commit index is not always synced, so after a crash the store can be ahead of it, but Raft requires applied <=
 * committed. The next leader commits the remaining entries again, and the applier skips them.
 */
function appliedIndexOf({ store, recovered }: Storage): LogIndex {
  const { snapshot, hardState } = recovered;
  const committed = Math.max(snapshot.index, hardState?.commit ?? 0);
  return toIndex(Math.min(store.consistentIndex.index, committed));
}

const ROLES = {
  becameFollower: 'follower',
  becamePreCandidate: 'pre-candidate',
  becameCandidate: 'candidate',
  becameLeader: 'leader',
} as const;

/**
 * Logs a Raft event. Role changes use etcd's exact wording, with the values inside the message, because log parsers
 * match these lines.
 */
function logEvent(event: RaftEvent, logger: Logger): void {
  switch (event.type) {
    case 'becameFollower':
    case 'becamePreCandidate':
    case 'becameCandidate':
    case 'becameLeader': {
      const message = `${hexOf(event.at)} became ${ROLES[event.type]} at term ${event.term}`;
      logger.log('info', message, { logger: 'raft' });
      return;
    }
    default:
      if (logger.enabled('debug')) logger.log('debug', `raft: ${event.type}`);
  }
}

export function raftConfigOf(
  config: MemberConfig,
  storage: Storage,
  logger: Logger,
): ConstructorParameters<typeof RawNode>[0] {
  return {
    id: storage.identity.memberId,
    electionTicks: electionTicksOf(config),
    heartbeatTicks: 1,
    applied: appliedIndexOf(storage),
    messageBytesMax: MESSAGE_BYTES_MAX,
    applyingBytesMax: APPLYING_BYTES_MAX,
    inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
    checkQuorum: true,
    asyncStorageWrites: true,
    preVote: config.preVote,
    observer: (event: RaftEvent) => {
      logEvent(event, logger);
    },
  };
}
