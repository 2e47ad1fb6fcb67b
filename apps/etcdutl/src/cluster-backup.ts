/** Lets the snapshot commands take a cluster's folder in place of its continuous backup. */
import { existsSync } from 'node:fs';
import type { BackupError } from '@kv/backup';
import { causesOf, errorOf } from '@kv/base';
import { fromText, hasClientFile, readClientFile } from '@kv/ctl/grammar';
import { withBucketSettings } from './bucket-settings.js';
import { failure, Hint, type UtilityCommand } from './utility.js';

/** Replaces such an argument by the backup's location, uses the folder's access to it, and adds the folder's key unless `--identity` is given. */
export const acceptingClusterDir =
  (command: UtilityCommand): UtilityCommand =>
  async (utility) => {
    const { args, flags } = utility;
    const [folder = '', ...others] = args;
    if (!hasClientFile(folder)) return command(utility);
    const { backup, backupKeyFile } = readClientFile(folder);
    if (backup === undefined) {
      throw failure(
        `${folder} names no backup: it is the folder of a user, or of a cluster without a continuous backup`,
      );
    }
    const identity = flags.find('identity');
    if (identity !== undefined && backupKeyFile !== undefined && !flags.isSet('identity'))
      flags.set(identity, fromText(backupKeyFile));
    const { settings = {}, ownIds } =
      (await (await import('./cluster/folder/backup-access.js')).backupAccessOf(folder)) ?? {};
    try {
      return await withBucketSettings(settings, () =>
        command({ ...utility, args: [backup, ...others], isClusterBackup: true, ownIds }),
      );
    } catch (error) {
      const isEmpty = causesOf(error).some((at: Partial<BackupError>) => at.reason === 'empty');
      if (backup.startsWith('s3://') || (existsSync(backup) && !isEmpty)) throw error;
      throw failure(
        errorOf(error).message,
        new Hint(
          `the members back up to ${backup}. The same shared storage must be mounted there on every member and on this machine. \`kvctl backup status\` shows whether they have written to it.`,
        ),
      );
    }
  };
