/** What `undo` and `import` share: they show the plan, ask, write it in one transaction or in batches, and resume a saved plan. */
import { quote, type ByteString } from '@kv/cli';
import {
  applyAtomically,
  applyInBatches,
  type GoneLeasePolicy,
  type LeftStep,
} from '../../changes/apply.js';
import { progressLine, readPlan, type SavedPlan } from '../../changes/plan-format.js';
import { detached, goneLeases, type PlannedStep } from '../../changes/plan.js';
import { isSame, type Step } from '../../changes/store.js';
import { errorText } from '../../connect/error-text.js';
import type { CommandContext } from '../../context.js';
import { badArgs, ExitCode, ExitError } from '../../exit.js';
import { OutputClosed } from '../../io.js';
import { writeInPieces } from '../../print/pieces.js';
import { Progress } from '../../print/progress.js';
import { interruption } from '../shared/processes.js';
import { Cluster, openQuietly } from './cluster.js';
import { appendToPlan, parseFile, savePlan } from './files.js';
import { keysText, stepText } from './output.js';

/** A plan shows this much of each value. `diff` shows whole values. */
const SHOWN_VALUE_BYTES = 80;
/** The memory of a step's objects, beside its key and values. */
const STEP_BYTES = 256;

const GONE_LEASE_NOTES: Readonly<Record<GoneLeasePolicy, ByteString>> = {
  fail: 'its lease is gone',
  skip: 'left out, because its lease is gone',
  detach: 'written without its lease, which is gone',
};

const REASONS: Readonly<Record<LeftStep['reason'], ByteString>> = {
  changed: 'it changed after the plan',
  leaseGone: 'its lease is gone',
  tooLarge: 'it does not fit --max-request-bytes of the server or of kvctl',
};

const failure = (message: ByteString, cause?: unknown): ExitError =>
  new ExitError(ExitCode.error, message, { cause });

function policyOf({ flags }: CommandContext): GoneLeasePolicy {
  const policy = flags.string('gone-leases');
  if (policy === 'fail' || policy === 'skip' || policy === 'detach') return policy;
  throw badArgs(`--gone-leases must be fail, skip or detach, not ${quote(policy)}`);
}

export function checkFlags(context: CommandContext): void {
  policyOf(context);
  if (context.flags.isSet('resume') && context.args.length > 0) {
    throw badArgs('--resume takes no other arguments');
  }
}

/** `head` is the state of the cluster at which `planned` reads the present keys. */
export async function carryOut(
  context: CommandContext,
  cluster: Cluster,
  head: Pick<SavedPlan, 'clusterId' | 'revision'>,
  planned: AsyncIterable<PlannedStep>,
): Promise<ExitCode> {
  const { flags, io } = context;
  const policy = policyOf(context);
  const steps = await show(context, cluster, await collect(context, planned), policy);
  if (steps.length === 0) return ExitCode.success;
  io.stdout(`Keys that are created or changed after revision ${head.revision} are kept.\n`);
  if (!(await mayWrite(context, cluster, steps))) return ExitCode.success;
  if (await cluster.fits(steps)) {
    io.stdout('The plan is atomic: it is written in one transaction.\n');
    confirm(context);
    return writeAtomically(context, cluster, steps);
  }
  const path = flags.string('plan-file') || `kvctl-${head.revision}-${Date.now()}.plan`;
  io.stdout(
    'The plan is NOT atomic: it does not fit one request, so clients will see it partly written.\n' +
      `It is first saved with the old values in ${quote(path)}. If it is interrupted, continue with --resume ${quote(path)}.\n`,
  );
  confirm(context);
  const plan = { ...head, policy, steps };
  try {
    savePlan(path, plan);
  } catch (error) {
    const exists = (error as NodeJS.ErrnoException).code === 'EEXIST';
    const reason = exists
      ? 'the file exists. Continue its plan with --resume, or give another --plan-file'
      : errorText(error);
    throw failure(`cannot save the plan in ${quote(path)}: ${reason}. Nothing was written`);
  }
  return writeInBatches(context, cluster, plan, path);
}

