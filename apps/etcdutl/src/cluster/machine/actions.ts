/** What `kvutl cluster install`, `run`, `start`, `stop`, `wipe`, `uninstall` and `describe` do with their arguments. */
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fromText } from '@kv/ctl/grammar';
import { followLinks } from '@kv/mvcc/offline';
import { failure, type Utility } from '../../utility.js';
import type { Consent, LogRequest, StartAction } from '../model/action.js';
import { DESCRIPTION_FILE } from '../model/description.js';
import { RESTORE_KEY_FILE } from '../model/member-folder.js';
import { wordFor } from '../model/message.js';
import { planCluster } from '../plan/cluster-plan.js';
import { describePlan, wordPlan } from '../plan/member-plan.js';
import { explainFullDisk, installMember } from './install-member.js';
import { applyPlan } from './install.js';
import { isPracticeCluster, practiceMachine } from './laptop/machines.js';
import { mustNotStart } from './log-lines.js';
import type { Machine, Print } from './machine.js';
import { isInMaintenance, staysStopped } from './maintenance.js';
import { readManifestIn, readMemberCopy } from './member-copy.js';
import { announceOutage, outageOf } from './outage.js';
import {
  perform,
  prepareStart,
  requireMember,
  requireService,
  showLog,
  startMembers,
  type Target,
} from './perform.js';
import { readInstalled } from './read-installed.js';
import { runInForeground, thisServer } from './server/server.js';
import { planInstall, surveyInstall, type Plan } from './survey.js';

export const printer =
  ({ io }: Utility, stream: 'stdout' | 'stderr' = 'stdout'): Print =>
  (line) => {
    io[stream](fromText(`${line}\n`));
  };

export const waitMsOf = ({ flags }: Utility): number => Number(flags.duration('wait') / 1_000_000n);

export const consentOf = ({ flags }: Utility): Consent => ({
  setsAside: flags.bool('set-aside-data'),
  evicts: flags.bool('evict-other-cluster'),
});

/** A bare name can mean a member of the practice cluster, so that a command which is meant for a real machine works there unchanged. */
export function foldersOf({ args }: Utility): string[] {
  const dir = process.env['KVCTL_CLUSTER_DIR'];
  if (!dir || !isPracticeCluster(dir)) return [...args];
  const isFolder = (path: string): boolean =>
    existsSync(join(path, DESCRIPTION_FILE)) || readManifestIn(path) !== undefined;
  return args.map((each) => (basename(each) === each && !isFolder(each) ? join(dir, each) : each));
}

/** Only the folder knows this for sure: the others refuse a removed member's certificate, so they cannot tell it. */
export function requireNotRemoved(folders: readonly string[]): void {
  const removed = folders
    .map((folder) => readManifestIn(folder))
    .find((manifest) => manifest?.isRemoved === true);
  if (removed !== undefined) throw failure(mustNotStart(removed.name));
}

function machineOf(folder: string, { args, flags }: Utility, isForeground = false): Machine {
  const path = followLinks(folder);
  if (isPracticeCluster(dirname(path))) {
    if (isForeground)
      throw failure(
        '"kvutl cluster run" runs the members of a practice cluster. Leave out --foreground',
      );
    return practiceMachine(dirname(path), basename(path));
  }
  if (args.length > 1)
    throw failure(
      'a machine runs one member. Run the command on each machine, with the folder of its member',
    );
  return thisServer(
    isForeground,
    flags.find('background') !== undefined && flags.bool('background'),
  );
}

/** A bare name is accepted because the copied folder may be gone. A mistyped path of the practice cluster must not reach a real member. */
function targetOf(folder: string, utility: Utility, isForeground = false): Target {
  const manifest = readManifestIn(folder);
  if (manifest === undefined && basename(folder) !== folder)
    throw failure(`${folder} is not the folder of a member`);
  const machine = machineOf(folder, utility, isForeground);
  return { machine, folder, identity: manifest ?? { name: folder } };
}

/** Checks all members before the command changes the first. */
function installedTargets(utility: Utility, isForeground = false): Target[] {
  const targets = foldersOf(utility).map((each) => targetOf(each, utility, isForeground));
  for (const target of targets) requireMember(target);
  return targets;
}

/** This stands in for a boot, so it does not end a maintenance. The supervisor then waits for a `start` from another shell. */
function superviseHere(
  { machine, identity }: Omit<Target, 'folder'>,
  utility: Utility,
): Promise<void> {
  const print = printer(utility);
  if (isInMaintenance(machine.places)) print(staysStopped(identity.name));
  return runInForeground(machine, print, printer(utility, 'stderr'));
}

export async function install(utility: Utility): Promise<void> {
  try {
    await installAll(utility);
  } catch (error) {
    if (utility.flags.bool('dry-run')) throw explainFullDisk(error);
    const keys = foldersOf(utility).map((folder) => join(folder, RESTORE_KEY_FILE));
    for (const path of keys.filter((each) => existsSync(each))) {
      printer(
        utility,
        'stderr',
      )(`Warning: the backup's key is still in ${path}. If you give up this install, delete it.`);
    }
    throw explainFullDisk(error);
  }
}

