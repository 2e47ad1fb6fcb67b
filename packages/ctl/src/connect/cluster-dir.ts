/** `--cluster-dir`: takes the endpoints and the credentials from a folder of `kvutl cluster`. */
import type { ClientFile } from '@kv/base/client-file';
import { fromText, toText, type ByteString, type FlagSet } from '@kv/cli';
import { badArgs } from '../exit.js';
import type { Io } from '../io.js';
import { readClientFile } from './client-file.js';
import { variableOf } from './environment.js';
import { CLUSTER_DIR_VARIABLE } from './options.js';
import type { AppliedFolder, Environment } from './session.js';

/** These flags decide which cluster a command reaches, and as which user. */
export const TARGET_FLAGS: readonly string[] = [
  'endpoints',
  'discovery-srv',
  'cacert',
  'insecure-skip-tls-verify',
  'cert',
  'key',
  'user',
  'auth-jwt-token',
];

/** A certificate of the command line must not be paired with the folder's key, and a failed discovery must not reach the folder's cluster. */
const ALSO_OVERRIDDEN_BY: Readonly<Record<string, string>> = {
  cert: 'key',
  key: 'cert',
  endpoints: 'discovery-srv',
};

function read(folder: ByteString, source: string): ClientFile {
  // An unset shell variable must not send the command to the default endpoint.
  if (folder === '') throw badArgs('empty string is passed to --cluster-dir option');
  try {
    return readClientFile(toText(folder));
  } catch (error) {
    throw badArgs(
      `${fromText((error as Error).message)}\nHint: ${source} must name the folder that \`kvutl cluster init\` wrote, or one of the folders in its users/.`,
    );
  }
}

/** Sets the flags that the command line leaves open. Call it before the `ETCDCTL_` variables are applied. Throws `ExitError`. */
export function applyClusterDir(
  folder: ByteString,
  flags: FlagSet,
  environment: Environment,
  io: Io,
): AppliedFolder {
  const isTyped = flags.isSet('cluster-dir');
  const file = read(folder, isTyped ? '--cluster-dir' : CLUSTER_DIR_VARIABLE);
  // Such a folder names no user, so the variable completes it.
  const decided = TARGET_FLAGS.filter((name) => name !== 'user' || file.needsPassword !== true);
  const open = decided.filter(
    (name) => !flags.isSet(name) && !flags.isSet(ALSO_OVERRIDDEN_BY[name] ?? name),
  );
  const values = new Map(
    Object.entries(file.flags)
      .filter(([name]) => open.includes(name))
      .map(([name, value]) => [name, fromText(value)]),
  );
  const differing = open
    .filter((name) => !['', values.get(name)].includes(environment.get(variableOf(name)) ?? ''))
    .map(variableOf);
  if (differing.length > 0) {
    // Either variable may be left over from work on another cluster, and a guess could delete that cluster's keys.
    if (!isTyped) {
      throw badArgs(
        `${CLUSTER_DIR_VARIABLE} conflicts with ${differing.join(', ')}\nHint: To use ${folder}, run \`unset ${differing.join(' ')}\`. Otherwise run \`unset ${CLUSTER_DIR_VARIABLE}\`.`,
      );
    }
    io.stderr(`Warning: --cluster-dir overrides ${differing.join(', ')}.\n`);
  }
  for (const [name, value] of values) {
    const spec = flags.find(name);
    if (spec !== undefined) flags.set(spec, value);
  }
  const remaining = new Map(environment);
  for (const name of decided) remaining.delete(variableOf(name));
  return { path: folder, flagNames: [...values.keys()], environment: remaining };
}
