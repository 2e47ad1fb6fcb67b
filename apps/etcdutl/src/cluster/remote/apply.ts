/** `kvutl cluster apply`: observes the cluster, makes the plan for all members, and carries it out on one after another. */
import { errorOf } from '@kv/base';
import { failure, Hint } from '../../utility.js';
import { survey } from '../folder/check.js';
import type { Draft } from '../folder/draft.js';
import { evictionSteps, requireNotEvicted } from '../folder/eviction.js';
import { hasFormerCa } from '../folder/keys.js';
import type { Report } from '../folder/next-steps.js';
import { load, recordEdits, staleFileOf } from '../folder/render.js';
import type { Print } from '../machine/machine.js';
import type { Action, Consent, Progress } from '../model/action.js';
import {
  DESCRIPTION_FILE,
  formatRecord,
  memberNamed,
  type Description,
} from '../model/description.js';
import { parseEnv } from '../model/env-file.js';
import { wordFor } from '../model/message.js';
import type { Observation } from '../model/observation.js';
import { problemOf, type ProblemCode } from '../model/problem.js';
import type { Settings } from '../model/settings.js';
import { planCluster, type ClusterPlan } from '../plan/cluster-plan.js';
import { describeVoters } from '../plan/majority.js';
import { describePlan, type MemberPlan } from '../plan/member-plan.js';
import { membersNamed } from '../plan/operations.js';
import { planRollout, type Rollout } from '../plan/rollout.js';
import { installedOf, votersOf } from '../plan/standing.js';
import { requireNewestRestore } from './newer-data.js';
import { observe, type Hosts } from './observe.js';

export interface ApplyOptions {
  /** The members to install. The default is all. */
  readonly names: readonly string[];
  readonly isDryRun: boolean;
  readonly consent: Consent;
  readonly waitMs: number;
  readonly hosts: Hosts;
  readonly print: Print;
}

/** A hung member that needs no restart only gets its files, so the usual wait for it would be in vain. */
const HUNG_WAIT_MS = 5000;

/** The operator has probably left a member out because its machine is down. */
const SKIPPED_MS = 6000;

interface Unplanned {
  readonly name: string;
  readonly code: ProblemCode;
  readonly text: string;
}

function withoutFounders(draft: Draft, names: readonly string[]): Hint {
  const flags = names.map((name) => `--without ${name}`).join(' ');
  return new Hint(
    `a restore needs all its members. To bring back the newest data on the machines that exist, run \`${draft.command('recover')}\`. To go back in time on them, repeat \`${draft.command('restore')}\` with its flags and ${flags}.`,
  );
}

/** Founders may be installed one at a time. But no data are set aside for a founding that waits for a machine which may never come. */
function requireAllFounders(
  draft: Draft,
  observation: Observation,
  names: readonly string[],
): void {
  const lost = observation.members
    .filter(({ machine }) => machine.state === 'failed' && machine.code === 'unreachable')
    .map(({ name }) => name)
    .filter((name) => !names.includes(name));
  const displaces = membersNamed(observation, names).some((member) => {
    const installed = installedOf(observation, member);
    return installed?.hasData === true && installed.dataId !== member.intent.dataId;
  });
  const hasRun = observation.members.some(
    ({ direct }) => direct.state === 'responds' && direct.hasQuorum,
  );
  if (lost.length === 0 || !displaces || hasRun) return;
  throw failure(
    `no machine was changed, because the restored cluster would wait for ${lost.join(', ')}, which cannot be reached`,
    withoutFounders(draft, lost),
  );
}

function hintFor(
  draft: Draft,
  unplanned: readonly Unplanned[],
  others: readonly string[],
): Hint | undefined {
  const areAll = (code: ProblemCode): boolean => unplanned.every((each) => each.code === code);
  if (others.length === 0) return undefined;
  if (areAll('unreachable') && load(draft).beforeRestore !== undefined)
    return withoutFounders(
      draft,
      unplanned.map(({ name }) => name),
    );
  if (areAll('unreachable'))
    return new Hint(
      `to go on without a machine that is down, name the others, as in \`${draft.command('apply', ...others)}\`.`,
    );
  if (!areAll('no-programs')) return undefined;
  const names = unplanned.map(({ name }) => name);
  return new Hint(
    `--archive upgrades and restarts every member that the command is given. To leave the others alone, run \`${draft.command('apply', ...names, '--archive', 'FILE')}\`.`,
  );
}

