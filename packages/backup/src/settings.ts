/** What the operator decides about a continuous backup. */

export interface BackupSettings {
  /** The backup interval: acknowledged writes may be missing from the backup for at most this many milliseconds. */
  readonly intervalMs: number;
  readonly fullIntervalMs: number;
  /**
   * How many full backups are kept in the current history, together with the log since the oldest of them. At least 1.
   */
  readonly keep: number;
  /** The time between two restore verifications, in milliseconds. 0 turns them off. */
  readonly verifyIntervalMs: number;
  /** Whether a leader without recipients may write to a backup that has encrypted files. The default is false. */
  readonly allowsPlaintext?: boolean;
}
