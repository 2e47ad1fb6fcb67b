/** What `undo`, `import` and `salvage` share: they collect a plan, decide which of its steps to make, show it, and resume a saved one. */
import { quote, type ByteString } from '@kv/cli';
import { decompressed } from '../../decompress.js';
import { isSecret } from '../../kubernetes/recognize.js';
import { chooseSteps, omissionOf, type Omission } from '../../changes/choose.js';
import { bytesMember, contentMembers, lineOf, type JsonRecord } from '../../changes/json-lines.js';
import type { LostWrite } from '../../changes/lost-writes.js';
import { readPlan, type ResumedPlan, type SavedPlan } from '../../changes/plan-format.js';
import { goneLeases, stepsWhere, type PlannedStep } from '../../changes/plan.js';
import type { Content, Step } from '../../changes/store.js';
import type { CommandContext } from '../../context.js';
import { badArgs, type ExitCode } from '../../exit.js';
import { writeInPieces } from '../../print/pieces.js';
import { Cluster, openQuietly } from './cluster.js';
import { parseFile } from './files.js';
import { keysText, stepText } from './output.js';
import { choicesOf, failure, isJson, kubernetesPrefixIn, policyOf, say } from './plan-command.js';
import { reportResult, writePlan, writeSavedPlan } from './write-plan.js';

/** A plan shows this much of each value. `diff` shows whole values. */
const SHOWN_VALUE_BYTES = 80;
/** The memory of a step's objects, beside its key and values. */
const STEP_BYTES = 256;

/** The notes on a step, by their names in JSON. */
const NOTES = {
  left_out: 'left out',
  live_lease: 'left alone, because its lease is alive',
  changed_later: 'left out, because it changed again later',
  gone_lease: 'left out, because its lease is gone',
  needs_lease: 'its lease is gone',
  detached: 'written without its lease, which is gone',
  overwrites: 'overwrites a later change',
  may_be_older: 'may be older than that time',
  outer_space: 'the key begins or ends with white space',
  conflict: 'conflict: the cluster has changed it too',
  had_value: 'conflict: the cluster has had this state, and has changed it since',
  possible_conflict: 'conflict: the cluster may have changed it too',
  only_in_cluster: 'conflict: the cluster may have created it',
  earlier_value: "conflict: an earlier value, which the cluster's own write has replaced",
} as const;
type Note = keyof typeof NOTES;

const OMISSION_NOTES: Readonly<Record<Omission, Note>> = {
  leftOut: 'left_out',
  liveLease: 'live_lease',
  laterChange: 'changed_later',
  goneLease: 'gone_lease',
};

/** `head` is the state of the cluster at which `planned` reads the present keys. `review` sees the chosen steps before the user does. */
export async function carryOut(
  context: CommandContext,
  cluster: Cluster,
  head: Pick<SavedPlan, 'clusterId' | 'revision'>,
  planned: AsyncIterable<PlannedStep> | Iterable<PlannedStep>,
  review?: (steps: readonly PlannedStep[]) => void,
): Promise<ExitCode> {
  const all = await collect(context, planned);
  const gone = await goneLeases(cluster, all);
  const steps = chooseSteps(all, gone, choicesOf(context));
  show(context, all, steps, gone);
  review?.(steps);
  refuseUndecided(context, steps, gone);
  if (steps.length === 0) return reportResult(context, 'nothing_to_change');
  say(context, `Keys that are created or changed after revision ${head.revision} are kept.`);
  return writePlan(context, cluster, head, steps);
}

export function nothingToChange(context: CommandContext): ExitCode {
  printSummary(context, []);
  return reportResult(context, 'nothing_to_change');
}

export async function resume(context: CommandContext): Promise<ExitCode> {
  const { flags, io } = context;
  const path = flags.string('resume');
  if (path === '-') throw badArgs('--resume needs a file, because it records its progress there');
  const plan: ResumedPlan = {
    ...parseFile(path, io, readPlan),
    ...(flags.isSet('gone-leases') && { policy: policyOf(context) }),
    ...(flags.isSet('kubernetes-prefix') && { kubernetesPrefix: kubernetesPrefixIn(context) }),
  };
  const rewrites = flags.bool('rewrite-deleted');
  const [first] = rewrites ? plan.allSteps : plan.steps;
  if (first === undefined) {
    say(context, 'This plan has already been written completely, so it is not written again.');
    if (!isJson(context))
      io.stderr(
        'Its keys were not read. If some have been deleted since, --rewrite-deleted writes them again.\n',
      );
    return reportResult(context, 'nothing_to_change');
  }
  const cluster = new Cluster(await openQuietly(context));
  const { clusterId, revision } = await cluster.head(first.key);
  // Revisions identify a change only within one history of one cluster.
  if (clusterId !== plan.clusterId || revision < plan.revision) {
    throw failure('the plan was made for another cluster, or before this one was restored');
  }
  const deleted = await deletedSince(cluster, plan);
  const steps = rewrites ? withRewrites(plan, deleted) : plan.steps;
  if (steps.length === 0) return nothingToChange(context);
  printSteps(context, steps, () => ({ isMade: true, notes: [] }));
  printSummary(context, steps);
  return writeSavedPlan(context, cluster, { ...plan, steps }, path, rewrites ? [] : deleted);
}

/** Returns the steps that an earlier run has made, and whose keys no longer exist. A key that ended with its lease does not count. */
async function deletedSince(cluster: Cluster, plan: ResumedPlan): Promise<readonly Step[]> {
  const open = new Set(plan.steps);
  const written = plan.allSteps.filter((step) => step.after !== undefined && !open.has(step));
  const absent = await stepsWhere(cluster, written, (present) => present === undefined);
  if (plan.policy === 'detach') return absent;
  const gone = await goneLeases(cluster, absent);
  return absent.filter(({ after }) => !gone.has(after?.lease ?? 0n));
}

