/** Lets the snapshot commands take a cluster's folder in place of its continuous backup. */
import { fromText, hasClientFile, readClientFile } from '@kv/ctl/grammar';
import { failure, type UtilityCommand } from './utility.js';

/** Replaces such an argument by the backup's location, and adds the folder's key unless `--identity` is given. */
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
    return command({ ...utility, args: [backup, ...others], isClusterBackup: true });
  };