export async function resume(context: CommandContext): Promise<ExitCode> {
  const { flags, io } = context;
  const path = flags.string('resume');
  if (path === '-') throw badArgs('--resume needs a file, because it records its progress there');
  const saved = parseFile(path, io, readPlan);
  const plan = flags.isSet('gone-leases') ? { ...saved, policy: policyOf(context) } : saved;
  const [first] = plan.steps;
  if (first === undefined) {
    io.stdout('This plan has already been written completely, so it is not written again.\n');
    return ExitCode.success;
  }
  const cluster = new Cluster(await openQuietly(context));
  const { clusterId, revision } = await cluster.head(first.key);
  // Revisions identify a change only within one history of one cluster.
  if (clusterId !== plan.clusterId || revision < plan.revision) {
    throw failure('the plan was made for another cluster, or before this one was restored');
  }
  printPlan(context, plan.steps, plan.steps, () => '');
  if (!(await mayWrite(context, cluster, plan.steps))) return ExitCode.success;
  confirm(context);
  return writeInBatches(context, cluster, plan, path);
}

async function collect(
  { flags }: CommandContext,
  planned: AsyncIterable<PlannedStep>,
): Promise<readonly PlannedStep[]> {
  const bytesMax = Number(flags.uint('max-plan-bytes'));
  const steps: PlannedStep[] = [];
  let bytes = 0;
  for await (const step of planned) {
    const { key, before, after } = step;
    bytes += STEP_BYTES + key.length + (before?.value.length ?? 0) + (after?.value.length ?? 0);
    if (bytes > bytesMax) {
      throw failure(
        `the plan is larger than --max-plan-bytes=${bytesMax}. Raise that limit, or take fewer keys at a time. Nothing was written`,
      );
    }
    steps.push(step);
  }
  return steps;
}

/** Prints the plan and returns the steps to make. Fails if the user has to decide about gone leases or later changes. */
async function show(
  context: CommandContext,
  cluster: Cluster,
  planned: readonly PlannedStep[],
  policy: GoneLeasePolicy,
): Promise<readonly Step[]> {
  const gone = await goneLeases(cluster, planned);
  const hasGoneLease = ({ after }: Step): boolean => gone.has(after?.lease ?? 0n);
  const steps = planned.flatMap((step) => {
    if (!hasGoneLease(step) || policy === 'fail') return [step];
    return policy === 'skip' || isSame(step.before, detached(step).after) ? [] : [detached(step)];
  });
  printPlan(context, planned, steps, (step) => {
    const lease = hasGoneLease(step) ? ` [${GONE_LEASE_NOTES[policy]}]` : '';
    const later = step.losesLaterChange === true ? ' [overwrites a later change]' : '';
    return lease + later + (step.isUncertain === true ? ' [may be older than that time]' : '');
  });
  if (planned.some((step) => step.isUncertain === true)) {
    context.io.stdout(
      'The plan also takes back the changes that may be older than that time. To keep one, see `kvctl history KEY` and give --to a revision.\n',
    );
  }
  const orphans = steps.filter(hasGoneLease).length;
  if (orphans > 0) {
    throw failure(
      `the lease of ${keysText(orphans)} is gone. Give --gone-leases=skip to leave such keys as they are, or --gone-leases=detach to write them without a lease, so that they never expire. Nothing was written`,
    );
  }
  const later = steps.filter((step) => step.losesLaterChange === true).length;
  if (later > 0 && !context.flags.bool('overwrite')) {
    throw failure(
      `${keysText(later)} changed again after that revision. Give --overwrite to take those changes back too. Nothing was written`,
    );
  }
  return steps;
}

function printPlan(
  { io }: CommandContext,
  shown: readonly PlannedStep[],
  made: readonly Step[],
  noteOf: (step: PlannedStep) => ByteString,
): void {
  writeInPieces(io, (add) => {
    for (const step of shown) add(`${stepText(step, SHOWN_VALUE_BYTES)}${noteOf(step)}\n`);
    const created = made.filter(({ before }) => before === undefined).length;
    const deleted = made.filter(({ after }) => after === undefined).length;
    const changed = made.length - created - deleted;
    if (made.length === 0) add('Nothing to change.\n');
    else add(`Plan: create ${created}, change ${changed}, delete ${deleted}.\n`);
  });
}