/** Keeps the order of the file, because a batch is recorded as all steps from its first to its last. */
function withRewrites({ steps, allSteps }: ResumedPlan, deleted: readonly Step[]): readonly Step[] {
  const [open, again] = [new Set(steps), new Set(deleted)];
  return allSteps.flatMap((step) => {
    if (again.has(step)) return [{ ...step, guard: 0n, before: undefined }];
    return open.has(step) ? [step] : [];
  });
}

/** Returns the steps that `--exclude` leaves. */
async function collect(
  { flags, io }: CommandContext,
  planned: AsyncIterable<PlannedStep> | Iterable<PlannedStep>,
): Promise<readonly PlannedStep[]> {
  const bytesMax = Number(flags.uint('max-plan-bytes'));
  const excluded = flags.strings('exclude').map((prefix) => ({ prefix, count: 0 }));
  const steps: PlannedStep[] = [];
  let bytes = 0;
  for await (const step of planned) {
    const { key, before, after } = step;
    const matching = excluded.filter(({ prefix }) => key.startsWith(prefix));
    for (const each of matching) each.count++;
    if (matching.length > 0) continue;
    bytes += STEP_BYTES + key.length + (before?.value.length ?? 0) + (after?.value.length ?? 0);
    if (bytes > bytesMax) {
      throw failure(
        `the plan is larger than --max-plan-bytes=${bytesMax}. Raise that limit, or take fewer keys at a time. Nothing was written`,
      );
    }
    steps.push(step);
  }
  for (const { prefix, count } of excluded) {
    io.stderr(`--exclude ${quote(prefix)} leaves out ${keysText(count)} of the plan.\n`);
  }
  return steps;
}

function show(
  context: CommandContext,
  planned: readonly PlannedStep[],
  made: readonly PlannedStep[],
  gone: ReadonlySet<bigint>,
): void {
  const choices = choicesOf(context);
  printSteps(context, planned, (step: LostWrite) => {
    const omission = omissionOf(step, gone, choices);
    const { conflict } = step;
    const notes: Note[] = conflict === undefined ? [] : [conflict];
    if (omission !== undefined) {
      const isExplained = conflict !== undefined && omission === 'laterChange';
      return {
        isMade: false,
        notes: [...notes, isExplained ? 'left_out' : OMISSION_NOTES[omission]],
      };
    }
    if (gone.has(step.after?.lease ?? 0n)) {
      notes.push(choices.policy === 'detach' ? 'detached' : 'needs_lease');
    }
    if (step.losesLaterChange === true && conflict === undefined) notes.push('overwrites');
    if (step.isUncertain === true) notes.push('may_be_older');
    if (/^[ \t]|[ \t]$/.test(step.key)) notes.push('outer_space');
    return { isMade: true, notes };
  });
  printSummary(context, made);
  const leased = planned.filter((step) => omissionOf(step, gone, choices) === 'liveLease').length;
  if (leased > 0) {
    say(
      context,
      `The plan leaves alone ${keysText(leased)} with a living lease. Such a key may be a lock or a leader's key, and changing it can give that two holders. If no client relies on these keys, give --live-leases=write.`,
    );
  }
  if (made.some((step) => step.isUncertain === true)) {
    say(
      context,
      'The plan also takes back the changes that may be older than that time. To keep one, see `kvctl history KEY` and give --to a revision.',
    );
  }
}

/** Fails if the user has to decide about gone leases or later changes. */
function refuseUndecided(
  { flags }: CommandContext,
  steps: readonly PlannedStep[],
  gone: ReadonlySet<bigint>,
): void {
  const orphans = steps.filter(({ after }) => gone.has(after?.lease ?? 0n)).length;
  if (orphans > 0) {
    throw failure(
      `the lease of ${keysText(orphans)} is gone. Give --gone-leases=skip to leave such keys as they are, or --gone-leases=detach to write them without a lease, so that they never expire. Nothing was written`,
    );
  }
  const later = steps.filter((step) => step.losesLaterChange === true).length;
  if (later > 0 && !flags.bool('overwrite')) {
    throw failure(
      `${keysText(later)} changed again after that revision. Give --overwrite to take those changes back too, or --skip-changed to keep them. Nothing was written`,
    );
  }
}

function printSteps(
  context: CommandContext,
  steps: readonly PlannedStep[],
  judge: (step: PlannedStep) => { readonly isMade: boolean; readonly notes: readonly Note[] },
): void {
  const lineFor = (step: PlannedStep): ByteString => {
    const { isMade, notes } = judge(step);
    if (!isJson(context)) {
      const remarks = notes.map((note) => ` [${NOTES[note]}]`).join('');
      return `${stepText(step, SHOWN_VALUE_BYTES)}${remarks}\n`;
    }
    return lineOf({
      ...bytesMember('key', step.key),
      before: step.before && contentJson(step.key, step.before),
      after: step.after && contentJson(step.key, step.after),
      write: isMade,
      notes,
    });
  };
  writeInPieces(context.io, (add) => {
    for (const step of steps) add(lineFor(step));
  });
}

/** A plan shows values without being asked to, and its output often ends up in the log of a script. */
const contentJson = (key: ByteString, content: Content): JsonRecord =>
  isSecret(decompressed(content.value), key) ? { hidden: true } : contentMembers(content);

function printSummary(context: CommandContext, made: readonly Step[]): void {
  const created = made.filter(({ before }) => before === undefined).length;
  const deleted = made.filter(({ after }) => after === undefined).length;
  const changed = made.length - created - deleted;
  if (made.length === 0) say(context, 'Nothing to change.');
  else say(context, `Plan: create ${created}, change ${changed}, delete ${deleted}.`);
}
