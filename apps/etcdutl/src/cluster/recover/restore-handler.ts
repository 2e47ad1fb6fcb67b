/** Reads the command line of `restore`, and connects it to the machines. */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { readSecretKeys } from '@kv/age';
import { errorOf } from '@kv/base';
import type { FlagSet } from '@kv/ctl/grammar';
import { parseRestoreQuery } from '../../continuous-backup.js';
import { isStore } from '../../database-file.js';
import { isPipe } from '../../piped-input.js';
import { failure, type UtilityCommand } from '../../utility.js';
import { listOf, onFolder, textOf } from '../folder/handlers.js';
import { cancelRestore, finishRestore } from '../folder/prepared-restore.js';
import { restore } from '../folder/restore.js';
import { DESCRIPTION_FILE } from '../model/description.js';
import { openReach, operatorOf } from './reach.js';
import { surroundingsOf } from './remains.js';

function revisionOf(flags: FlagSet): number | undefined {
  const text = textOf(flags, 'seen-revision');
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw failure('--seen-revision must be a number of at most 15 digits');
}

const RESTORE_FLAGS = [
  'at',
  'history',
  'from',
  'without',
  'backup',
  'identity',
  'skip-check',
  'skip-hash-check',
  'seen-revision',
  'cancel',
  'finish',
];

/** Whether `--from` names a snapshot, the store of a member, or the folder of another cluster. */
function isSnapshot(from: string | undefined): boolean {
  if (from === undefined || from.startsWith('s3://')) return false;
  if (isPipe(from)) return true;
  let isFile: boolean;
  try {
    isFile = statSync(from).isFile() || isStore(from);
  } catch (error) {
    // It may be a folder that only the members can read. Theirs has an absolute path.
    if (isAbsolute(from) && !/\.(db|age|gz|zip)$/.test(from)) return false;
    throw failure(`--from: ${errorOf(error).message}`, error);
  }
  return isFile || existsSync(join(from, DESCRIPTION_FILE));
}

export const restoreCluster: UtilityCommand = onFolder(async (draft, members, utility) => {
  const { flags } = utility;
  if (flags.bool('cancel') || flags.bool('finish')) {
    if (members.length > 0 || RESTORE_FLAGS.filter((name) => flags.isSet(name)).length > 1)
      throw failure('--cancel and --finish take only the folder');
    return flags.bool('cancel') ? cancelRestore(draft) : finishRestore(draft);
  }
  const from = textOf(flags, 'from');
  const at = textOf(flags, 'at');
  parseRestoreQuery(at ?? '');
  const keys = await readSecretKeys(listOf(flags, 'identity'));
  const options = {
    members,
    without: listOf(flags, 'without'),
    at,
    history: textOf(flags, 'history'),
    from,
    isSnapshot: isSnapshot(from),
    skipsHashCheck: flags.bool('skip-hash-check'),
    seenRevision: revisionOf(flags),
    backup: textOf(flags, 'backup'),
    keys: keys.length === 0 ? undefined : `${keys.join('\n')}\n`,
    skipsCheck: flags.bool('skip-check'),
  };
  await using reach = await openReach(draft.ports.dir, utility);
  return await restore(draft, options, surroundingsOf(draft, reach, operatorOf(utility)));
});
