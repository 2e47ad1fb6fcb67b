/** `export`: the keys of a prefix at one revision, as JSON Lines. */
import { writeExport } from '../../changes/export-format.js';
import { scan } from '../../changes/scan.js';
import { spanOfPrefix } from '../../changes/store.js';
import type { Command } from '../../context.js';
import { ExitCode } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { openQuietly, readOnlyCluster } from './cluster.js';
import { reportingFailures } from './output.js';
import { pointOf, revisionOf } from './revision.js';

export const exportKeys: Command = reportingFailures(async (context) => {
  const { io } = context;
  const prefix = oneArgument(context.args, 'export command needs one argument as prefix');
  const at = pointOf(context, 'at');
  const session = await openQuietly(context);
  const cluster = await readOnlyCluster(session, io);
  const revision = at
    ? await revisionOf(at, session, io)
    : (await cluster.head(spanOfPrefix(prefix))).revision;
  await writeExport(prefix, revision, scan(cluster, spanOfPrefix(prefix), revision), (bytes) => {
    io.stdout(bytes);
  });
  return ExitCode.success;
});
