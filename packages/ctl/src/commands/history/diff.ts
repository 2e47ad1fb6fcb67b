/** `diff`: how the keys of a prefix differ between two revisions. */
import { bytesMember, contentMembers, lineOf } from '../../changes/json-lines.js';
import { stepsBetween } from '../../changes/plan.js';
import { spanOfPrefix, type Step } from '../../changes/store.js';
import type { Command } from '../../context.js';
import { badArgs, ExitCode } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { openQuietly, readOnlyCluster } from './cluster.js';
import { reportingFailures, stepText, wantsJson } from './output.js';
import { pointOf, revisionOf } from './revision.js';

export const diff: Command = reportingFailures(async (context) => {
  const { io } = context;
  const prefix = oneArgument(context.args, 'diff command needs one argument as prefix');
  const [from, to] = [pointOf(context, 'from'), pointOf(context, 'to')];
  if (from === undefined) throw badArgs('diff command needs --from');
  const session = await openQuietly(context);
  const yaml = session.printer.format === 'yaml' ? await import('../../print/yaml.js') : undefined;
  const isJson = yaml === undefined && wantsJson(session);
  const cluster = await readOnlyCluster(session, io);
  const first = await revisionOf(from, session, io);
  const last = to
    ? await revisionOf(to, session, io)
    : (await cluster.head(spanOfPrefix(prefix))).revision;
  for await (const step of stepsBetween(cluster, spanOfPrefix(prefix), first, last)) {
    if (yaml) io.stdout(yaml.stepYaml(step, context.flags.bool('show-secrets')));
    else io.stdout(isJson ? jsonOf(step) : `${stepText(step)}\n`);
  }
  return ExitCode.success;
});

function jsonOf({ key, before, after }: Step): string {
  return lineOf({
    ...bytesMember('key', key),
    before: before && contentMembers(before),
    after: after && contentMembers(after),
  });
}
