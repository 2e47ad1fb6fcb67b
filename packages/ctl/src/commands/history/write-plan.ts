/** Writes a plan that the user has seen: checks the permissions, asks, writes it in one revision or in many, and reports what happened. */
import { quote, type ByteString } from '@kv/cli';
import { applyAtomically, applyPlan, findChanged, isOneBatch } from '../../changes/apply.js';
import type { LeftStep, Outcome } from '../../changes/apply.js';
import { bytesMember, type JsonRecord } from '../../changes/json-lines.js';
import { needsSeveralRevisions } from '../../changes/kubernetes.js';
import { progressLine, type SavedPlan } from '../../changes/plan-format.js';
import { stepsWhere } from '../../changes/plan.js';
import {
  exceededLimits,
  inFittingOrder,
  paceOf,
  sharesOf,
  type Share,
} from '../../changes/quotas.js';
import type { Step } from '../../changes/store.js';
import { errorText } from '../../connect/error-text.js';
import type { CommandContext } from '../../context.js';
import { ExitCode, type ExitError } from '../../exit.js';
import { Progress } from '../../print/progress.js';
import { quotedForShell } from '../../print/words.js';
import { interruption } from '../shared/processes.js';
import type { Cluster } from './cluster.js';
import { appendToPlan, continuesSavedPlan, savePlan } from './files.js';
import { keysText } from './output.js';
import {
  despiteLostOutput,
  failure,
  kubernetesPrefixIn,
  policyOf,
  say,
  sayJson,
} from './plan-command.js';
import {
  announceRate,
  obstacleOfError,
  obstacleOfLimits,
  readShares,
  type Obstacle,
} from './plan-quotas.js';

/** How messages refer to steps. */
export interface Wording {
  name(step: Step): ByteString;
  count(steps: number): ByteString;
  /** A line that follows the error for a step that the user may not write. */
  readonly permissionHint?: ByteString;
}

const KEYS: Wording = { name: ({ key }) => quote(key), count: keysText };

/** A transaction has up to 128 keys, and that many lines would push the error's context off the screen. */
const UNCERTAIN_LISTED = 10;

const AGAIN = 'Run the command again to see what remains to do';

const REASONS: Readonly<Record<LeftStep['reason'], ByteString>> = {
  changed: 'it changed after the plan',
  leaseGone: 'its lease is gone',
  tooLarge: 'it does not fit --max-request-bytes of the server or of kvctl',
};
const JSON_REASONS = {
  changed: 'changed',
  leaseGone: 'gone_lease',
  tooLarge: 'too_large',
} as const;

/** Writes the steps, of which there is at least one, in the given order unless a quota needs another. `head` is the state at which their guards were read. */
export async function writePlan(
  context: CommandContext,
  cluster: Cluster,
  head: Pick<SavedPlan, 'clusterId' | 'revision'>,
  steps: readonly Step[],
  wording: Wording = KEYS,
): Promise<ExitCode> {
  const { flags } = context;
  const kubernetesPrefix = kubernetesPrefixIn(context);
  const shares = await readShares(cluster, steps);
  const obstacle = obstacleOfLimits(exceededLimits(shares, isOneBatch(steps, kubernetesPrefix)));
  if (!(await mayWrite(context, cluster, steps, wording, obstacle)))
    return reportResult(context, 'dry_run');
  const plan = {
    ...head,
    policy: policyOf(context),
    kubernetesPrefix,
    steps: inFittingOrder(shares, steps),
  };
  // The user may have to wait for root, and the history may be compacted meanwhile.
  if (obstacle !== undefined)
    throw rescue(context, plan, { not_written: steps.length }, beforeWriting(obstacle));
  const hasObjects = needsSeveralRevisions(steps, kubernetesPrefix);
  if (!hasObjects && (await cluster.fits(steps))) {
    say(context, 'The plan is atomic: it is written in one transaction.');
    return afterConsent(context, (quiet, stop) =>
      flags.bool('skip-changed')
        ? writeSteps(quiet, cluster, plan, { path: undefined, stop, wording, shares })
        : writeAtomically(quiet, cluster, plan, { path: undefined, stop, wording, shares }),
    );
  }
  const path = pathFor(context, plan);
  const reason = hasObjects
    ? 'Kubernetes needs a revision for each object'
    : 'it does not fit one request';
  say(
    context,
    `The plan is NOT atomic: ${reason}, so clients will see it partly written.\n` +
      `It is first saved with the old values in ${quote(path)}. If it is interrupted, continue with --resume ${quotedForShell(path)}.`,
  );
  return afterConsent(context, (quiet, stop) => {
    save(path, plan);
    return writeSteps(quiet, cluster, plan, { path, stop, wording, shares });
  });
}

