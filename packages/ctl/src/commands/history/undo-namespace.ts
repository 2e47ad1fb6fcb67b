/** `undo --namespace`: brings back a Kubernetes namespace from the history or from a backup. The planning is in `namespace/`. */
import { statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fromText, quote, toText } from '@kv/cli';
import { applyPlan } from '../../changes/apply.js';
import type { Point } from '../../changes/point.js';
import { exceededLimits } from '../../changes/quotas.js';
import { spanOfPrefix, type Step } from '../../changes/store.js';
import { errorText } from '../../connect/error-text.js';
import type { Session } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { badArgs, ExitError, type ExitCode } from '../../exit.js';
import { readBackup, type Source } from '../../namespace/backup.js';
import { adviceOf, deletionRun } from '../../namespace/deletion-run.js';
import { Refusal, type State } from '../../namespace/objects.js';
import { OPENSHIFT_PREFIX, outsideOmissions } from '../../namespace/outside.js';
import { NAMESPACES, SYSTEM_NAMESPACE_PATH } from '../../namespace/paths.js';
import { planNamespace } from '../../namespace/plan.js';
import type { ObjectStep, Plan, PlanOptions } from '../../namespace/plan.js';
import {
  listOutside,
  readGone,
  readPast,
  readPresent,
  revisionBeforeDeletion,
  statesUpTo,
} from '../../namespace/read.js';
import type { Registry } from '../../namespace/read.js';
import { planLines, planRecord, printable } from '../../namespace/report.js';
import { writeApproved, type Outcome } from '../../namespace/write.js';
import { shellBytes } from '../../print/words.js';
import { hasCode, type Cluster } from './cluster.js';
import { openPast } from './past.js';
import { failure, isJson, kubernetesPrefixIn, say, sayJson } from './plan-command.js';
import { announceRate, obstacleOfError, obstacleOfLimits, readShares } from './plan-quotas.js';
import { pointOf, revisionsOf, TimeOutOfRange, timeText } from './revision.js';
import { afterConsent, mayWrite, reportResult, type Wording } from './write-plan.js';

/** A controller sees a write within milliseconds, unless the control plane is overloaded. */
const CONTROLLER_DELAY_MS = 1000;

/** The `--etcd-prefix` of OpenShift's kube-apiserver. */
const PREFIX_IN_OPENSHIFT = '/kubernetes.io/';

const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const FLAGS_FOR_KEYS = [
  'prefix',
  'exact-key',
  'all-keys',
  'resume',
  'rewrite-deleted',
  'plan-file',
  'gone-leases',
  'live-leases',
  'skip-changed',
];
const FLAGS_FOR_BACKUPS = ['history', 'identity', 'skip-hash-check'];

const BACKUP_HINT =
  'Hint: The cluster no longer has that part of its history. Add --backup with a continuous backup or a snapshot.';

const TIME_HINT =
  'Hint: If you have a continuous backup, add --backup with its folder or URL. It records times.';

const permissionHint = (prefix: string): string =>
  `Hint: --namespace needs permission to read and write all keys of Kubernetes. Root can grant it to a role of the user: \`kvctl role grant-permission ROLE readwrite --prefix ${shellBytes(prefix)}\`.`;

const objectsText = (count: number): string => `${count} ${count === 1 ? 'object' : 'objects'}`;

interface Target extends Registry {
  readonly store: Cluster;
  readonly namespace: string;
}

export async function undoNamespace(context: CommandContext): Promise<ExitCode> {
  const options = optionsOf(context);
  const point = pointOf(context, 'to');
  const { namespace } = options;
  const prefix = kubernetesPrefixIn(context);
  const { cluster, times } = await openPast(context, spanOfPrefix(prefix));
  const target = { store: cluster, prefix, namespace };
  await checkRegistry(target);
  try {
    const outside = await listOutside(target, namespace, 0n);
    const {
      past,
      gone,
      revision: source,
    } = point === undefined || context.flags.isSet('backup')
      ? { ...(await fromBackup(context, target, point, outside.keys)), revision: undefined }
      : await fromHistory(context, times, target, point, outside.keys);
    const missing = outsideOmissions(gone, past, prefix, namespace);
    const unchecked =
      outside.isComplete || prefix !== PREFIX_IN_OPENSHIFT
        ? []
        : [
            `This user may not read ${OPENSHIFT_PREFIX}, so the plan cannot show which of OpenShift's objects are missing.`,
          ];
    const plan = async (): Promise<Plan> => {
      const { revision } = await target.store.head(spanOfPrefix(target.prefix));
      const inside = planNamespace(
        past,
        await readPresent(target, namespace, revision, past),
        options,
        Date.now(),
      );
      return {
        ...inside,
        omissions: [...inside.omissions, ...missing],
        warnings: [...inside.warnings, ...unchecked],
      };
    };
    // A compaction of the cluster leaves the follower's history alone, so no snapshot is needed to continue.
    const endangered = context.flags.isSet('follower') ? undefined : source;
    return await carryOut(context, target, plan, endangered);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw failure(`${printable(error.message)}. Nothing was written`);
  }
}

