/**
 * Handles the settings that do not count: flags and variables beside a configuration file, and misspelled keys and variables. A
 * recipient among them is used all the same. Ignoring it would write a plain backup, and a refusal would stop a member that ran before.
 */
import { invariant } from '@kv/wire';
import { nearestFlag } from './arguments.js';
import type { Environment } from './environment.js';
import { variableOf } from './flags/flag-spec.js';
import { FORMER_FLAGS } from './flags/former.js';
import { COMMAND_FLAGS, FLAG_BY_NAME } from './flags/table.js';
import type { Note } from './report.js';
import type { Settings } from './settings.js';

const RECIPIENT = 'backup-recipient';

/** A flag, variable or key as the operator wrote it, with its values. */
export type IgnoredSetting = readonly [name: string, values: readonly string[]];

/** The places in which an operator may have written a setting that does not count. */
export interface IgnoredSources {
  readonly commandLine: Settings;
  readonly environment: Environment;
  /** The keys of the file that are unknown, or that stand in a replaced section or a later document. Each is named by its path. */
  readonly ignoredKeys: readonly IgnoredSetting[];
  readonly hasFile: boolean;
}

/** Names what the configuration file overrides. The values are left out, because they may be secret. */
export function noteIgnored(
  commandLine: Settings,
  environment: Environment,
  usedVariables: readonly string[],
  notes: Note[],
): void {
  const names = [...COMMAND_FLAGS, ...FORMER_FLAGS]
    .map(({ name }) => name)
    .filter((name) => !['config-file', 'check-config', 'version'].includes(name));
  const ignored = [
    ...names.filter((name) => commandLine.given(name)).map((name) => `--${name}`),
    ...names
      .map(variableOf)
      .filter((name) => (environment[name] ?? '') !== '' && !usedVariables.includes(name)),
  ];
  if (ignored.length === 0) return;
  notes.push({
    level: 'warn',
    message: 'flags and environment variables are ignored beside a configuration file',
    fields: { ignored: ignored.join(', '), hint: 'move these settings into the file' },
  });
}

function meansRecipient(written: string): boolean {
  const name = written
    .replace(/^(--|ETCD_)/, '')
    .toLowerCase()
    .replaceAll('_', '-')
    .replace(/^.*\.(?=backup)/, '');
  return /^(backup.*)?recipient/.test(name) || nearestFlag(name, [RECIPIENT]) !== undefined;
}

/** If the backup would be plain, gives it the recipients that are set elsewhere. They are validated like any others. */
export function adoptRecipients(settings: Settings, sources: IgnoredSources, notes: Note[]): void {
  if (settings.text('backup-dir') === '' || settings.list(RECIPIENT).length > 0) return;
  const candidates: readonly IgnoredSetting[] = [
    [`--${RECIPIENT}`, sources.commandLine.list(RECIPIENT)],
    ...Object.entries(sources.environment)
      .filter(([name, value]) => name.startsWith('ETCD_') && (value ?? '') !== '')
      .map(([name, value = '']): IgnoredSetting => [name, [value]]),
    ...sources.ignoredKeys,
  ];
  const found = candidates.filter(([name, values]) => values.length > 0 && meansRecipient(name));
  if (found.length === 0) return;
  const flag = FLAG_BY_NAME.get(RECIPIENT);
  invariant(flag !== undefined, 'the flag is declared');
  settings.setList(
    flag,
    found.flatMap(([, values]) => values),
  );
  notes.push({
    level: 'warn',
    message:
      'the backup is encrypted for the recipients of a setting that would otherwise be ignored',
    fields: {
      setting: found.map(([name]) => name).join(', '),
      hint: `list them under ${RECIPIENT} in the configuration file, or in --${RECIPIENT} if there is no file`,
    },
  });
}
