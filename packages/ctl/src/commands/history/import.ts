/** `import`: stores the keys of an export. Keys that the file does not name stay as they are. */
import { readExport } from '../../changes/export-format.js';
import { stepsToStore } from '../../changes/plan.js';
import type { Command } from '../../context.js';
import { badArgs, ExitCode } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { carryOut, checkFlags, resume } from './carry-out.js';
import { Cluster, openQuietly } from './cluster.js';
import { parseFile } from './files.js';
import { reportingFailures } from './output.js';

export const importKeys: Command = reportingFailures(async (context) => {
  const { flags, io } = context;
  checkFlags(context);
  if (flags.isSet('resume')) return resume(context);
  const path = oneArgument(context.args, 'import command needs a file, or - for standard input');
  if (path === '-' && !flags.bool('yes') && !flags.bool('dry-run')) {
    throw badArgs('an import from standard input cannot ask: give --yes or --dry-run');
  }
  const contents = parseFile(path, io, readExport, Number(flags.uint('max-plan-bytes')));
  const cluster = new Cluster(await openQuietly(context));
  const [someKey] = contents.keys();
  if (someKey === undefined) {
    io.stdout('Nothing to change.\n');
    return ExitCode.success;
  }
  const head = await cluster.head(someKey);
  return carryOut(context, cluster, head, stepsToStore(cluster, contents, head.revision));
});
