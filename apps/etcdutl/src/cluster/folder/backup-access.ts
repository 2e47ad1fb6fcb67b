/** What a command needs to read the backup of a cluster's folder that it does not change. */
import { join } from 'node:path';
import { DESCRIPTION_FILE, parseDescription } from '../model/description.js';
import { ownIdsOf } from './check.js';
import { diskFiles } from './disk.js';
import { BACKUP_KEY_FILE } from './keys.js';
import { bucketSettingsOf } from './member-settings.js';

export interface BackupAccess {
  readonly target: string | undefined;
  readonly keys: string | undefined;
  readonly settings: Readonly<Record<string, string>>;
  /** While a restore is prepared, these include the IDs of the old cluster. */
  readonly ownIds: readonly string[];
}

/** Returns undefined for a folder without a description, such as one that has only `client.env` and the key. */
export async function backupAccessOf(dir: string): Promise<BackupAccess | undefined> {
  const files = diskFiles(dir);
  const text = files.read(DESCRIPTION_FILE);
  if (text === undefined) return undefined;
  const description = parseDescription(text, join(dir, DESCRIPTION_FILE));
  return {
    target: description.backup?.target,
    keys: files.read(BACKUP_KEY_FILE),
    settings: bucketSettingsOf(files, description),
    ownIds: await ownIdsOf(description),
  };
}
