/** `salvage`: brings back the writes that the disk of a superseded or conflicting member has, and the cluster lacks. */
import { quote, toText, type ByteString } from '@kv/cli';
import type { LostWrite } from '../../changes/lost-writes.js';
import { parsePoint } from '../../changes/point.js';
import type { Command, CommandContext } from '../../context.js';
import { badArgs } from '../../exit.js';
import { carryOut, resume } from './carry-out.js';
import { Cluster, hasCode, openQuietly } from './cluster.js';
import { compareHistories, type Comparison } from './compare-histories.js';
import { oldHistoryLines } from './old-history.js';
import { keysText } from './output.js';
import { failure, planCommand, say } from './plan-command.js';
import { scopesOf } from './scope.js';
import { warnOfKubernetes } from './undo.js';

const OWN_FLAGS = [
  'member',
  'wal-dir',
  'prefix',
  'exact-key',
  'after',
  'at',
  'create-missing',
  'delete-unknown',
];

function revisionIn({ flags }: CommandContext, name: string): bigint | undefined {
  if (!flags.isSet(name)) return undefined;
  if (name === 'after' && flags.string(name) === '0') return 0n;
  const point = parsePoint(flags.string(name));
  if (point !== undefined && 'revision' in point) return point.revision;
  throw badArgs(`--${name} must be a revision of the old history`);
}

/** Returns the arguments of kvutl that name the old history. */
function sourceOf(context: CommandContext): string[] {
  const { flags, args } = context;
  const isMember = flags.isSet('member');
  if (args.length > 1 || args.includes('') || (isMember ? !flags.string('member') : !args[0]))
    throw badArgs('salvage command needs a data directory, a snapshot, or --member NAME');
  if (isMember && flags.isSet('wal-dir'))
    throw badArgs('--wal-dir cannot be combined with --member, whose machine knows its WAL');
  const at = revisionIn(context, 'at');
  return [
    ...['member', 'wal-dir']
      .filter((name) => flags.isSet(name))
      .map((name) => `--${name}=${flags.string(name)}`),
    ...flags.strings('ssh-option').map((option) => `--ssh-option=${option}`),
    ...(at === undefined ? [] : [`--at=${at}`]),
    ...(flags.bool('skip-hash-check') ? ['--skip-hash-check'] : []),
    '--',
    ...args,
  ].map(toText);
}

function describe({ fork, oldRevision, after, ownRevision }: Comparison): ByteString[] {
  const lines: ByteString[] = [];
  if (fork === undefined) {
    lines.push(
      `The old history ends at revision ${oldRevision}. The point where it parted from the cluster's is not known any more, so every difference is a conflict. That includes the cluster's own later writes, which --overwrite would take back.`,
    );
  } else if (fork.revision >= oldRevision) {
    lines.push(
      `The old history ends at revision ${oldRevision}, and the cluster has had all of it.`,
    );
  } else {
    lines.push(
      `The old history ends at revision ${oldRevision}, and parted from the cluster's after revision ${fork.revision}.`,
    );
  }
  if (after > (fork?.revision ?? 0n)) {
    lines.push(
      `Its writes up to revision ${after} count as given up on purpose. To include them, give --after=0.`,
    );
  }
  if (ownRevision !== undefined) {
    lines.push(
      `After revision ${ownRevision} it repeats writes of the cluster, which replace some of its own. To get those, give --at=${ownRevision}.`,
    );
  }
  return lines;
}

const isMissing = ({ conflict, before }: LostWrite): boolean =>
  conflict === 'possible_conflict' && before === undefined;

export const salvage: Command = planCommand(async (context) => {
  const { flags, io } = context;
  if (flags.isSet('resume')) {
    const other = OWN_FLAGS.find((name) => flags.isSet(name));
    if (other !== undefined) throw badArgs(`--resume cannot be combined with --${other}`);
    return resume(context);
  }
  const source = sourceOf(context);
  const options = {
    after: revisionIn(context, 'after'),
    createsMissing: flags.bool('create-missing'),
    deletesUnknown: flags.bool('delete-unknown'),
  };
  if (options.deletesUnknown && !flags.bool('overwrite'))
    throw badArgs('--delete-unknown needs --overwrite');
  const spans = scopesOf(context).map(({ span }) => span);
  const session = await openQuietly(context);
  const { folder } = session;
  if (folder === undefined && flags.isSet('member'))
    throw badArgs("--member needs the cluster's folder in --cluster-dir or KVCTL_CLUSTER_DIR");
  const known = folder === undefined ? [] : [`--folder=${toText(folder.path)}`];
  const lines = oldHistoryLines([...known, ...source], io);
  const found = await compareHistories(session, lines, options)
    .catch((error: unknown) => {
      if (!hasCode(error, 'permissionDenied')) throw error;
      throw failure(
        'etcdserver: permission denied: the comparison reads all keys, so run it as root. Nothing was written',
      );
    })
    .finally(() => lines.return(undefined));
  for (const line of describe(found)) say(context, line);
  const steps = found.steps.filter(
    ({ key }) =>
      spans.length === 0 ||
      spans.some(({ start, end }) => key >= start && (end === undefined || key < end)),
  );
  const [writtenBack] = found.writtenBack;
  const earlierRun =
    writtenBack === undefined
      ? undefined
      : `An earlier salvage seems to have run, because ${quote(writtenBack)} got the old history's value before the last compaction.`;
  return carryOut(context, new Cluster(session), found.head, steps, (chosen) => {
    const kept = steps.filter((step) => step.conflict === 'only_in_cluster' && step.isWithheld);
    if (kept.length > 0) {
      say(
        context,
        `The plan keeps ${keysText(kept.length)} that only the cluster has. If the old history has deleted some, name those with --prefix or --exact-key, and give --overwrite --delete-unknown.`,
      );
    }
    const revived = chosen.filter(isMissing).length;
    const createsMissing = options.createsMissing || flags.bool('overwrite');
    if (createsMissing && revived > 0 && earlierRun && !flags.bool('rewrite-deleted')) {
      throw failure(
        `the plan could revive ${keysText(revived)} that clients have deleted. ${earlierRun} If it has created the missing keys already, leave --create-missing out, and limit --overwrite to other keys. If no salvage has written them, add --rewrite-deleted. Nothing was written`,
      );
    }
    const missing = steps.filter((step) => isMissing(step) && step.losesLaterChange);
    if (missing.length > 0 && !flags.bool('overwrite')) {
      say(
        context,
        `The cluster lacks ${keysText(missing.length)} that a client may have deleted since the fork, but a compaction has removed that history. ${earlierRun ?? 'If no earlier salvage has written such keys, --create-missing creates them, and overwrites nothing.'}`,
      );
    }
    const conflicts = chosen.filter((step) => step.losesLaterChange === true).length;
    if (conflicts > 0 && !flags.bool('overwrite')) {
      // Otherwise the only safe choice that the error names would leave most lost writes out, once the cluster has compacted.
      const creating =
        missing.length > 0 && !earlierRun ? '--create-missing to create the missing keys, ' : '';
      throw failure(
        `the plan has a conflict for ${keysText(conflicts)}. Give ${creating}--skip-changed to keep what the cluster has, or --overwrite to take the old history's state. --prefix, --exact-key and --exclude limit either to some keys. Nothing was written`,
      );
    }
    warnOfKubernetes(context, chosen);
  });
});
