/**
 * The feature `following`: the member keeps a copy of another cluster, its source. A follower's store has the feature from its creation,
 * so no leader turns it on. `state/following.ts` applies its entries, and `follow/DESIGN.md` has the safety argument.
 */
import { textOf, utf8 } from '@kv/base';
import type { TableName } from '@kv/mvcc';
import type { Command } from '../command.js';
import type { FeatureField, SwitchableFeature } from '../feature.js';
import { defineFeature, featureField, type Decoders } from './define.js';

/** Holds the row of the `FollowRecord`, and one row for each lease whose TTL the source has not reported yet. */
export const FOLLOW_TABLE: TableName = 'table/following';
export const FOLLOW_RECORD_KEY: Uint8Array = utf8('record');
/** This row of the table holds the revision to which etcd has last bumped the source, in decimal. Most sources have none. */
export const FOLLOW_BUMP_KEY: Uint8Array = utf8('bump');

export const FOLLOWED_REVISIONS_FIELD: FeatureField = featureField(20_041);
export const FOLLOW_CHANGE_FIELD: FeatureField = featureField(20_042);

export interface Difference {
  readonly timeMs: number;
  readonly revision: number;
  /** See `FollowDifference` in follow.proto. */
  readonly blame: 'source-member' | 'follower' | 'history' | 'undecided';
  readonly text: string;
}

/** A size above which a follower gives up history. `flag` stands for `--follow-history-bytes`. */
export interface HistoryLimit {
  readonly of: 'flag' | 'quota' | 'disk' | 'memory';
  readonly bytes: number;
}

/** What a follower remembers across restarts. Times are those of its wall clock, and 0 means never. */
export interface FollowRecord {
  /** In hexadecimal. */
  readonly sourceClusterId: string;
  readonly sinceMs: number;
  readonly snapshotRevision: number;
  /** The number of revisions that earlier stores of this follower received through the watch. */
  readonly earlierRevisions: number;
  /** Set if this store has replaced one that the source had compacted past, as it also does when it is restored. */
  readonly hasGap?: boolean;
  /** The store has every write that the source had acknowledged by `timeMs`, when the source reported `revision`. */
  readonly current: { readonly timeMs: number; readonly revision: number };
  /** When the users and roles were last known to equal the source's. */
  readonly usersMs: number;
  /** Set while the source requires authentication and the follower does not have its users yet, or has been refused since it copied them. It then serves only its owner. */
  readonly isLocked: boolean;
  /** Whether the source counts as one that demands client certificates. Absent until the daemon has found out. */
  readonly isProtected?: boolean;
  readonly hashesCompared: number;
  readonly hashRevision: number;
  readonly hashMs: number;
  /** When a member of the source last had to scan its store for a hash. */
  readonly scanMs: number;
  readonly differences: readonly Difference[];
  /** Replaces the default quota, because the source needs more. It outlasts a promotion, so that the store still fits. */
  readonly quotaBytes?: number;
  /** The limit for which history was last given up, until that no longer matters. */
  readonly historyCut?: HistoryLimit | null;
  /** Why following has stopped. Only a promotion or a new data directory ends this state. */
  readonly stop?: string;
  readonly promotedMs?: number;
  /** The revision at which the member was promoted. */
  readonly promotedRevision?: number;
  /** The number of revisions that the promotion skipped after `promotedRevision`. */
  readonly promotedBump?: number;
  /** A planned promotion has found the source without clients and equal at `revision`. `urls` are its members' client URLs. */
  readonly prepared?: {
    readonly revision: number;
    readonly timeMs: number;
    readonly urls: readonly string[];
  };
}

/** The rows of one bucket, with keys and values in base64. */
export type EncodedRows = readonly (readonly [key: string, value: string])[];

/** A change of a follower's state other than of its keys. It is stored in the log as JSON, with lease IDs in decimal. */
export interface FollowChange {
  readonly set?: Partial<FollowRecord>;
  /** The granted TTLs of leases. A TTL of 0 means that the source no longer has the lease. */
  readonly leases?: readonly (readonly [id: string, ttlSeconds: number])[];
  /** Replaces all users and roles. */
  readonly users?: Readonly<Record<'auth' | 'authUsers' | 'authRoles', EncodedRows>>;
  /** A period in which the follower lagged, so that its times of arrival say nothing about the source. */
  readonly lagged?: readonly [fromMs: number, toMs: number];
}

export const encodeJson = (value: FollowChange | FollowRecord): Uint8Array =>
  utf8(JSON.stringify(value));

export const following: SwitchableFeature & Decoders = defineFeature({
  name: 'following',
  release: '0.4.0',
  flag: '--follow',
  isWanted: () => false,
  turnOnField: 20_040,
  entries: [],
  commands: new Map<FeatureField, (bytes: Buffer) => Command>([
    [FOLLOWED_REVISIONS_FIELD, (events) => ({ type: 'followedRevisions', events })],
    [
      FOLLOW_CHANGE_FIELD,
      (bytes) => ({ type: 'followChange', change: JSON.parse(textOf(bytes)) as FollowChange }),
    ],
  ]),
  tables: [FOLLOW_TABLE],
  // A restored backup of a follower is an ordinary cluster.
  tablesNotRestored: [FOLLOW_TABLE],
});