async function plansOf(
  draft: Draft,
  observation: Observation,
  names: readonly string[],
  { hosts, consent }: ApplyOptions,
): Promise<MemberPlan[]> {
  const results = await Promise.all(
    membersNamed(observation, names).map(
      async ({ name, machine }): Promise<MemberPlan | Unplanned> => {
        // An archive could plan for a machine that is too old, but its member would then refuse to start beside the others.
        if (machine.state === 'failed' && ['unreachable', 'too-old'].includes(machine.code))
          return { name, code: machine.code, text: machine.reason };
        try {
          return await hosts.of(name).plan(consent, draft.pendingIn(name));
        } catch (error) {
          return { name, code: problemOf(error).code, text: errorOf(error).message };
        }
      },
    ),
  );
  const plans = results.filter((each) => 'action' in each);
  const unplanned = results.filter((each) => 'code' in each);
  if (unplanned.length === 0) return plans;
  const lines = unplanned.map(({ name, text }) => `${name}: ${text}`);
  throw failure(
    ['no machine was changed, because there is no plan for:', ...lines].join('\n'),
    hintFor(
      draft,
      unplanned,
      plans.map(({ name }) => name),
    ),
  );
}

/** Prints the plan, and throws if anything in it is refused. */
function present(plan: ClusterPlan, rollout: Rollout, { hosts, print }: ApplyOptions): void {
  for (const warning of rollout.warnings) print(`Warning: ${warning}.`);
  for (const member of plan.members) {
    const hung = rollout.hung.includes(member.name)
      ? [`it HANGS: its process runs, but does not respond`]
      : [];
    const shown = { ...member, warnings: [...hung, ...member.warnings] };
    for (const line of describePlan(shown, hosts.placeOf(member.name))) print(line);
  }
  requireNoRefusal(plan, rollout.refusals, hosts);
}

function requireNoRefusal(plan: ClusterPlan, refusals: Rollout['refusals'], hosts: Hosts): void {
  const ofCluster = refusals.map(
    ({ text, remedy }) => `${text}. ${remedy.charAt(0).toUpperCase()}${remedy.slice(1)}`,
  );
  // A wrong clock makes each machine's links fail, and its advice about the quorum would mislead.
  const isClock = refusals.some(({ code }) => code === 'clock');
  const ofMembers = (isClock ? [] : plan.refusals).map(({ name, message }) =>
    name === undefined ? wordFor(message) : `${name}: ${wordFor(message, hosts.of(name).reader)}`,
  );
  const lines = [...ofCluster, ...ofMembers];
  if (lines.length > 0)
    throw failure(['the plan is refused, and no machine was changed:', ...lines].join('\n'));
}

