/** Starts, stops, wipes and uninstalls an installed member. A shell on its machine, the agent and the practice cluster all end here. */
import { failure } from '../../utility.js';
import type { Action, InstallAction, LogRequest, Outcome, StartAction } from '../model/action.js';
import type { MemberManifest } from '../model/member-folder.js';
import { configOf } from '../model/settings.js';
import { problem } from '../model/problem.js';
import {
  adoptData,
  dataFolders,
  deleteData,
  hasForeignData,
  hasWal,
  holdsData,
  requireOwnData,
  requireUnused,
  setDataAside,
} from './data.js';
import { forceNewCluster } from './force-new-cluster.js';
import { requireQuorumWithout, requireStillListed } from './guards.js';
import { startAndAwait } from './install-member.js';
import { requireRestartable } from './check-settings.js';
import { ensureStarted, isRestartDue, lockMachine, markForRestart } from './install.js';
import { ownLogFile, printLogFile } from './log-file.js';
import type { Machine, Print } from './machine.js';
import { beginMaintenance, endMaintenance, isInMaintenance, staysStopped } from './maintenance.js';
import { votersOf } from './probes.js';
import { readInstalled } from './read-installed.js';
import { requireInstalled } from './readiness.js';
import { explainingSlowStop } from './slow-stop.js';
import { takeTurn } from './turn.js';
import { uninstallMember } from './uninstall.js';

/** The member that a command means. Only a bare name on its own machine comes without the cluster's ID. */
export type Identity = Pick<MemberManifest, 'name'> & Partial<Pick<MemberManifest, 'clusterId'>>;

export interface Target {
  readonly machine: Machine;
  readonly identity: Identity;
  /** The member's folder or name as the user has written it, for advice. */
  readonly folder: string;
}

/** Throws unless the machine has this member. */
export function requireMember({ machine, identity, folder }: Target): void {
  const { name, clusterId } = requireInstalled(machine).manifest;
  if ((identity.clusterId ?? clusterId) !== clusterId)
    throw problem(
      'other-member',
      `the member ${name} on this machine belongs to another cluster than ${folder}`,
    );
  if (identity.name !== name)
    throw problem('other-member', `this machine has the member ${name}, not ${identity.name}`);
}

export function requireService({ service, startSupervisor, advice }: Machine): void {
  if (!service.isAvailable() && startSupervisor === undefined) throw failure(advice.noService);
}

async function adoptAll(
  targets: readonly Target[],
  skipsCheck: boolean,
  print: Print,
): Promise<void> {
  const { requireRestoredFor, requireSafeToServe } = await import('./restored-data.js');
  for (const { identity, folder, machine } of targets) {
    const installed = requireInstalled(machine);
    const { settings } = installed;
    if (!hasForeignData(settings, machine.places)) continue;
    requireRestoredFor(settings, machine.places, folder);
    if (!skipsCheck) await requireSafeToServe(installed, machine.places, print);
    adoptData(settings, machine.places);
    print(`${identity.name} has adopted the data.`);
  }
}

/** Adopts data if the action says so, and throws if one of the members must not start. */
export async function prepareStart(
  targets: readonly Target[],
  { adoptsData, skipsCheck = false, forcesNewCluster, overrulesRecovery }: StartAction,
  print: Print,
  checkService: (machine: Machine) => void = requireService,
): Promise<void> {
  for (const { machine } of targets) machine.checkDisk?.(requireInstalled(machine).settings);
  // The data are adopted even if the practice cluster is stopped, because `run` would refuse them otherwise.
  if (adoptsData === true) await adoptAll(targets, skipsCheck, print);
  for (const { folder, machine } of targets) {
    checkService(machine);
    const { settings } = requireInstalled(machine);
    requireOwnData(settings, machine.places, folder);
    if (overrulesRecovery === true) {
      const { overruleRecovery } = await import('./supersession.js');
      if (overruleRecovery(settings, machine.places)) {
        print(
          `Warning: ${configOf(settings).name} may now serve as a second cluster. Keep the clients of the recovered one away from it.`,
        );
        continue;
      }
    }
    const isStopped = machine.service.currentRun() === undefined;
    if (forcesNewCluster !== true && isStopped && hasWal(dataFolders(settings, machine.places)))
      await requireStillListed(settings, machine.places);
  }
}