/** Writes the steps of a plan that is already saved at `path`. `deleted` are the steps of an earlier run whose keys have been deleted since. */
export async function writeSavedPlan(
  context: CommandContext,
  cluster: Cluster,
  plan: SavedPlan,
  path: ByteString,
  deleted: readonly Step[],
): Promise<ExitCode> {
  const { steps, kubernetesPrefix } = plan;
  const shares = await readShares(cluster, steps);
  const isOne = isOneBatch(steps, kubernetesPrefix);
  let limits = exceededLimits(shares, isOne);
  if (limits.length > 0) {
    // A step whose guard no longer holds takes no room. After a crash, it may have been made without a record.
    const open = await stepsWhere(
      cluster,
      steps,
      (present, { guard }) => (present?.modRevision ?? 0n) === guard,
    );
    limits = exceededLimits(
      sharesOf(
        shares.map(({ quota }) => quota),
        open,
      ),
      isOne,
    );
  }
  const obstacle = obstacleOfLimits(limits);
  if (!(await mayWrite(context, cluster, steps, KEYS, obstacle)))
    return reportResult(context, 'dry_run');
  if (obstacle !== undefined) {
    reportResult(context, 'incomplete', {
      not_written: steps.length,
      ...bytesMember('plan_file', path),
    });
    throw failure(howToResume(beforeWriting(obstacle), path));
  }
  return afterConsent(context, (quiet, stop) =>
    writeSteps(quiet, cluster, plan, { path, stop, wording: KEYS, shares, deleted }),
  );
}

const beforeWriting = (obstacle: Obstacle): Obstacle => ({
  ...obstacle,
  problem: `${obstacle.problem}. Nothing was written`,
});

const howToResume = ({ problem, remedy }: Obstacle, path: ByteString): ByteString =>
  `${problem}${remedy === undefined ? ':' : `. ${remedy}, and then`} continue with --resume ${quotedForShell(path)}`;

/** Says that a client has deleted keys which an earlier run wrote. That is no failure, because it may have been intended. */
function deletedText(path: ByteString, deleted: readonly Step[]): ByteString {
  const fact = `${keysText(deleted.length)} that an earlier run wrote ${deleted.length === 1 ? 'has' : 'have'} been deleted since, such as ${quote(deleted[0]?.key ?? '')}`;
  return `But ${fact}. Keep ${quote(path)}: it may be the only copy of such keys. To write them again, add --rewrite-deleted to this command`;
}

/** Prints the last line of `-w json`. */
export function reportResult(
  context: CommandContext,
  result: 'nothing_to_change' | 'dry_run' | 'done' | 'incomplete',
  counts: JsonRecord = {},
): ExitCode {
  sayJson(context, { result, written: 0, not_written: 0, unknown: 0, ...counts });
  return ExitCode.success;
}

const pathFor = ({ flags }: CommandContext, { revision }: SavedPlan): ByteString =>
  flags.string('plan-file') || `kvctl-${revision}-${Date.now()}.plan`;

/** Returns why the plan is not in the file, with a remedy, or undefined if it is. */
function trySaving(path: ByteString, plan: SavedPlan): ByteString | undefined {
  try {
    savePlan(path, plan);
    return undefined;
  } catch (error) {
    const exists = (error as NodeJS.ErrnoException).code === 'EEXIST';
    if (exists && continuesSavedPlan(path, plan)) return undefined;
    return exists
      ? 'the file exists. Continue its plan with --resume, or give another --plan-file'
      : `${errorText(error)}. Name a file that you can create with --plan-file`;
  }
}

function save(path: ByteString, plan: SavedPlan): void {
  const reason = trySaving(path, plan);
  if (reason === undefined) return;
  throw failure(`cannot save the plan in ${quote(path)}: ${reason}. Nothing was written`);
}

/**
 * Saves a plan that does not fit a quota, or an atomic one whose write has failed, prints the result, and returns the error to throw. The history may be the only other copy
 * of the old values, and the remedy for the failure may discard it, as a compaction does for a full store.
 */
function rescue(
  context: CommandContext,
  plan: SavedPlan,
  counts: JsonRecord,
  { problem, remedy }: Obstacle,
  cause?: unknown,
): ExitError {
  const path = pathFor(context, plan);
  const reason = trySaving(path, plan);
  reportResult(context, 'incomplete', {
    ...counts,
    ...(reason === undefined && bytesMember('plan_file', path)),
  });
  // Without its cause the error gets no hint, which could advise a compaction.
  if (reason !== undefined) {
    return failure(
      `${problem}. Do not compact the history, because the plan could not be saved in ${quote(path)}: ${reason}${remedy === undefined ? '' : `\nHint: ${remedy}.`}`,
    );
  }
  const first = remedy === undefined ? 'When the cluster accepts writes,' : `${remedy}, and then`;
  return failure(
    `${problem}. The plan is saved with the old values, so a compaction cannot lose them. ${first} continue with --resume ${quotedForShell(path)}`,
    cause,
  );
}