/** Resolves with the members that still wait for others. */
async function carryOut(
  draft: Draft,
  plan: ClusterPlan,
  hung: readonly string[],
  { hosts, consent, waitMs, print }: ApplyOptions,
): Promise<string[]> {
  const failures: string[] = [];
  const untried: string[] = [];
  const waiting: string[] = [];
  /** Resolves with whether the member waits. */
  const act = async (name: string, action: Action, rest: readonly string[]): Promise<boolean> => {
    // A waiting member advises starting the others, which this command is about to do.
    const isNoise = (progress: Progress): boolean =>
      (progress.code === 'waiting' && progress.phase === 'founding' && rest.length > 0) ||
      (progress.code === 'peer' && !progress.isRunning && rest.includes(progress.peer));
    try {
      const outcome = await hosts.of(name).act(action, (progress) => {
        if (!isNoise(progress)) print(progress.text);
      });
      if (outcome !== 'waiting' || plan.expectsWaiting) return outcome === 'waiting';
      throw new Error('it waits for the other members, although they served before');
    } catch (error) {
      failures.push(`${name}${hosts.placeOf(name)}: ${errorOf(error).message}`);
      return false;
    }
  };
  // A member that was down already says nothing about the change. So after its failure, those that need no restart still get their files,
  // which may hold a revocation.
  let tolerates: 'anything' | 'files' | 'nothing' = 'anything';
  for (const [index, { name, action, isReady }] of plan.members.entries()) {
    if (tolerates === 'nothing' || (tolerates === 'files' && action !== 'keep')) {
      untried.push(name);
      continue;
    }
    const rest = plan.members.slice(index + 1).map((each) => each.name);
    const staysHung = hung.includes(name) && action === 'keep';
    const failed = failures.length;
    const install = {
      type: 'install',
      ...consent,
      waitMs: staysHung ? HUNG_WAIT_MS : waitMs,
    } as const;
    if (await act(name, install, rest)) waiting.push(name);
    if (failures.length > failed) tolerates = isReady ? 'nothing' : 'files';
  }
  const stuck: string[] = [];
  for (const name of waiting)
    if (failures.length === 0 && (await act(name, { type: 'start', waitMs }, []))) stuck.push(name);
  if (failures.length === 0) return stuck;
  const left = untried.length === 0 ? '' : `${untried.join(', ')} did not get the change yet. `;
  const restart =
    hung.length === 0
      ? ''
      : ` \`${draft.command('restart', ...hung)}\` restarts a member that hangs.`;
  throw failure(
    failures.join('\n'),
    new Hint(`${left}Remove the cause, and repeat this command, which is safe.${restart}`),
  );
}

/** Notes in the folder what only a complete `apply` shows. */
async function conclude(draft: Draft, description: Description): Promise<Report> {
  const { adoption, caStep, beforeRestore } = description;
  if (adoption && hasFormerCa(description)) {
    draft.put(
      DESCRIPTION_FILE,
      formatRecord({ ...description, adoption: { ...adoption, appliedStep: caStep } }),
    );
    draft.write();
  }
  const lines =
    caStep === undefined
      ? []
      : [
          `The members have step ${caStep} of 3. The CA is not replaced until \`${draft.command('replace-ca')}\` says so.`,
        ];
  if (beforeRestore === undefined) return lines;
  return (await survey(draft)).description.beforeRestore === undefined
    ? [...lines, 'The restore is finished. Update your safe copies of the folder.']
    : [
        ...lines,
        `The restored cluster does not respond here. Once it does, run \`${draft.command('restore', '--finish')}\`.`,
      ];
}

/** Founders may be installed one at a time, and wait meanwhile. A member that has served before waits only because the cluster is down. */
function requireServing(
  draft: Draft,
  observation: Observation,
  plan: ClusterPlan,
  stuck: readonly string[],
): void {
  if (plan.members.some(({ dropsAllCas }) => dropsAllCas)) return;
  const names = membersNamed(observation, stuck)
    .filter((member) => {
      const installed = installedOf(observation, member);
      return installed?.hasData === true && installed.dataId === member.intent.dataId;
    })
    .map(({ name }) => name);
  if (names.length === 0) return;
  const others = votersOf(observation).filter(
    ({ name }) => !plan.members.some((each) => each.name === name),
  );
  throw failure(
    `the change has reached ${names.join(', ')}, but the cluster has no quorum there${others.length > 0 ? `: ${describeVoters(others)}` : ''}`,
    new Hint(`\`${draft.command('apply')}\` installs and starts the other members too.`),
  );
}

interface Outlook {
  readonly description: Description;
  readonly observation: Observation;
  readonly plans: readonly MemberPlan[];
  readonly settings: ReadonlyMap<string, Settings>;
  /** The members that do not get the folder. */
  readonly skipped: readonly string[];
}

