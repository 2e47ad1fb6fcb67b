/** Reads the command lines of the folder's commands, and prints their reports. */
import { errorOf } from '@kv/base';
import { readSecretFile } from '@kv/base/secrets';
import { ExitCode } from '@kv/ctl';
import { fromText, toText, type FlagSet } from '@kv/ctl/grammar';
import { textOfFile } from '@kv/wire';
import { failure, type Utility, type UtilityCommand } from '../../utility.js';
import type { Credentials } from '../certificates/index.js';
import { backupKeyWarnings, exposureWarnings } from './check.js';
import type { Draft } from './draft.js';
import { init } from './init.js';
import { issue, renew } from './issue.js';
import { add, remove, replace } from './membership.js';
import type { Report } from './next-steps.js';
import { readDescription, withFolder } from './open.js';
import { noFolder } from './render.js';
import { replaceCa } from './replace-ca.js';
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
  | 'sync';

/** `args` are those after the folder. */
type Handler = (draft: Draft, args: readonly string[], flags: FlagSet) => Report | Promise<Report>;

const DAYS_MAX = 36_500;

/** An empty value is an error, because an unset shell variable must not mean "no backup" or "the newest state". */
export function textOf(flags: FlagSet, name: string): string | undefined {
  if (!flags.isSet(name)) return undefined;
  if (flags.string(name) === '') throw failure(`--${name} must not be empty`);
  return toText(flags.string(name));
}

export const listOf = (flags: FlagSet, name: string): string[] => flags.strings(name).map(toText);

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
};

/** Runs `handler` under the folder's lock, and prints its report. */
export const onFolder =
  (
    handler: (draft: Draft, args: readonly string[], utility: Utility) => Report | Promise<Report>,
    createsFolder: boolean = false,
  ): UtilityCommand =>
  async (utility) => {
    const [dir = '', ...args] = utility.args;
    const exists = dir !== '' && readDescription(dir) !== undefined;
    if (!exists && /^$|^[^/\\]*=/.test(dir)) {
      throw failure(`the first argument is the cluster's folder, and not ${JSON.stringify(dir)}`);
    }
    if (!exists && !createsFolder) throw noFolder(dir);
    const report = await withFolder(dir, async (draft) => {
      const lines = await handler(draft, args, utility);
      return [...lines, ...(await backupKeyWarnings(draft)), ...exposureWarnings(draft)];
    });
    utility.io.stdout(fromText(`${report.join('\n')}\n`));
    return ExitCode.success;
  };

export const handlerOf = (name: FolderCommand): UtilityCommand =>
  onFolder((draft, args, { flags }) => HANDLERS[name](draft, args, flags), name === 'init');