/** Returns false for a dry run, which also reports `obstacle`. Checks all permissions first, so that a missing one does not leave the plan half written. */
export async function mayWrite(
  { flags, io }: CommandContext,
  cluster: Cluster,
  steps: readonly Step[],
  wording: Wording,
  obstacle: Required<Obstacle> | undefined,
): Promise<boolean> {
  const isDry = flags.bool('dry-run');
  if (!isDry && !flags.bool('yes') && io.isInteractive !== true) {
    throw failure('there is no terminal to ask on: give --yes to go on. Nothing was written');
  }
  const key = await cluster.findForbidden(steps);
  const forbidden = steps.find((step) => step.key === key);
  if (isDry) {
    if (forbidden)
      io.stderr(`You may not write ${wording.name(forbidden)}, so a real run would fail.\n`);
    if (obstacle)
      io.stderr(`A real run would fail, because ${obstacle.problem}. ${obstacle.remedy}.\n`);
    io.stderr('Dry run: nothing was changed.\n');
    return false;
  }
  if (forbidden === undefined) return true;
  const hint = wording.permissionHint === undefined ? '' : `\n${wording.permissionHint}`;
  throw failure(
    `etcdserver: permission denied: cannot write ${wording.name(forbidden)}. Nothing was written${hint}`,
  );
}

/** Asks, and then calls `write`. From then on, a signal lets the transaction in flight finish, so that its outcome is known. */
export function afterConsent(
  context: CommandContext,
  write: (context: CommandContext, stop: AbortSignal) => Promise<ExitCode>,
): Promise<ExitCode> {
  const { flags, io } = context;
  if (!flags.bool('yes')) {
    io.stderr('Write this plan? [y/N] ');
    if (!/^y(es)?$/i.test(io.readLine().trim())) throw failure('cancelled. Nothing was written');
  }
  const stop = interruption(io, ['SIGINT', 'SIGTERM', 'SIGHUP']);
  return despiteLostOutput(context, (quiet) => write(quiet, stop));
}

async function writeAtomically(
  context: CommandContext,
  cluster: Cluster,
  plan: SavedPlan,
  { stop, wording }: Run,
): Promise<ExitCode> {
  const { steps } = plan;
  // A single transaction waits only for earlier writes, so its own size says nothing about the wait.
  const onWait = announceRate([], (line) => {
    context.io.stderr(line);
  });
  const result = await applyAtomically(cluster, steps, { signal: stop, onWait }).catch(
    (error: unknown) => {
      throw rescue(context, plan, { not_written: steps.length }, obstacleOfError(error), error);
    },
  );
  if (result.type === 'written') {
    say(context, `Done: ${wording.count(steps.length)}.`);
    return reportResult(context, 'done', { written: steps.length });
  }
  if (result.type === 'unknown' || result.type === 'undecided') {
    const cause = result.type === 'unknown' ? result.error : undefined;
    const reason = result.type === 'unknown' ? errorText(cause) : 'a response was lost';
    const problem = `${reason}: either all of the plan was written or none`;
    throw rescue(context, plan, { unknown: steps.length }, { problem }, cause);
  }
  // The cluster works, and has refused this very plan, so only a new one can succeed.
  reportResult(context, 'incomplete', { not_written: steps.length });
  if ('error' in result) throw failure(`${errorText(result.error)}. Nothing was written. ${AGAIN}`);
  const changed = await findChanged(cluster, steps);
  const name = changed === undefined ? '' : `: ${wording.name(changed)}`;
  throw failure(
    `a key changed after the plan was made${name}. Nothing was written. ${AGAIN}\nHint: If a key changes all the time, --skip-changed writes the others.`,
  );
}

interface Run {
  /** The file that records the progress. Without one, the steps are written in one transaction, and saved only if that fails. */
  readonly path: ByteString | undefined;
  readonly stop: AbortSignal;
  readonly wording: Wording;
  readonly shares: readonly Share[];
  /** The steps of an earlier run whose keys have been deleted since. */
  readonly deleted?: readonly Step[];
}

