/** Reads the `ETCD_<FLAG>` environment variables. Beside a configuration file, only those apply that overrule a refusal. */
import { quote } from '@kv/base';
import { variableOf, type FlagSpec } from './flags/flag-spec.js';
import { FORMER_FLAGS } from './flags/former.js';
import { COMMAND_FLAGS } from './flags/table.js';
import { shown } from './secrets.js';
import { invalid } from './report.js';
import type { Note, Problem } from './report.js';
import type { Settings } from './settings.js';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Variables of etcd that correspond to no flag. They cause no warning about an unrecognized variable. */
const OTHER_VARIABLES: ReadonlySet<string> = new Set(['ETCD_UNSUPPORTED_ARCH', 'ETCD_VERIFY']);

/**
 * Scripts often set `ETCD_VERSION` to a release number. A variable for `--check-config` could stay in a unit's environment, and keep the
 * member from ever running.
 */
export const hasVariable = ({ name }: FlagSpec): boolean =>
  name !== 'version' && name !== 'check-config';

/**
 * Fills `settings` from the variables. A variable whose flag is also on the command line is reported as a problem, as
 * in etcd.
 */
export function applyEnvironment(
  environment: Environment,
  settings: Settings,
  notes: Note[],
  problems: Problem[],
): void {
  const used = new Set<string>();
  const flags = [...COMMAND_FLAGS, ...FORMER_FLAGS];
  const onCommandLine = new Set(
    flags.filter((flag) => settings.given(flag.name)).map((flag) => flag.name),
  );
  for (const flag of flags) {
    const name = variableOf(flag.name);
    const value = environment[name];
    if (!hasVariable(flag) || value === undefined || value === '') continue;
    used.add(name);
    if (onCommandLine.has(flag.name)) continue;
    applyVariable(flag, value, settings, notes, problems);
  }
  reportOthers(environment, onCommandLine, used, notes, problems);
}

/** Beside a configuration file, applies the variables that overrule a refusal, unless the file has that setting. Returns their names. */
export function applyOverrulingVariables(
  environment: Environment,
  settings: Settings,
  notes: Note[],
  problems: Problem[],
): readonly string[] {
  const used: string[] = [];
  for (const flag of COMMAND_FLAGS) {
    const value = environment[variableOf(flag.name)] ?? '';
    if (flag.overrules !== true || value === '' || settings.given(flag.name)) continue;
    applyVariable(flag, value, settings, notes, problems);
    used.push(variableOf(flag.name));
  }
  return used;
}

function applyVariable(
  flag: FlagSpec,
  value: string,
  settings: Settings,
  notes: Note[],
  problems: Problem[],
): void {
  const name = variableOf(flag.name);
  const reason = settings.set(flag, value);
  if (reason !== undefined) {
    problems.push(invalid(`invalid value ${quote(value)} for ${name}: ${reason}`));
  }
  notes.push({
    level: 'info',
    message: 'recognized and used environment variable',
    fields: { 'variable-name': name, 'variable-value': shown(flag, value) },
  });
}

function reportOthers(
  environment: Environment,
  onCommandLine: ReadonlySet<string>,
  used: ReadonlySet<string>,
  notes: Note[],
  problems: Problem[],
): void {
  const shadowed = new Set(Array.from(onCommandLine, variableOf));
  for (const [name, value] of Object.entries(environment)) {
    if (!name.startsWith('ETCD_') || value === undefined) continue;
    if (shadowed.has(name)) {
      problems.push({
        type: 'fatal',
        message:
          'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))',
        fields: { 'environment-variable': name },
      });
    } else if (name === 'ETCD_VERSION') {
      notes.push({
        level: 'warn',
        message: 'cannot set special environment variable',
        fields: { key: name, value },
      });
    } else if (!used.has(name) && !OTHER_VARIABLES.has(name)) {
      notes.push({
        level: 'warn',
        message: 'unrecognized environment variable',
        // No name proves that a value is harmless: `ETCD_JOIN_USERR` holds a password.
        fields: { 'environment-variable': `${name}=${value === '' ? '' : '***'}` },
      });
    }
  }
}