/** Only the practice cluster has several targets. Resolves with the outcome of the last. */
export async function startMembers(
  targets: readonly Target[],
  action: StartAction,
  print: Print,
): Promise<Outcome> {
  const { forcesNewCluster = false, waitMs } = action;
  await prepareStart(targets, action, print);
  // A forced recovery may still be refused, and ends the maintenance itself.
  if (!forcesNewCluster) for (const { machine } of targets) endMaintenance(machine);
  // The first member may need the others for its quorum, so they start before the wait for it begins.
  for (const { machine } of targets.slice(1))
    if (machine.service.currentRun() === undefined) await ensureStarted(machine);
  let outcome: Outcome = 'ready';
  for (const { folder, machine } of targets) {
    if (!forcesNewCluster && isRestartDue(machine.places))
      await requireQuorumWithout(machine, folder);
    if (!machine.service.isAvailable()) await machine.startSupervisor?.(print);
    if (forcesNewCluster) await forceNewCluster(machine, action, print);
    else outcome = await startAndAwait(machine, waitMs, print);
  }
  return outcome;
}

async function restart(target: Target, waitMs: number, print: Print): Promise<Outcome> {
  const { machine, identity, folder } = target;
  const { places, service } = machine;
  const { name } = identity;
  if (isInMaintenance(places)) {
    print(staysStopped(name));
    return 'in-maintenance';
  }
  if (service.currentRun() === undefined)
    return startMembers([target], { type: 'start', waitMs }, print);
  const installed = requireInstalled(machine);
  await requireRestartable(installed);
  const { settings } = installed;
  const check = (): Promise<void> => requireQuorumWithout(machine, folder);
  const isSafe = (): Promise<boolean> =>
    check().then(
      () => true,
      () => false,
    );
  const voters = await votersOf(settings, places);
  await using turn = await takeTurn({ name, settings, places, voters, isSafe }, waitMs, print);
  // The caller has judged the quorum before another command had its turn.
  if (turn.hasWaited) await check();
  markForRestart(places);
  return await startAndAwait(machine, waitMs, print);
}

async function stop(
  { machine, identity: { name } }: Target,
  isMaintenance: boolean,
  print: Print,
): Promise<Outcome> {
  if (isMaintenance) beginMaintenance(machine);
  await explainingSlowStop(name, machine.service.stop(), print);
  print(`${name} has stopped.`);
  if (!isInMaintenance(machine.places)) return 'stopped';
  print(staysStopped(name));
  return 'in-maintenance';
}

async function wipe(
  { machine, identity: { name } }: Target,
  setsAside: boolean,
  print: Print,
): Promise<Outcome> {
  const { places, mayDeleteData, service } = machine;
  if (!mayDeleteData && !setsAside) {
    throw failure(
      `${name} is not in a practice cluster. Only a healthy majority of the other members can repair it, so run "kvctl doctor" first. ` +
        'Then repeat the command with --set-aside-data, which deletes nothing',
    );
  }
  using _lock = lockMachine(machine);
  await service.stop();
  const folders = dataFolders(requireInstalled(machine).settings, places);
  requireUnused(folders);
  const outcome = folders.some(holdsData) ? 'has lost its data' : 'already had no data';
  // A folder that the user has chosen is never deleted.
  if (setsAside || folders.some((each) => each !== places.data)) setDataAside(folders, print);
  else deleteData(places.data);
  print(`${name} ${outcome}. It stays stopped until "kvutl cluster start".`);
  return 'stopped';
}

export async function perform(
  target: Target,
  action: Exclude<Action, InstallAction>,
  print: Print,
): Promise<Outcome> {
  if (action.type === 'uninstall' && readInstalled(target.machine.places) === undefined) {
    print('No member is installed here.');
    return 'uninstalled';
  }
  requireMember(target);
  switch (action.type) {
    case 'start':
      return startMembers([target], action, print);
    case 'restart':
      return restart(target, action.waitMs, print);
    case 'stop':
      return stop(target, action.isMaintenance === true, print);
    case 'wipe':
      return wipe(target, action.setsAside, print);
    case 'uninstall':
      await uninstallMember(target.machine, target.folder, print);
      return 'uninstalled';
  }
}

/** If the request follows the log, this resolves only after `signal` has aborted. */
export async function showLog(
  target: Target,
  request: LogRequest,
  print: Print,
  signal: AbortSignal,
): Promise<void> {
  requireMember(target);
  const file = ownLogFile(requireInstalled(target.machine).settings);
  if (file === undefined) await target.machine.printLog(request, print, signal);
  else await printLogFile(file, request, print, signal);
}
