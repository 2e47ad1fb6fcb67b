/** `import`: stores the keys of an export, ours or another program's. Keys that the file does not name stay as they are. */
import { quote } from '@kv/cli';
import { readImport } from '../../changes/foreign-formats.js';
import { stepsToStore } from '../../changes/plan.js';
import type { Command } from '../../context.js';
import { badArgs } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { carryOut, nothingToChange, resume } from './carry-out.js';
import { Cluster, openQuietly } from './cluster.js';
import { parseFile } from './files.js';
import { planCommand } from './plan-command.js';

export const importKeys: Command = planCommand(async (context) => {
  const { flags, io } = context;
  if (flags.isSet('resume')) return resume(context);
  const path = oneArgument(context.args, 'import command needs a file, or - for standard input');
  if (path === '-' && !flags.bool('yes') && !flags.bool('dry-run')) {
    throw badArgs('an import from standard input cannot ask: give --yes or --dry-run');
  }
  const note = (text: string): void => {
    io.stderr(`${text}\n`);
  };
  const contents = parseFile(
    path,
    io,
    (lines) => readImport(lines, note),
    Number(flags.uint('max-plan-bytes')),
  );
  const cluster = new Cluster(await openQuietly(context));
  const [someKey] = contents.keys();
  if (someKey === undefined) {
    io.stderr(`${quote(path)} has no keys.\n`);
    return nothingToChange(context);
  }
  const head = await cluster.head(someKey);
  return carryOut(context, cluster, head, stepsToStore(cluster, contents, head.revision));
});
