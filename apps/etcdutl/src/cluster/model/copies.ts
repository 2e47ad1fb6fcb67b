/** The copies of a cluster's data that remain after a disaster: on a member's disk, or in the backup. All of it travels as JSON. */
import type { Revocations } from '@kv/backup';

/** The state after one entry of the Raft log. */
export interface Position {
  readonly term: number;
  readonly index: number;
  readonly revision: number;
}

/** Raft's rule for elections. Of two copies of one log, the later one has every acknowledged write that the other has. */
export const comparePositions = (a: Position, b: Position): number =>
  a.term - b.term || a.index - b.index;

export interface Copy {
  /** The ID of the cluster that has written it, in hexadecimal. */
  readonly etcdId: string;
  /** Its last entry. That may have been acknowledged even if this copy does not know it. */
  readonly last: Position;
  /** The last entry that it knows to be committed. */
  readonly committed: Position;
  /** When it was last written, by the clock of the machine that wrote it. */
  readonly timeMs: number;
  /** The identity of that cluster's founding. The backup does not record it. */
  readonly identity?: string | undefined;
}

export interface Voter {
  readonly id: string;
  readonly name: string;
  /** A machine that has not been upgraded yet leaves them out. */
  readonly peerUrls?: readonly string[] | undefined;
}

export interface DiskCopy extends Copy {
  /** The data directory, or a subfolder of it with data that were set aside. */
  readonly folder: string;
  readonly isSetAside: boolean;
  /** See `LABEL_VARIABLE`. */
  readonly label: string | undefined;
  /** Undefined if its WAL cannot be read. No member can start on such a copy. */
  readonly memberId: string | undefined;
  /** Its whole log as a `CommitHistory`, or empty if its WAL cannot be read. */
  readonly outline: string;
  /** Whether its member has found that it holds committed writes which other members have lost. It then takes no part in Raft. */
  readonly hasConflict: boolean;
  readonly voters: readonly Voter[];
  /** Set if this member was forced into a new cluster: the identity that it has left, and the end of the common log. */
  readonly forced?: { readonly from: string | undefined; readonly index: number } | undefined;
  /** The recoveries that the operator has overruled on this member. See `Supersession.by`. */
  readonly overruled: readonly string[];
}

export interface HistoryCopy extends Copy {
  readonly id: string;
  readonly firstIndex: number;
  /** The history from which it has forked, and the last revision that the two share. */
  readonly parent: { readonly id: string; readonly revision: number } | undefined;
  /** The highest revision in its files. It is above that of `last` if files are missing. */
  readonly highestRevision: number;
}

export interface BackupContents {
  readonly histories: readonly HistoryCopy[];
  /** The records of recoveries in the target, as `formatSupersession` writes them. */
  readonly records: readonly string[];
  /** The certificates that each cluster has revoked. A machine that has not been upgraded yet leaves them out. */
  readonly revocations?: readonly Revocations[] | undefined;
}

type Variables = Readonly<Record<string, string>>;

/** `settings` are those of the member's folder. A machine without an install finds its data directory and the bucket by them. */
export interface DiskSource {
  readonly settings: Variables;
  /** Chooses the data directory, or one of the folders that were set aside in it. Release 0.8.0 ignores it in `inspectDisk`. */
  readonly folder?: string | undefined;
}

export interface BackupSource {
  readonly settings: Variables;
  readonly target: string;
}

export type ExportOrder =
  | (DiskSource & { readonly from: 'disk'; readonly folder: string; readonly last: Position })
  | (BackupSource & {
      readonly from: 'backup';
      readonly history: string;
      readonly last: Position;
      readonly keys: string;
    });

/** Reads the copies that one machine can reach. It changes none of them. */
export interface Examiner {
  /** Resolves with null if the machine has no data, and rejects if it has some that cannot be used. */
  inspectDisk(source: DiskSource): Promise<DiskCopy | null>;
  inspectBackup(source: BackupSource): Promise<BackupContents>;
  /** Writes a snapshot of the copy to `path` on the workstation. Rejects if the copy no longer ends at `order.last`. */
  exportCopy(order: ExportOrder, path: string): Promise<void>;
}