function optionsOf(context: CommandContext): PlanOptions {
  const { flags, args } = context;
  const namespace = flags.string('namespace');
  if (!flags.isSet('namespace'))
    throw badArgs(
      '--backup, --history, --identity, --skip-hash-check and --known-encryption-key need --namespace. For other keys, run kvutl snapshot dump --prefix on the backup, and then kvctl import',
    );
  if (!NAME.test(namespace)) throw badArgs(`${quote(namespace)} is not the name of a namespace`);
  const other = FLAGS_FOR_KEYS.find((name) => flags.isSet(name));
  if (other !== undefined) throw badArgs(`--namespace cannot be combined with --${other}`);
  const prefix = kubernetesPrefixIn(context);
  if (prefix === '') throw badArgs('--namespace cannot be combined with --kubernetes-prefix=none');
  if (args.length > 0 || !(flags.isSet('to') || flags.isSet('backup'))) {
    throw badArgs(
      `--namespace needs --to with a revision or a time, and takes no arguments. \`kvctl log ${shellBytes(`${prefix}${NAMESPACES}/${namespace}`)}\` lists the revisions of the namespace`,
    );
  }
  if (flags.isSet('backup') && flags.string('backup') === '')
    throw badArgs('--backup cannot be empty');
  if (flags.isSet('backup') && flags.isSet('follower'))
    throw badArgs('--backup cannot be combined with --follower');
  const forBackup = FLAGS_FOR_BACKUPS.find((name) => flags.isSet(name));
  if (forBackup !== undefined && !flags.isSet('backup'))
    throw badArgs(`--${forBackup} needs --backup`);
  return {
    namespace,
    exclusions: flags.strings('exclude'),
    overwrites: flags.bool('overwrite'),
    knownKeys: flags.strings('known-encryption-key'),
  };
}

/** With the wrong endpoint, a restore from a backup would copy the namespace's Secrets into a store that no API server reads. */
async function checkRegistry({ store, prefix }: Target): Promise<void> {
  // The usual hint would name only the key that was refused, and only for reading.
  await store.head(spanOfPrefix(prefix)).catch((error: unknown) => {
    if (!hasCode(error, 'permissionDenied')) throw error;
    throw failure(`${errorText(error)}\n${permissionHint(prefix)}`);
  });
  if ((await store.get(prefix + SYSTEM_NAMESPACE_PATH, 0n)) !== undefined) return;
  throw failure(
    `this cluster has no Kubernetes objects below ${quote(prefix)}. If the API server has another --etcd-prefix, give that with --kubernetes-prefix`,
  );
}

async function fromHistory(
  context: CommandContext,
  session: Session,
  target: Target,
  point: Point,
  presentOutside: ReadonlySet<string>,
): Promise<Source & { readonly revision: bigint }> {
  const { namespace } = target;
  const { revision } = await revisionsOf(point, session, context.io).catch((error: unknown) => {
    if (error instanceof TimeOutOfRange)
      throw error.reason === 'future' ? error : failure(`${error.refusal}\n${BACKUP_HINT}`);
    throw error instanceof ExitError ? failure(`${error.message}\n${TIME_HINT}`) : error;
  });
  let past: State;
  let gone: Source['gone'];
  try {
    const earlier = await revisionBeforeDeletion(target, namespace, revision);
    if (earlier !== undefined) {
      const run = await deletionRun(await statesUpTo(target, namespace, earlier), earlier);
      throw new Refusal(
        `the namespace ${namespace} was already being deleted at revision ${revision}, so objects may be missing. Give ${adviceOf(earlier, run)}`,
      );
    }
    past = await readPast(target, namespace, revision);
    gone = await readGone(target, namespace, revision, presentOutside);
  } catch (error) {
    if (!hasCode(error, 'compacted')) throw error;
    throw failure(`${errorText(error)}\n${BACKUP_HINT}`);
  }
  if (past.has(`${NAMESPACES}/${namespace}`)) return { past, gone, revision };
  throw new Refusal(
    `the namespace ${namespace} did not exist at revision ${revision}. \`kvctl log ${shellBytes(`${target.prefix}${NAMESPACES}/${namespace}`)}\` lists its revisions`,
  );
}

async function secretKeysOf(paths: readonly string[]): Promise<readonly string[]> {
  if (paths.length === 0) return [];
  const { AgeError, readSecretKeys } = await import('@kv/age');
  return readSecretKeys(paths).catch((error: unknown) => {
    throw error instanceof AgeError ? new Refusal(`--identity: ${fromText(error.message)}`) : error;
  });
}

