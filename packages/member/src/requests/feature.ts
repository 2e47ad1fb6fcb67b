/**
 * The types that describe a feature which etcd or an older release lacks. A feature is declared in one module with `defineFeature`,
 * and added to `features/list.ts`. "Add a replicated table" in docs/extending.md shows the steps.
 */
import type { BucketWriter, MvccStore, Revision, TableName, TableWriter } from '@kv/mvcc';
import type { LogIndex } from '@kv/raft';
import type { MemberConfig } from '../ports/member-config.js';
import type { QuotaChanges } from './quota-changes.js';

/** The field number that one of a feature's log entries has in `InternalRaftRequest`. */
export type FeatureField = number & { readonly brand: 'FeatureField' };

/** What members need to know to agree on a feature. */
export interface Feature {
  /** The name that members send to each other and that operators type. It is never reused. */
  readonly name: string;
  /** The first release that has the feature. Error messages tell operators to start it. */
  readonly release: string;
  /**
   * The data format (the version of the store's layout) that the feature needs. The feature's first use raises the
   * store to that format.
   */
  readonly storeFormat: number;
  /** Whether a member of etcd can be part of a cluster that uses the feature. */
  readonly isInEtcd: boolean;
  /** Returns whether a store of data format 1 to 3, which has no stored set of features, uses this feature. */
  readonly isImpliedBy: (store: StoreTraits) => boolean;
}

/** The properties of a store of data format 1 to 3 from which its features are inferred. */
export interface StoreTraits {
  readonly format: number;
  readonly hasRevisionTimes: boolean;
}

/** A feature that etcd lacks. The leader turns it on, and `kvctl feature disable` turns it off. `defineFeature` makes one. */
export interface SwitchableFeature extends Feature {
  /** The daemon's flag, or the command, that asks for the feature, for use in log messages. */
  readonly flag: string;
  /** Whether a leader with this configuration turns the feature on. */
  readonly isWanted: (config: MemberConfig) => boolean;
  /** Whether the feature stays off while the cluster has one member, which would only lose its way back to older releases. */
  readonly needsPeers?: boolean;
  /**
   * A later addition with a data format of its own. It is turned on and off together with the feature, if every member supports it when
   * the feature is turned on. It is never added to a feature that is already on, because an upgrade alone must not raise the data format.
   */
  readonly extension?: Feature;
  /** The field number of the log entry that turns the feature on. */
  readonly turnOnField: FeatureField;
  /** The tables that the feature owns. Disabling the feature deletes their rows. */
  readonly tables: readonly TableName[];
  /** Those of `tables` that a restore leaves empty, because their rows are true only of the cluster that wrote them. */
  readonly tablesNotRestored?: readonly TableName[];
  /** Deletes the data that the feature keeps outside its tables. It runs in the transaction of the entry that disables the feature. */
  readonly turnOff?: (context: ApplyContext) => void;
}

/** One kind of log entry of a feature. `defineEntry` makes one. Propose it only while `isReadyFor(store, feature)` is true. */
export interface FeatureEntry<Request = unknown> {
  readonly field: FeatureField;
  /** The entry's name in metrics and logs, such as `RevisionMark`. */
  readonly name: string;
  encode(request: Request): Uint8Array;
  /** Every member calls this on the bytes of the committed entry, and exits if it throws. */
  decode(bytes: Buffer): Request;
  /** How many bytes the entry adds to the store. If above 0, the entry is refused during a NOSPACE alarm, as a put is. Default 0. */
  costBytes?(request: Request): number;
  /**
   * Applies the entry. It is called only while the feature is on. All members must get the same result, so it may depend only on its
   * arguments: no clock, randomness or configuration. It blocks the event loop, so its work must be bounded. If it throws, the member
   * exits. The returned bytes reach the proposer of the entry as the `result` of its outcome.
   */
  apply(request: Request, context: ApplyContext): Uint8Array | undefined;
}

/** What a feature can read and change while one of its log entries is applied. All changes commit together with the entry's index. */
export interface ApplyContext {
  /** The index of the log entry. A restored cluster numbers its entries anew, so a stored index means nothing after a restore. */
  readonly index: LogIndex;
  /** The store's current revision. A change to a table does not increase it. */
  readonly revision: Revision;
  /** Opens one of the tables that the feature has declared. */
  readonly table: (name: TableName) => TableWriter;
  /**
   * Access to the recorded times of revisions (`--revision-times`). They are older than replicated tables, and stay in
   * their own SQL table so that stores of data format 2 remain readable.
   */
  readonly store: Pick<MvccStore, 'revisionTimes' | 'clearRevisionTimes'>;
  /** Opens the bucket `meta`, in which revision times keep one row. A table would need a newer data format than they have. */
  readonly meta: () => BucketWriter;
  /** The quotas by prefix. Every write consults them, so they are also kept in memory, and change only through this. */
  readonly quotas: QuotaChanges;
}
