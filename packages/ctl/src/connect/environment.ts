/**
 * Reads the `ETCDCTL_…` variables as values of global flags, and reports conflicts with the command line and unknown
 * names.
 */
import { FlagError, type ByteString, type FlagSet, type FlagSpec } from '@kv/cli';
import { CLUSTER_DIR_VARIABLE } from './options.js';
import type { Environment } from './session.js';
import { ExitCode, ExitError } from '../exit.js';
import { logLine } from '../io.js';

const PREFIX = 'ETCDCTL_';
const CONFLICT =
  'conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))';

export function variableOf(flagName: string): string {
  return PREFIX + flagName.toUpperCase().replaceAll('-', '_');
}

/** The flag overrides the variable, and an empty variable counts as unset. */
export function clusterDirOf(flags: FlagSet, environment: Environment): ByteString | undefined {
  if (flags.isSet('cluster-dir')) return flags.string('cluster-dir');
  const folder = environment.get(CLUSTER_DIR_VARIABLE);
  return folder === '' ? undefined : folder;
}

/**
 * Sets inherited flags from the environment. An empty value does not set, but counts as a conflict; one that does not parse is ignored
 * (etcd pkg/flags/flag.go). `known` are variables that the command reads itself. Warnings go to `warn`.
 */
export function applyEnvironment(
  environment: Environment,
  flags: FlagSet,
  inherited: readonly FlagSpec[],
  known: readonly string[],
  warn: (line: string) => void,
): void {
  const used = new Set(known);
  const shadowed = new Set<string>();
  for (const spec of inherited) {
    const name = variableOf(spec.name);
    const value = environment.get(name) ?? '';
    if (flags.isSet(spec.name)) shadowed.add(name);
    else if (value !== '') {
      used.add(name);
      setQuietly(flags, spec, value);
    }
  }
  for (const name of environment.keys()) {
    if (!name.startsWith(PREFIX) || used.has(name)) continue;
    if (shadowed.has(name)) {
      warn(logLine('fatal', CONFLICT, { 'environment-variable': name }));
      // The log line has already reported it, so no `Error:` line follows.
      throw new ExitError(ExitCode.error, '');
    }
    // The value is masked, because the variable may be a misspelt one that holds a password.
    const field = { 'environment-variable': `${name}=***` };
    warn(logLine('warn', 'unrecognized environment variable', field));
  }
}

function setQuietly(flags: FlagSet, spec: FlagSpec, value: string): void {
  try {
    flags.set(spec, value);
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
  }
}
