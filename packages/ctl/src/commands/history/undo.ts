/** `undo`: reverts one revision, or rolls prefixes and keys back to a revision or a time. */
import { quote } from '@kv/cli';
import { isKubernetesStep } from '../../changes/kubernetes.js';
import { changedBy, stepsBetween, stepsToRevertIn, stepsToTime } from '../../changes/plan.js';
import type { PlannedStep } from '../../changes/plan.js';
import { parsePoint, type Point } from '../../changes/point.js';
import type { Span, Step } from '../../changes/store.js';
import type { Command, CommandContext } from '../../context.js';
import { badArgs, type ExitCode } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { carryOut, resume } from './carry-out.js';
import { hasCode } from './cluster.js';
import { readableRevision } from './compacted.js';
import { RESUME_HINT } from './output.js';
import { openPast } from './past.js';
import { failure, kubernetesPrefixIn, planCommand } from './plan-command.js';
import { pointOf, revisionsOf } from './revision.js';
import { scopeOfPrefix, scopesOf, type Scope } from './scope.js';

const USAGE =
  'undo command needs either a revision above 1, or --prefix and --to. For one key, give --exact-key KEY and --to';
const NAMESPACE_FLAGS = [
  'namespace',
  'backup',
  'history',
  'identity',
  'skip-hash-check',
  'known-encryption-key',
];

const FOLLOWER_HINT =
  'If a follower of the cluster still has that revision, name it with --follower.';

export const undo: Command = planCommand(async (context) => {
  const { flags } = context;
  if (NAMESPACE_FLAGS.some((name) => flags.isSet(name))) {
    return (await import('./undo-namespace.js')).undoNamespace(context);
  }
  if (flags.isSet('resume')) {
    if (flags.isSet('to') || flags.isSet('prefix')) {
      throw badArgs('--resume cannot be combined with --prefix or --to');
    }
    const other = ['exact-key', 'follower'].find((name) => flags.isSet(name));
    if (other !== undefined) throw badArgs(`--resume cannot be combined with --${other}`);
    return resume(context);
  }
  const to = pointOf(context, 'to');
  return to === undefined ? revert(context) : rollBack(context, to);
}, FOLLOWER_HINT);

async function rollBack(context: CommandContext, to: Point): Promise<ExitCode> {
  const { flags, args, io } = context;
  const scopes = scopesOf(context);
  const [first] = scopes;
  if (args.length > 0 || (first === undefined && !flags.bool('all-keys'))) throw badArgs(USAGE);
  // An unset shell variable must not roll the whole store back.
  if (first === undefined || (first.span.start === '') !== flags.bool('all-keys')) {
    throw badArgs('to roll back the whole store, give both --prefix "" and --all-keys');
  }
  const { cluster, times } = await openPast(context, first.span);
  const { revision: wanted, revisionMax } = await revisionsOf(to, times, io);
  const head = await cluster.head(first.span);
  const revision = await readableRevision(cluster, scopes, wanted, {
    excluded: flags.strings('exclude'),
    io,
  });
  for (const { span, text } of scopes) {
    const isEmptyAt = async (at: bigint): Promise<boolean> =>
      (await cluster.page(span, at, 1, true)).pairs.length === 0;
    if ((await isEmptyAt(revision)) && (await isEmptyAt(head.revision))) {
      io.stderr(`No key has ${text}, now or at revision ${revision}.\n`);
    }
  }
  const steps = stepsOfAll(
    scopes.map(({ span }) => span),
    (span) =>
      revision >= revisionMax
        ? stepsBetween(cluster, span, head.revision, revision)
        : stepsToTime(cluster, span, head.revision, revision, revisionMax),
  );
  return carryOut(context, cluster, head, steps, (chosen) => {
    // A script that would turn to a backup next must not take "nothing to change" for proof that no key is missing.
    if (chosen.length === 0 && revision !== wanted && !scopes.every(({ isKey }) => isKey)) {
      throw failure(
        `revision ${wanted} was compacted, and the history that is left has nothing to restore\nHint: \`kvutl snapshot dump\` reads older keys from a snapshot or a backup. ${RESUME_HINT} ${FOLLOWER_HINT}`,
      );
    }
    warnOfKubernetes(context, chosen);
  });
}

async function revert(context: CommandContext): Promise<ExitCode> {
  const point = parsePoint(oneArgument(context.args, USAGE));
  if (point === undefined || !('revision' in point) || point.revision < 2n) throw badArgs(USAGE);
  const { revision } = point;
  const [first = scopeOfPrefix(''), ...others] = scopesOf(context);
  const { cluster } = await openPast(context, first.span);
  await cluster.page(first.span, 0n, 1, true).catch((error: unknown) => {
    if (first.span.start !== '' || !hasCode(error, 'permissionDenied')) throw error;
    throw failure(
      'etcdserver: permission denied: a revision can change any key. Give --prefix to revert only the keys that you may read',
    );
  });
  const head = await cluster.head(first.span);
  const changed: Span[] = [];
  const untouched: Scope[] = [];
  for (const scope of [first, ...others]) {
    const span = await changedBy(cluster, scope.span, revision);
    if (span === undefined) untouched.push(scope);
    else changed.push(span);
  }
  // A revision changes at least one key, so a scope without any is a mistake in the command line.
  const texts = untouched.map(({ text }) => text).join(' or ');
  if (changed.length === 0) {
    throw failure(
      `revision ${revision} changed no key that has ${texts}. \`kvctl log PREFIX\` lists the revisions of a prefix. Nothing was written`,
    );
  }
  if (texts !== '') context.io.stderr(`Revision ${revision} changed no key that has ${texts}.\n`);
  const steps = stepsOfAll(changed, (span) =>
    stepsToRevertIn(cluster, span, head.revision, revision),
  );
  return carryOut(context, cluster, head, steps, (chosen) => {
    warnOfKubernetes(context, chosen);
  });
}

async function* stepsOfAll(
  spans: readonly Span[],
  plan: (span: Span) => AsyncIterable<PlannedStep>,
): AsyncGenerator<PlannedStep> {
  for (const span of spans) yield* plan(span);
}

export function warnOfKubernetes(context: CommandContext, steps: readonly Step[]): void {
  const prefix = kubernetesPrefixIn(context);
  const object = steps.find((step) => isKubernetesStep(step, prefix));
  if (object === undefined) return;
  context.io.stderr(
    `Warning: This plan changes objects of Kubernetes, such as ${quote(object.key)}. It writes them in the order of their keys, so an object may be written before its owner. A deletion bypasses finalizers. To bring back a namespace, use \`kvctl undo --namespace NAME --to REVISION\` instead.\n`,
  );
}
