/** Starts the continuous backup if `--backup-dir` is set. */
import { BackupError } from '@kv/backup';
import type { ContinuousBackup } from '@kv/backup';
import { systemClock } from '@kv/member';
import type { Logger, Member, MemberConfig, Metrics } from '@kv/member';
import { openBackup } from '../backup/open-backup.js';
import type { DaemonConfig } from '../config/daemon-config.js';
import { StartError } from './start-error.js';

export interface BackupOptions {
  readonly member: Pick<MemberConfig, 'dataDir' | 'forceNewCluster'>;
  readonly daemon: Pick<DaemonConfig, 'backup'>;
  readonly logger: Logger;
}

export async function backupPort(
  { member: { dataDir, forceNewCluster }, daemon: { backup }, logger }: BackupOptions,
  member: Member,
  metrics: Metrics,
): Promise<ContinuousBackup | undefined> {
  if (backup === undefined) return undefined;
  try {
    return await openBackup(backup, member, {
      dataDir,
      isForced: forceNewCluster,
      clock: systemClock,
      logger,
      metrics,
    });
  } catch (error) {
    await member.close();
    if (!(error instanceof BackupError)) throw error;
    throw new StartError('discovery failed', `--backup-dir: ${error.message}`, { cause: error });
  }
}
