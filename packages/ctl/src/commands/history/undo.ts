/** `undo`: reverts one revision, or rolls a prefix back to a revision or a time. */
import { quote } from '@kv/cli';
import { stepsBetween, stepsToRevert, stepsToTime } from '../../changes/plan.js';
import { parsePoint } from '../../changes/point.js';
import { spanOfPrefix } from '../../changes/store.js';
import type { Command, CommandContext } from '../../context.js';
import { badArgs, ExitCode, ExitError } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { carryOut, checkFlags, resume } from './carry-out.js';
import { Cluster, hasCode, openQuietly } from './cluster.js';
import { reportingFailures } from './output.js';
import { pointOf, revisionsOf } from './revision.js';

const USAGE = 'undo command needs either a revision above 1, or --prefix and --to';

export const undo: Command = reportingFailures(async (context) => {
  const { flags, args, io } = context;
  checkFlags(context);
  if (flags.isSet('resume')) {
    if (flags.isSet('to') || flags.isSet('prefix')) {
      throw badArgs('--resume cannot be combined with --prefix or --to');
    }
    return resume(context);
  }
  const to = pointOf(context, 'to');
  if (to === undefined) return revert(context);
  if (args.length > 0 || !(flags.isSet('prefix') || flags.bool('all-keys'))) throw badArgs(USAGE);
  const prefix = flags.string('prefix');
  // An unset shell variable must not roll the whole store back.
  if (!flags.isSet('prefix') || (prefix === '') !== flags.bool('all-keys')) {
    throw badArgs('to roll back the whole store, give both --prefix "" and --all-keys');
  }
  const session = await openQuietly(context);
  const cluster = new Cluster(session);
  const { revision, revisionMax } = await revisionsOf(to, session, io);
  const head = await cluster.head(prefix);
  const span = spanOfPrefix(prefix);
  const isEmptyAt = async (at: bigint): Promise<boolean> =>
    (await cluster.page(span, at, 1, true)).pairs.length === 0;
  if ((await isEmptyAt(revision)) && (await isEmptyAt(head.revision))) {
    io.stderr(`No key has the prefix ${quote(prefix)}, now or at revision ${revision}.\n`);
  }
  const steps =
    revision === revisionMax
      ? stepsBetween(cluster, span, head.revision, revision)
      : stepsToTime(cluster, span, head.revision, revision, revisionMax);
  return carryOut(context, cluster, head, steps);
});

async function revert(context: CommandContext): Promise<ExitCode> {
  const point = parsePoint(oneArgument(context.args, USAGE));
  if (point === undefined || !('revision' in point) || point.revision < 2n) throw badArgs(USAGE);
  const prefix = context.flags.string('prefix');
  const span = spanOfPrefix(prefix);
  const cluster = new Cluster(await openQuietly(context));
  await cluster.page(span, 0n, 1, true).catch((error: unknown) => {
    if (prefix !== '' || !hasCode(error, 'permissionDenied')) throw error;
    const message =
      'etcdserver: permission denied: a revision can change any key. Give --prefix to revert only the keys that you may read';
    throw new ExitError(ExitCode.error, message);
  });
  const head = await cluster.head(prefix);
  const steps = stepsToRevert(cluster, span, head.revision, point.revision);
  return carryOut(context, cluster, head, steps);
}
