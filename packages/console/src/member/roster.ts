/** Describes each member of the cluster as far as the serving member knows it. */
import type { Member } from '@kv/ctl/browser';
import type { Observation } from './observe.js';

export interface Seat extends Member {
  readonly isSelf: boolean;
  readonly role: 'Leader' | 'Follower' | 'Learner';
  /** Whether the serving member has a Raft connection to it. Undefined if the metrics are unavailable. */
  readonly isConnected: boolean | undefined;
  /** The committed entries that the serving member has not applied, or that another member has not stored. Only the leader knows the latter. */
  readonly lag: number | undefined;
  /** Only that of the serving member is known. */
  readonly version: string | undefined;
}

export function rosterOf({ members, sample, raft }: Observation): Seat[] {
  const status = sample.status.value;
  if (status === undefined) return [];
  // A learner does not serve the member list.
  const self = {
    id: status.id,
    name: '',
    isLearner: status.isLearner,
    peerUrls: [],
    clientUrls: [],
  };
  return (members.value ?? [self])
    .map((member): Seat => {
      const isSelf = member.id === status.id;
      const match = raft?.matches[member.id]?.match;
      const behind = raft && match !== undefined ? raft.committedIndex - match : undefined;
      const lag = isSelf ? status.committedIndex - status.appliedIndex : behind;
      return {
        ...member,
        isSelf,
        role: member.isLearner ? 'Learner' : member.id === raft?.leaderId ? 'Leader' : 'Follower',
        isConnected: isSelf || sample.metrics.value?.connectedPeers.includes(member.id),
        lag: lag === undefined ? undefined : Math.max(0, lag),
        version: isSelf ? status.version : undefined,
      };
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}
