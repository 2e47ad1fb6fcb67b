/** `env`: prints the settings of a cluster's folder as variables, for programs such as etcdctl and curl. */
import { resolve } from 'node:path';
import { shellWord } from '@kv/base/shell';
import { fromText, toText } from '@kv/cli';
import { TARGET_FLAGS, applyClusterDir } from '../connect/cluster-dir.js';
import { clusterDirOf, variableOf } from '../connect/environment.js';
import { CLUSTER_DIR_VARIABLE } from '../connect/options.js';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import { noArguments } from './shared/calls.js';

export function env({ args, flags, environment, io }: CommandContext): Promise<ExitCode> {
  noArguments(args, 'env command accepts no arguments');
  const folder = clusterDirOf(flags, environment);
  if (folder === undefined)
    throw badArgs(`env command needs --cluster-dir or ${CLUSTER_DIR_VARIABLE}`);
  const typed = TARGET_FLAGS.find((name) => flags.isSet(name));
  if (typed !== undefined)
    throw badArgs(`env command prints the folder's settings, and does not take --${typed}`);
  // The output replaces the current variables, so they cannot conflict.
  const { flagNames } = applyClusterDir(folder, flags, new Map(), io);
  const leftovers = TARGET_FLAGS.filter((name) => !flagNames.includes(name))
    .map(variableOf)
    .filter((variable) => environment.has(variable));
  if (leftovers.length > 0) io.stdout(`unset ${leftovers.join(' ')}\n`);
  io.stdout(`export ${CLUSTER_DIR_VARIABLE}=${shellWord(fromText(resolve(toText(folder))))}\n`);
  for (const name of flagNames) {
    const value = name === 'endpoints' ? flags.strings(name).join(',') : flags.string(name);
    io.stdout(`export ${variableOf(name)}=${shellWord(value)}\n`);
  }
  return Promise.resolve(ExitCode.success);
}