async function lookBeforeApply(draft: Draft, options: ApplyOptions): Promise<Outlook> {
  const { hosts } = options;
  const description = load(draft);
  const stale = staleFileOf(draft, description);
  if (stale !== undefined) {
    throw failure(
      `${draft.shown(stale)} does not fit ${DESCRIPTION_FILE}, and cannot be derived again without a valid CA and its key`,
      new Hint(
        `put the CA's key back. If it is lost or has expired, run \`${draft.command('replace-ca', '--at-once')}\`.`,
      ),
    );
  }
  const all = description.members.filter(({ isEvicted }) => !isEvicted).map(({ name }) => name);
  requireNotEvicted(draft, options.names);
  for (const name of options.names) memberNamed(description, name);
  const names = all.filter((name) => options.names.length === 0 || options.names.includes(name));
  const settings = new Map(
    all.map((name) => [
      name,
      parseEnv(draft.need(`${name}/etcd.env`), draft.shown(`${name}/etcd.env`)),
    ]),
  );
  const skipped = all.filter((name) => !names.includes(name));
  const observation = await observe(draft, description, hosts, [...names, ...skipped], {
    reportMs: (name) => (skipped.includes(name) ? SKIPPED_MS : undefined),
  });
  if (description.beforeRestore !== undefined) requireAllFounders(draft, observation, names);
  const plans = await plansOf(draft, observation, names, options);
  return { description, observation, plans, settings, skipped };
}

/**
 * Throws what `applyFolder` would refuse once `draft` is written and the members in `stopped` are stopped. It does neither, so that a command
 * can run every check before its first change.
 */
export async function rehearseApply(
  draft: Draft,
  options: Omit<ApplyOptions, 'isDryRun'>,
  stopped: readonly string[],
): Promise<void> {
  const asked = { ...options, isDryRun: true, consent: { ...options.consent, stopped } };
  const { observation, plans, settings } = await lookBeforeApply(draft, asked);
  const judged = plans.filter(({ assumesStop }) => assumesStop === true || stopped.length === 0);
  for (const { name } of plans.filter((each) => !judged.includes(each)))
    options.print(
      `Warning: the programs of ${name} are too old to check its machine while members run. To check it now, first run \`${draft.command('stop')}\`.`,
    );
  const rollout = planRollout(observation, judged);
  // The member list may still lack an address that the command is about to enter.
  const refusals = rollout.refusals.filter(({ code }) => code !== 'fork');
  requireNoRefusal(planCluster(judged, settings), refusals, options.hosts);
}

export async function applyFolder(draft: Draft, options: ApplyOptions): Promise<Report> {
  const { isDryRun, hosts, print } = options;
  const { description, observation, plans, settings, skipped } = await lookBeforeApply(
    draft,
    options,
  );
  const rollout = planRollout(observation, plans);
  const plan = planCluster(plans, settings, rollout.hung);
  present(plan, rollout, options);
  await requireNewestRestore(draft, description, { observation, hosts, print });
  if (isDryRun) return ['This was a dry run, so nothing was changed.'];
  recordEdits(draft, description);
  print('');
  const stuck = await carryOut(draft, plan, rollout.hung, options);
  if (skipped.length > 0) {
    requireServing(draft, observation, plan, stuck);
    return [`Run \`${draft.command('apply')}\` once ${skipped.join(', ')} can get the change too.`];
  }
  if (stuck.length > 0) {
    throw failure(
      `all members are installed, but these do not serve: ${stuck.join(', ')}`,
      new Hint(
        'the lines above say whom they cannot reach. The peer ports must be open between the machines.',
      ),
    );
  }
  const held = plans.filter(({ isInMaintenance }) => isInMaintenance).map(({ name }) => name);
  return [
    held.length === 0
      ? 'All members have the folder, and are ready.'
      : `All members have the folder. These stay stopped for maintenance: ${held.join(', ')}. To end that, run \`${draft.command('start', ...held)}\`.`,
    ...(await conclude(draft, load(draft))),
    ...evictionSteps(draft, description),
  ];
}