async function fromBackup(
  { flags, io }: CommandContext,
  { prefix, namespace }: Target,
  point: Point | undefined,
  presentOutside: ReadonlySet<string>,
): Promise<Source> {
  // A relative time is resolved here, so that it means the same with and without a backup.
  const at = point && ('revision' in point ? String(point.revision) : timeText(point.timeMs));
  const place = toText(flags.string('backup'));
  if (point && 'timeMs' in point && statSync(place, { throwIfNoEntry: false })?.isFile()) {
    throw new Refusal(
      'a snapshot records no times, so --to must be a revision. To find the last one before the deletion, run the command with --dry-run and without --to',
    );
  }
  return readBackup({
    namespace,
    prefix,
    presentOutside,
    place,
    at,
    secretKeys: await secretKeysOf(flags.strings('identity').map(toText)),
    flags: [
      ...(flags.isSet('history') ? [`--history=${toText(flags.string('history'))}`] : []),
      ...(flags.bool('skip-hash-check') ? ['--skip-hash-check'] : []),
    ],
    log: (bytes) => {
      io.stderr(bytes);
    },
  });
}

/** `source` is the revision of the history from which the objects come. It is undefined if they come from a backup or a follower. */
async function carryOut(
  context: CommandContext,
  { store, prefix }: Target,
  plan: () => Promise<Plan>,
  source: bigint | undefined,
): Promise<ExitCode> {
  const approved = await plan();
  if (isJson(context)) sayJson(context, planRecord(approved));
  else say(context, planLines(approved).join('\n'));
  if (approved.steps.length === 0) return reportResult(context, 'nothing_to_change');
  const stepOf = ({ path, value, present }: ObjectStep): Step => ({
    key: prefix + path,
    guard: present?.modRevision ?? 0n,
    before: present && { value: present.storedValue, lease: 0n },
    after: { value, lease: 0n },
  });
  const wording: Wording = {
    name: ({ key }) =>
      printable(approved.steps.find(({ path }) => prefix + path === key)?.label ?? key),
    count: objectsText,
    permissionHint: permissionHint(prefix),
  };
  const steps = approved.steps.map(stepOf);
  const shares = await readShares(store, steps);
  const obstacle = obstacleOfLimits(exceededLimits(shares, false));
  if (!(await mayWrite(context, store, steps, wording, obstacle)))
    return reportResult(context, 'dry_run');
  if (obstacle !== undefined) {
    reportResult(context, 'incomplete', { not_written: steps.length });
    throw failure(
      `${obstacle.problem}. Nothing was written. ${howToContinue(source, obstacle.remedy)}`,
    );
  }
  return afterConsent(context, async (quiet, stop) => {
    const onWait = announceRate(shares, (line) => {
      quiet.io.stderr(line);
    });
    const write = async (step: ObjectStep): Promise<boolean> => {
      if (stop.aborted) throw new Error('interrupted');
      const {
        left,
        remaining,
        failure: stopped,
      } = await applyPlan(store, [stepOf(step)], {
        policy: 'fail',
        kubernetesPrefix: prefix,
        signal: stop,
        onWait,
      });
      if (stopped !== undefined) throw stopped.error;
      if (remaining > 0) throw new Error('interrupted');
      if (left[0]?.reason === 'tooLarge') {
        throw new Error(`${step.label} does not fit --max-request-bytes of the server or of kvctl`);
      }
      return left.length === 0;
    };
    return conclude(
      quiet,
      await writeApproved(approved, { plan, write, wait: () => delay(CONTROLLER_DELAY_MS) }),
      source,
    );
  });
}

/** No plan is saved for a namespace. The API server compacts the history every few minutes, and so does the remedy for a full store. */
export function howToContinue(source: bigint | undefined, remedy?: string): string {
  const first = remedy === undefined ? '' : `${remedy}. `;
  return source === undefined
    ? `${first}Run the command again to continue`
    : `A compaction would discard the remaining objects, so before you do anything else, run \`kvctl snapshot save FILE\` with one member in --endpoints. ${first}To continue afterwards, run the command again with --backup FILE --to ${source}`;
}

function conclude(
  context: CommandContext,
  { written, missed, remaining, stopped }: Outcome,
  source: bigint | undefined,
): ExitCode {
  for (const { label, reason } of missed)
    say(context, printable(`Not restored: ${label}: ${reason}.`));
  const isDone = stopped === undefined && missed.length === 0;
  const code = reportResult(context, isDone ? 'done' : 'incomplete', {
    written,
    not_written: missed.length + remaining,
  });
  if (stopped !== undefined) {
    const { problem, remedy } = obstacleOfError(stopped.error);
    const stop = `${printable(problem)}. Stopped after ${objectsText(written)}`;
    throw failure(`${stop}. ${howToContinue(source, remedy)}`, stopped.error);
  }
  if (!isDone)
    throw failure(
      `${objectsText(missed.length)} of the plan could not be restored. Run the command again to see what remains to do`,
    );
  say(context, `Done: ${objectsText(written)}.`);
  return code;
}
