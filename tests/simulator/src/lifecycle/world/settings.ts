/** What a seed decides once: the flags that all of its clusters share. */
import type { BackupSettings } from '@kv/backup';
import type { InitialMember, MemberConfig } from '@kv/member';
import type { Chance } from '../../index.js';

export interface Settings {
  /** The members that found each cluster. They are always the same, so all clusters of a seed have the same cluster id. */
  readonly founders: readonly InitialMember[];
  readonly member: Partial<MemberConfig>;
  readonly backup: BackupSettings;
  /** The longest time that a request to the backup folder takes. */
  readonly latencyMsMax: number;
}

/** Nothing connects to these addresses. They are numeric so that kvutl does not look them up. */
export const LONE_MEMBER: InitialMember = { name: 'a', peerUrls: ['http://127.0.0.1:2380'] };
const THREE_MEMBERS: readonly InitialMember[] = [
  LONE_MEMBER,
  { name: 'b', peerUrls: ['http://127.0.0.2:2380'] },
  { name: 'c', peerUrls: ['http://127.0.0.3:2380'] },
];

export function chooseSettings(chance: Chance): Settings {
  return {
    founders: chance.happens(0.3) ? THREE_MEMBERS : [LONE_MEMBER],
    member: {
      // Idle members cost a tick each, so ticks are rare.
      heartbeatIntervalMs: 400,
      electionTimeoutMs: 2000,
      ...(chance.happens(0.3) && { snapshotCount: 6, snapshotCatchupEntries: 4, maxWals: 2 }),
      ...(chance.happens(0.08) && { revisionTimesIntervalMs: 1000 }),
    },
    backup: {
      intervalMs: chance.pick([2000, 4000, 8000]),
      fullIntervalMs: chance.pick([5000, 15_000, 3_600_000]),
      keep: chance.pick([1, 2, 2, 3]),
      verifyIntervalMs: chance.happens(0.15) ? 30_000 : 0,
    },
    latencyMsMax: chance.pick([0, 0, 40, 300]),
  };
}