function printPlans(plans: readonly Plan[], utility: Utility): void {
  const print = printer(utility);
  const summaries = plans.map(({ summary }) => summary);
  if (utility.flags.string('write-out') === 'json') {
    for (const summary of summaries) print(JSON.stringify(wordPlan(summary)));
    return;
  }
  for (const line of summaries.flatMap((summary) => describePlan(summary))) print(line);
  const { refusals } = planCluster(summaries, new Map());
  if (refusals.length > 0)
    throw failure(refusals.map(({ message }) => wordFor(message)).join('\n'));
}

async function installAll(utility: Utility): Promise<void> {
  const { flags } = utility;
  const print = printer(utility);
  const [isForeground, isDryRun] = [flags.bool('foreground'), flags.bool('dry-run')];
  const consent = consentOf(utility);
  const plans: Plan[] = [];
  for (const folder of foldersOf(utility)) {
    const copy = readMemberCopy(folder);
    const machine = machineOf(folder, utility, isForeground);
    if (!isForeground && machine.advice.laterStart === undefined) requireService(machine);
    plans.push(await (isDryRun ? surveyInstall : planInstall)(copy, machine, consent));
  }
  if (isDryRun) {
    printPlans(plans, utility);
    return;
  }
  const options = { ...consent, rollsBack: flags.bool('roll-back'), waitMs: waitMsOf(utility) };
  for (const plan of plans) {
    const { machine, summary, copy } = plan;
    // No setting changes without a word.
    if (plan.keepsData && !plan.isUnchanged) for (const line of describePlan(summary)) print(line);
    if (isForeground) {
      await applyPlan(plan, print);
      await superviseHere({ machine, identity: copy.manifest }, utility);
      continue;
    }
    if ((await installMember(plan, options, print)) === 'stopped')
      print(`It will start with ${machine.advice.laterStart ?? 'its service'}.`);
  }
}

export const startActionOf = (utility: Utility): StartAction => ({
  type: 'start',
  waitMs: waitMsOf(utility),
  forcesNewCluster: utility.flags.bool('force-new-cluster'),
  adoptsData: utility.flags.bool('adopt-data'),
  skipsCheck: utility.flags.bool('skip-check'),
  overrulesRecovery: utility.flags.bool('overrule-recovery'),
});

export async function start(utility: Utility): Promise<void> {
  const isForeground = utility.flags.bool('foreground');
  const action = startActionOf(utility);
  if (!utility.flags.bool('overrule-recovery')) requireNotRemoved(foldersOf(utility));
  if (action.forcesNewCluster === true && (isForeground || utility.args.length > 1)) {
    throw failure(
      '--force-new-cluster takes one member, and no --foreground. Without systemd, run it beside the command with --foreground',
    );
  }
  const targets = installedTargets(utility, isForeground);
  if (!isForeground) {
    await startMembers(targets, action, printer(utility));
    return;
  }
  await prepareStart(targets, action, printer(utility), () => undefined);
  for (const target of targets) await superviseHere(target, utility);
}

/** Returns the members that the command will stop, once the operator knows what that costs. */
async function announced(utility: Utility): Promise<Target[]> {
  const targets = installedTargets(utility);
  const outage = await outageOf(targets);
  if (outage !== undefined) announceOutage(utility, outage);
  return targets;
}

export async function stop(utility: Utility): Promise<void> {
  const print = printer(utility);
  const isMaintenance = utility.flags.bool('maintenance');
  for (const target of await announced(utility))
    await perform(target, { type: 'stop', isMaintenance }, print);
}

export async function wipe(utility: Utility): Promise<void> {
  const setsAside = utility.flags.bool('set-aside-data');
  for (const target of await announced(utility))
    await perform(target, { type: 'wipe', setsAside }, printer(utility));
}

export async function uninstall(utility: Utility): Promise<void> {
  const print = printer(utility);
  for (const folder of foldersOf(utility)) {
    // The folder may be gone together with the member.
    if (readInstalled(machineOf(folder, utility).places) === undefined)
      print('No member is installed here.');
    else await perform(targetOf(folder, utility), { type: 'uninstall' }, print);
  }
}

export const logRequestOf = ({ flags }: Utility): LogRequest => ({
  lines: Number(flags.uint('lines')),
  follows: flags.bool('follow'),
});

/** A signal ends this command, so nothing has to abort it. */
export async function logs(utility: Utility): Promise<void> {
  const { signal } = new AbortController();
  for (const folder of foldersOf(utility))
    await showLog(targetOf(folder, utility), logRequestOf(utility), printer(utility), signal);
}

export async function agent({ io }: Utility): Promise<void> {
  const { serveRequest } = await import('./agent.js');
  await serveRequest(io, () => thisServer(false, true));
}

export async function describe(utility: Utility): Promise<void> {
  const { describeMember } = await import('./server/describe.js');
  printer(utility)(JSON.stringify(await describeMember(thisServer(false))));
}

export async function run(utility: Utility): Promise<void> {
  const { args, flags } = utility;
  const { runPractice } = await import('./laptop/run.js');
  const options = {
    folder: args[0] ?? 'cluster',
    port: flags.isSet('port') ? Number(flags.uint('port')) : undefined,
    isBackground: flags.bool('background'),
    waitMs: waitMsOf(utility),
  };
  await runPractice(options, printer(utility));
}
