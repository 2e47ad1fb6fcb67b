/** Reads the command lines of the folder's commands, and prints their reports. */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { readSecretKeys } from '@kv/age';
import { errorOf } from '@kv/base';
import { readSecretFile } from '@kv/base/secrets';
import { ExitCode } from '@kv/ctl';
import { fromText, toText, type FlagSet } from '@kv/ctl/grammar';
import { textOfFile } from '@kv/wire';
import { isStore } from '../../database-file.js';
import { isPipe } from '../../piped-input.js';
import { failure, type UtilityCommand } from '../../utility.js';
import type { Credentials } from '../certificates/index.js';
import { DESCRIPTION_FILE } from '../model/description.js';
import { backupKeyWarnings, exposureWarnings } from './check.js';
import type { Draft } from './draft.js';
import { init } from './init.js';
import { issue, renew } from './issue.js';
import { add, remove, replace } from './membership.js';
import type { Report } from './next-steps.js';
import { readDescription, withFolder } from './open.js';
import { cancelRestore, finishRestore } from './prepared-restore.js';
import { noFolder } from './render.js';
import { replaceCa } from './replace-ca.js';
import { restore } from './restore.js';
import { revoke } from './revoke.js';
import { parseSettings, set, variableNamed } from './set.js';
import { sshLoginOf } from './ssh-login.js';
import { sync } from './sync.js';

export type FolderCommand =
  | 'init'
  | 'set'
  | 'add'
  | 'replace'
  | 'remove'
  | 'issue'
  | 'renew'
  | 'revoke'
  | 'replace-ca'
  | 'restore'
  | 'sync';

/** `args` are those after the folder. */
type Handler = (draft: Draft, args: readonly string[], flags: FlagSet) => Report | Promise<Report>;

const DAYS_MAX = 36_500;

/** An empty value is an error, because an unset shell variable must not mean "no backup" or "the newest state". */
function textOf(flags: FlagSet, name: string): string | undefined {
  if (!flags.isSet(name)) return undefined;
  if (flags.string(name) === '') throw failure(`--${name} must not be empty`);
  return toText(flags.string(name));
}

const listOf = (flags: FlagSet, name: string): string[] => flags.strings(name).map(toText);

function daysOf(flags: FlagSet): number | undefined {
  const text = textOf(flags, 'days');
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= DAYS_MAX) return Number(text);
  throw failure(`--days must be a number from 1 to ${DAYS_MAX}`);
}

function caOf(flags: FlagSet): Credentials | undefined {
  if (!flags.isSet('ca-cert') && !flags.isSet('ca-key')) return undefined;
  const read = (name: string): string => {
    const path = textOf(flags, name);
    if (path === undefined) throw failure('--ca-cert and --ca-key must be given together');
    try {
      return textOfFile(readSecretFile(path), path);
    } catch (error) {
      throw failure(`--${name}: ${errorOf(error).message}`, error);
    }
  };
  return { cert: read('ca-cert'), key: read('ca-key') };
}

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

const HANDLERS: Readonly<Record<FolderCommand, Handler>> = {
  init: (draft, members, flags) =>
    init(draft, {
      members,
      backup: textOf(flags, 'backup'),
      settings: parseSettings(listOf(flags, 'set'), process.env),
      ca: caOf(flags),
      days: daysOf(flags),
      ssh: sshLoginOf(flags),
    }),
  set: (draft, args, flags) =>
    set(
      draft,
      {
        ...Object.fromEntries(
          listOf(flags, 'unset').map((name) => [variableNamed(name), undefined]),
        ),
        ...parseSettings(args, process.env),
      },
      sshLoginOf(flags),
    ),
  add: (draft, [member = '']) => add(draft, member),
  replace: (draft, [member = '']) => replace(draft, member),
  remove: (draft, [name = '']) => remove(draft, name),
  issue: (draft, [name = ''], flags) =>
    issue(draft, name, {
      prefixes: listOf(flags, 'prefix'),
      roles: listOf(flags, 'role'),
      isNameless: flags.bool('no-user'),
      isReadOnly: flags.bool('read-only'),
      days: daysOf(flags),
    }),
  sync: (draft, members, flags) => sync(draft, { members, token: textOf(flags, 'token') }),
  renew: (draft, _, flags) => renew(draft, daysOf(flags)),
  revoke: (draft, [name], flags) => revoke(draft, name, listOf(flags, 'serial')),
  'replace-ca': (draft, _, flags) =>
    replaceCa(draft, {
      ca: caOf(flags),
      areUsersUpdated: flags.bool('users-updated'),
      isAtOnce: flags.bool('at-once'),
    }),
  restore: async (draft, members, flags) => {
    if (flags.bool('cancel') || flags.bool('finish')) {
      if (members.length > 0 || RESTORE_FLAGS.filter((name) => flags.isSet(name)).length > 1)
        throw failure('--cancel and --finish take only the folder');
      return flags.bool('cancel') ? cancelRestore(draft) : finishRestore(draft);
    }
    const from = textOf(flags, 'from');
    const at = textOf(flags, 'at');
    (await import('../../continuous-backup.js')).parseRestoreQuery(at ?? '');
    const keys = await readSecretKeys(listOf(flags, 'identity'));
    return restore(draft, {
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
    });
  },
};

export function handlerOf(name: FolderCommand): UtilityCommand {
  return async ({ args: [dir = '', ...args], flags, io }) => {
    const exists = dir !== '' && readDescription(dir) !== undefined;
    if (!exists && /^$|^[^/\\]*=/.test(dir)) {
      throw failure(`the first argument is the cluster's folder, and not ${JSON.stringify(dir)}`);
    }
    if (!exists && name !== 'init') throw noFolder(dir);
    const report = await withFolder(dir, async (draft) => {
      const lines = await HANDLERS[name](draft, args, flags);
      return [...lines, ...(await backupKeyWarnings(draft)), ...exposureWarnings(draft)];
    });
    io.stdout(fromText(`${report.join('\n')}\n`));
    return ExitCode.success;
  };
}