async function writeSteps(
  context: CommandContext,
  cluster: Cluster,
  plan: SavedPlan,
  run: Run,
): Promise<ExitCode> {
  const { path, wording, shares } = run;
  using progress = new Progress(context.io);
  const onWait = announceRate(path === undefined ? [] : shares, (line) => {
    progress.clear();
    context.io.stderr(line);
  });
  progress.begin('writing', plan.steps.length);
  const outcome = await applyPlan(cluster, plan.steps, {
    ...plan,
    isOneTransaction: path === undefined,
    signal: run.stop,
    pace: paceOf(shares),
    onWait,
    onBatch: ({ settled, left }) => {
      const leftSteps = left.map(({ step }) => step);
      if (left.length > 0) progress.clear();
      for (const each of left) printLeft(context, each, wording);
      if (path !== undefined) appendToPlan(path, progressLine(settled, leftSteps));
      progress.add(settled.length);
    },
  });
  progress.clear();
  for (const line of uncertainLines(outcome.uncertain, wording)) say(context, line);
  for (const { key } of outcome.uncertain)
    sayJson(context, { ...bytesMember('key', key), outcome: 'unknown' });
  return conclude(context, plan, outcome, run);
}

export function uncertainLines(
  steps: readonly Step[],
  wording: Wording = KEYS,
): readonly ByteString[] {
  const lines = steps
    .slice(0, UNCERTAIN_LISTED)
    .map((step) => `Perhaps written: ${wording.name(step)}. The outcome of its write is unknown.`);
  const rest = steps.length - lines.length;
  return rest === 0
    ? lines
    : [...lines, `Perhaps written: ${rest} more, ${wording.count(steps.length)} in all.`];
}

/** After a compaction, the file is the only copy of the values that were not written. */
export function howToWriteLeft(path: ByteString, left: readonly LeftStep[]): ByteString {
  const keep = `Keep ${quote(path)}: it holds the old values of the keys that were not written, and may be their only copy`;
  // A deletion makes the guard hold again only if the key was absent when the plan was made.
  if (left.every(({ reason, step }) => reason === 'changed' && step.guard === 0n)) {
    return `${keep}. To replace the present value of such a key, delete the key, and then continue with --resume ${quotedForShell(path)}`;
  }
  return `${keep}. To write such a key yourself, take the value from "after" in its line of that file`;
}

function printLeft(context: CommandContext, left: LeftStep, wording: Wording): void {
  const { step, reason, mayBeWritten = false } = left;
  const since = reason === 'changed' ? 'another client has changed it' : REASONS[reason];
  say(
    context,
    mayBeWritten
      ? `Perhaps written: ${wording.name(step)}. A write of it may have been applied, but ${since}.`
      : `Not written: ${wording.name(step)}, because ${REASONS[reason]}.`,
  );
  const outcome = mayBeWritten ? 'unknown' : 'not_written';
  sayJson(context, { ...bytesMember('key', step.key), outcome, reason: JSON_REASONS[reason] });
}

function conclude(
  context: CommandContext,
  plan: SavedPlan,
  { written, left, uncertain, remaining, failure: stopped }: Outcome,
  { path, wording, deleted = [] }: Run,
): ExitCode {
  const { steps, policy } = plan;
  const isAccepted = ({ reason }: LeftStep): boolean =>
    reason === 'changed'
      ? context.flags.bool('skip-changed')
      : reason === 'leaseGone' && policy === 'skip';
  const isStopped = stopped !== undefined || remaining > 0;
  const unknown = uncertain.length + left.filter((each) => each.mayBeWritten === true).length;
  const unwritten = steps.length - written - unknown;
  const counts = { written, not_written: unwritten, unknown };
  const report = (result: 'done' | 'incomplete'): ExitCode =>
    reportResult(context, result, {
      ...counts,
      ...(deleted.length > 0 && { deleted_since: deleted.length }),
      ...(path !== undefined && bytesMember('plan_file', path)),
    });
  const share = `${written} of ${wording.count(steps.length)}`;
  if (isStopped) {
    const reason =
      stopped === undefined ? { problem: 'interrupted' } : obstacleOfError(stopped.error);
    const doubt = unknown > 0 ? ` (${unknown} more may have been written, ${unwritten} not)` : '';
    const obstacle = { ...reason, problem: `${reason.problem}. Stopped after ${share}${doubt}` };
    if (path === undefined) throw rescue(context, plan, counts, obstacle, stopped?.error);
    report('incomplete');
    throw failure(howToResume(obstacle, path), stopped?.error);
  }
  if (!left.every(isAccepted)) {
    const next = path === undefined ? AGAIN : howToWriteLeft(path, left);
    const none = unknown > 0 ? 'no write is known to have succeeded' : 'nothing was written';
    const some = `only ${share} ${written === 1 ? 'was' : 'were'} written`;
    report('incomplete');
    throw failure(`${written === 0 ? none : some}. ${next}`);
  }
  let file = '';
  if (path !== undefined) {
    if (deleted.length > 0) file += ` ${deletedText(path, deleted)}.`;
    if (left.length > 0) file += ` ${howToWriteLeft(path, left)}.`;
    file ||= ` Delete ${quote(path)} when you no longer need it.`;
  }
  report('done');
  say(context, `Done: ${wording.count(written)}.${file}`);
  return ExitCode.success;
}