/** Returns false for a dry run. Checks all permissions first, so that a missing one does not leave the plan half written. */
async function mayWrite(
  { flags, io }: CommandContext,
  cluster: Cluster,
  steps: readonly Step[],
): Promise<boolean> {
  if (flags.bool('dry-run')) {
    const key = await cluster.findForbidden(steps);
    if (key !== undefined)
      io.stderr(`You may not write ${quote(key)}, so a real run would fail.\n`);
    io.stderr('Dry run: nothing was changed.\n');
    return false;
  }
  if (!flags.bool('yes') && io.isInteractive !== true) {
    throw failure('there is no terminal to ask on: give --yes to go on. Nothing was written');
  }
  const key = await cluster.findForbidden(steps);
  if (key === undefined) return true;
  throw failure(`etcdserver: permission denied: cannot write ${quote(key)}. Nothing was written`);
}

function confirm({ flags, io }: CommandContext): void {
  if (flags.bool('yes')) return;
  io.stderr('Write this plan? [y/N] ');
  if (!/^y(es)?$/i.test(io.readLine().trim())) throw failure('cancelled. Nothing was written');
}

async function writeAtomically(
  { io }: CommandContext,
  cluster: Cluster,
  steps: readonly Step[],
): Promise<ExitCode> {
  const again = 'Run the command again to see what remains to do';
  const result = await applyAtomically(cluster, steps).catch((error: unknown) => {
    throw failure(`${errorText(error)}. ${again}`, error);
  });
  switch (result.type) {
    case 'written':
      io.stdout(`Done: ${keysText(steps.length)}.\n`);
      return ExitCode.success;
    case 'conflict':
      throw failure(`a key changed after the plan was made. Nothing was written. ${again}`);
    case 'leaseGone':
    case 'tooLarge':
      throw failure(`${errorText(result.error)}. Nothing was written. ${again}`);
    case 'unknown':
      throw failure(
        `${errorText(result.error)}: either all of the plan was written or none. ${again}`,
        result.error,
      );
    case 'undecided':
      throw failure(`a response was lost: either all of the plan was written or none. ${again}`);
  }
}

async function writeInBatches(
  { io }: CommandContext,
  cluster: Cluster,
  { steps, policy }: SavedPlan,
  path: ByteString,
): Promise<ExitCode> {
  using progress = new Progress(io);
  progress.begin('writing', steps.length);
  let done = 0;
  let missed = 0;
  // Finish the batch in flight and record it. Otherwise a resumed run could not tell whether it was written.
  const stop = interruption(io);
  let remaining = steps.length;
  try {
    for await (const { settled, left } of applyInBatches(cluster, steps, policy)) {
      const leftSteps = left.map(({ step }) => step);
      appendToPlan(path, progressLine(settled, leftSteps));
      done += settled.length - left.length;
      for (const { step, reason, mayBeWritten } of left) {
        progress.clear();
        io.stdout(
          mayBeWritten === true
            ? `Perhaps written: ${quote(step.key)}. A write of it may have been applied, but another client has changed it.\n`
            : `Not written: ${quote(step.key)}, because ${REASONS[reason]}.\n`,
        );
        if (reason !== 'leaseGone' || policy !== 'skip') missed++;
      }
      progress.add(settled.length);
      remaining -= settled.length;
      if (stop.aborted && remaining > 0) throw failure('interrupted');
    }
  } catch (error) {
    if (error instanceof OutputClosed) throw error;
    const state = `Stopped after ${done} of ${keysText(steps.length)}`;
    throw failure(`${errorText(error)}. ${state}: continue with --resume ${quote(path)}`, error);
  }
  progress.clear();
  if (missed > 0) {
    throw failure(
      `only ${done} of ${keysText(steps.length)} were written. The plan is in ${quote(path)}`,
    );
  }
  io.stdout(`Done: ${keysText(done)}. Delete ${quote(path)} when you no longer need it.\n`);
  return ExitCode.success;
}
