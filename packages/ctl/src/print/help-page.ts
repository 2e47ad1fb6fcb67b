/** The help page of a kvctl command. */
import { last, type CommandPath } from '@kv/cli';
import { usageText } from '@kv/cli/usage';

const OPTIONS_HINT =
  'Use "etcdctl options" for a list of global command-line options (applies to all commands).\n';

/** The page of `--help`. */
export function helpText(path: CommandPath): string {
  const spec = last(path);
  const description = (spec.long ?? spec.short).trimEnd();
  return `${description}\n\n${usageText(path)}${OPTIONS_HINT}`;
}
