/** The configuration of the continuous backup, which the `--backup-` flags fill. */
import type { BackupSettings } from '@kv/backup';

export interface BackupConfig {
  /** A directory, or `s3://bucket/prefix`. */
  readonly address: string;
  readonly settings: BackupSettings;
}
